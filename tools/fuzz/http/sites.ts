/** The places in HTTP requests that a client can fill, and costly ways to fill them. */
import { GROUP, TOPIC } from "../cost/target.ts";
import { type HttpRequest, JSON_TYPE } from "./client.ts";

export interface Site {
  readonly name: string;
  /** The most that a client may put there. */
  readonly mostBytes: number;
  /** A valid item, if the place is a list. */
  readonly item?: string;
  readonly build: (filling: string) => HttpRequest;
}

export interface OpenApi {
  readonly paths: Readonly<
    Record<string, Record<string, { readonly parameters: { name: string; in: string }[] }>>
  >;
}

const repeated = (unit: string, bytes: number): string =>
  unit.repeat(Math.max(1, Math.floor(bytes / unit.length)));
const listOf = (item: string, bytes: number): string => `[${repeated(`${item},`, bytes)}${item}]`;
const numbered = (bytes: number, each: (name: string) => string): string =>
  Array.from({ length: Math.ceil(bytes / (each("aaaaa").length + 1)) }, (_, index) =>
    each((index + 36 ** 4).toString(36)),
  ).join();

/** Each makes JSON, or something close to it, of about this size. */
export const FILLS: Readonly<Record<string, (bytes: number, item: string) => string>> = {
  "valid items": (bytes, item) => listOf(item, bytes),
  "empty objects": (bytes) => listOf("{}", bytes),
  numbers: (bytes) => listOf("0", bytes),
  "nested lists": (bytes) => repeated("[", bytes / 2) + repeated("]", bytes / 2),
  "nested objects": (bytes) => `${repeated('{"":', bytes * 0.8)}0${repeated("}", bytes / 5)}`,
  "unclosed lists": (bytes) => repeated("[", bytes),
  "distinct names": (bytes) => `{${numbered(bytes, (name) => `"${name}":[]`)}}`,
  "distinct strings": (bytes) => `{${numbered(bytes, (name) => `"${name}":""`)}}`,
  "distinct objects": (bytes) => `[${numbered(bytes, (name) => `{"${name}":0}`)}]`,
  "one name": (bytes) => `{${repeated('"a":0,', bytes)}"a":0}`,
  text: (bytes) => `"${repeated("a", bytes)}"`,
  "wide text": (bytes) => `"${repeated("\u4e2d", bytes / 3)}"`,
  escapes: (bytes) => `"${repeated('\\"', bytes)}"`,
  "control characters": (bytes) => `"${repeated("\\u0001", bytes)}"`,
  digits: (bytes) => repeated("1", bytes),
  "white space": (bytes) => `[${repeated(" \n", bytes)}]`,
};

const BODY_BYTES = 8_380_000;
const REGISTRY_BODY_BYTES = 3_140_000;
const URL_BYTES = 10_000;
const HOLE = "\u0000hole";
const REST_TYPES = ["json", "binary"].map((name) => `application/vnd.kafka.${name}.v2+json`);
const RECORDS = `POST /api/v1/topics/${TOPIC}/records`;

const record = { key: "k", value: "v", partition: 0, headers: [{ key: "h", value: "v" }] };
const acl = { principal: "User:a", operation: "read", resourceType: "topic", resourceName: "t" };
const schema = {
  schema: '"int"',
  references: [{ name: "r", subject: "s", version: 1 }],
  metadata: { properties: { a: "b" } },
};

/** A sample body for each route that takes one. Each of its values is a site. */
const BODIES: readonly (readonly [line: string, sample: unknown, mediaType?: string])[] = [
  [RECORDS, [record]],
  [RECORDS, [{ value: 0 }]],
  [RECORDS, { value: "AA==", valueEncoding: "base64", headers: { h: "v" } }],
  [RECORDS, { value: 0, decodedValue: 0 }, "application/x-ndjson"],
  [`${RECORDS}?valueSubject=any`, [{ value: 0 }]],
  ...REST_TYPES.map(
    (type) =>
      [`POST /topics/${TOPIC}`, { records: [{ key: "AA==", value: "AA==" }] }, type] as const,
  ),
  ["POST /api/v1/topics", { name: "t", configs: { "retention.ms": 1 }, validateOnly: true }],
  [`POST /api/v1/topics/${TOPIC}/partitions`, { partitions: 1_000, validateOnly: true }],
  [`PATCH /api/v1/topics/${TOPIC}/configs`, { configs: { "retention.ms": 1 }, validateOnly: true }],
  [`POST /api/v1/topics/${TOPIC}/trace`, { key: "k", value: "v" }],
  [
    `POST /api/v1/groups/${GROUP}/reset-offsets`,
    { to: { type: "earliest" }, topics: [{ topic: TOPIC, partitions: [0] }] },
  ],
  [
    `POST /api/v1/groups/${GROUP}/reset-offsets`,
    { to: { type: "latest" }, topics: [{ topic: TOPIC }] },
  ],
  ["POST /api/v1/reassignment", { partitions: [{ topic: TOPIC, partition: 0, replicas: [1] }] }],
  ["PATCH /api/v1/reassignment", { throttleBytesPerSecond: 1 }],
  ["POST /api/v1/cluster/rebalance", { execute: false }],
  ["POST /api/v1/cluster/upgrade", { execute: false }],
  ["POST /api/v1/brokers/1/decommission", { execute: false }],
  ["POST /api/v1/users", { name: "a", password: "password" }],
  ["PATCH /api/v1/users/a", { password: "password" }],
  ["POST /api/v1/acls", { acls: [acl] }],
  ["PATCH /api/v1/limits", { prefix: "limited", minReplicationFactor: 1 }],
  ["PATCH /api/v1/quotas", { entity: { user: "a" }, values: { producer_byte_rate: 1e9 } }],
  ["POST /subjects/s/versions", schema],
  ["POST /subjects/any", { schema: "{}", schemaType: "JSON" }],
  ["POST /compatibility/subjects/any/versions", { schema: "message A {}", schemaType: "PROTOBUF" }],
  ["PUT /config/s", { compatibility: "NONE", alias: "", defaultMetadata: { properties: {} } }],
  ["PUT /mode/s", { mode: "READWRITE" }],
];

/** Routes outside the OpenAPI document. */
const OTHER_LINES = [
  "GET /topics/@",
  `GET /topics/${TOPIC}/partitions/@/records?offset=0`,
  "GET /subjects/@/versions/latest",
  "GET /subjects/any/versions/@",
  "GET /subjects/any/metadata?key=@&value=@",
  "GET /schemas/ids/@",
  "GET /schemas?subjectPrefix=@",
  "GET /contexts/@/subjects",
  "GET /console/@",
  "GET /console/assets/@",
  "GET /metrics?@",
];
const HEADERS = ["accept", "accept-encoding", "cookie", "last-event-id", "origin", "content-type"];
const PARAMETERS: Readonly<Record<string, string>> = { topic: TOPIC, group: GROUP, id: "1" };

export function allSites(api: OpenApi): readonly Site[] {
  const inBodies = BODIES.flatMap(([line, sample, type = JSON_TYPE]) =>
    [...holesIn(sample, "")].map(({ holed, item, path }): Site => {
      const [before = "", after = ""] = JSON.stringify(holed).split(JSON.stringify(HOLE));
      return {
        name: `${line} ${type.replace(/.*[/]/, "")} body${path}`,
        mostBytes: /\/(?:api|topics)\//.test(line) ? BODY_BYTES : REGISTRY_BODY_BYTES,
        ...(item !== undefined && { item: JSON.stringify(item) }),
        build: (filling) => {
          const body = Buffer.from(before + filling + after);
          return { line, headers: { "content-type": type }, body };
        },
      };
    }),
  );
  const inUrls = [...linesOf(api), ...OTHER_LINES].map((name): Site => {
    const build = (filling: string) => ({ line: name.replace("@", encodeURIComponent(filling)) });
    return { name, mostBytes: URL_BYTES, build };
  });
  const inHeaders = ["GET /console/", `GET /api/v1/topics/${TOPIC}/records`].flatMap((line) =>
    HEADERS.map((header): Site => {
      const build = (filling: string) => ({
        line,
        headers: { [header]: filling.replace(/[^ -~]/g, " ") },
      });
      return { name: `${line} ${header}`, mostBytes: 3 * URL_BYTES, build };
    }),
  );
  return [...inBodies, ...inUrls, ...inHeaders];
}

/** The sample with each of its values replaced in turn. */
function* holesIn(
  value: unknown,
  path: string,
): Generator<{ readonly holed: unknown; readonly path: string; readonly item?: unknown }> {
  yield { holed: HOLE, path, item: Array.isArray(value) ? value[0] : undefined };
  if (typeof value !== "object" || value === null) return;
  for (const [name, member] of Object.entries(value)) {
    for (const hole of holesIn(member, `${path}.${name}`)) {
      const holed = Array.isArray(value) ? [hole.holed] : { ...value, [name]: hole.holed };
      yield { ...hole, holed };
    }
  }
}

/** Each parameter of each route, marked with `@`. A deletion gets no real name. */
function* linesOf({ paths }: OpenApi): Generator<string> {
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, { parameters }] of Object.entries(methods)) {
      for (const { in: place, name } of parameters) {
        const filled = path.replace(/\{(\w+)\}/g, (_, each: string) => {
          if (place === "path" && each === name) return "@";
          return (method !== "delete" && PARAMETERS[each]) || "none";
        });
        yield `${method.toUpperCase()} ${filled}${place === "query" ? `?${name}=@` : ""}`;
      }
    }
  }
}
