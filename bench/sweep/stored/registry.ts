/** The broker's CPU for each request to a registry with many subjects and versions, against a small one. */
import { Producer } from "../../../src/client/index.ts";
import { versionRecord } from "../../../src/core/registry/records.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { compare } from "../compare.ts";
import { clusterSeconds, microsPerUnit } from "../costs.ts";
import type { Sweep } from "../sweep.ts";

const FIELDS = Array.from({ length: 10 }, (_, at) => `field${at}`);

/** Each version of a name differs from the earlier ones, and is compatible with them. */
const FORMATS = {
  AVRO: (name: string, version: number): string => {
    const fields = [...FIELDS, `extra${version}`].map((field) => ({
      name: field,
      type: "string",
      default: "",
    }));
    return JSON.stringify({ type: "record", name, fields });
  },
  PROTOBUF: (name: string, version: number): string => {
    const fields = FIELDS.map((field, at) => `string ${field} = ${at + 1};`).join(" ");
    return `syntax = "proto3"; message ${name} { ${fields} string extra = ${100 + version}; }`;
  },
  JSON: (title: string, version: number): string => {
    const properties = FIELDS.map((field) => [field, { type: "string", maxLength: version }]);
    return JSON.stringify({ title, type: "object", properties: Object.fromEntries(properties) });
  },
} as const;

type Format = keyof typeof FORMATS;
const TYPES = Object.keys(FORMATS) as Format[];

interface Size {
  /** Of each format. Requests name these subjects. */
  readonly subjectsCount: number;
  readonly versionsCount: number;
  /** Further subjects, with one version each. */
  readonly othersCount: number;
}

type Request = (registry: Registry, index: number) => Promise<boolean>;

const REQUESTS: readonly (readonly [name: string, count: number, Request])[] = [
  ["lookup by id", 1_500, (registry, index) => registry.byId(index)],
  ["latest version", 1_000, (registry, index) => registry.latest(index)],
  ...TYPES.flatMap((type): typeof REQUESTS => [
    [`compatibility check, ${type}`, 200, (registry, index) => registry.check(type, index)],
    [`registration, ${type}`, 100, (registry, index) => registry.register(type, index)],
  ]),
];

export async function registry({ runs, scale }: Sweep): Promise<Figure[]> {
  const options = { brokers: 1, topics: [{ name: "_schemas", partitions: 1 }] };
  await using few = await startCluster(options);
  await using many = await startCluster(options);
  const small = new Registry(few, { subjectsCount: 30, versionsCount: 1, othersCount: 0 });
  const large = new Registry(many, {
    subjectsCount: 1,
    versionsCount: Math.ceil(1_000 * scale),
    othersCount: Math.ceil(10_000 * scale),
  });
  await Promise.all([small.fill(), large.fill()]);
  const figures: Figure[] = [];
  for (const [name, fullCount, request] of REQUESTS) {
    const count = Math.ceil(fullCount * scale);
    const cost = (one: Registry) => () =>
      microsPerUnit(
        () => clusterSeconds(one.cluster),
        async () => {
          for (let index = 0; index < count; index++)
            if (!(await request(one, index))) throw new Error(`wrong answer to a ${name}`);
          return count;
        },
      );
    figures.push(
      ...(await compare({
        title: `broker's CPU per ${name}`,
        unit: "µs",
        target: "at most 2x",
        runs,
        ours: ["large registry", cost(large)],
        theirs: ["small registry", cost(small)],
      })),
    );
  }
  return figures;
}

/** Each request tells whether its answer was right. */
class Registry {
  readonly cluster: Cluster;
  readonly #size: Size;
  #highestId = 0;
  /** Makes every schema that is sent a new one. */
  #version: number;

  constructor(cluster: Cluster, size: Size) {
    this.cluster = cluster;
    this.#size = size;
    this.#version = size.versionsCount;
  }

  /** Writing the topic and adopting it is much faster than registering each schema. */
  async fill(): Promise<void> {
    const { othersCount, subjectsCount, versionsCount } = this.#size;
    const records: { key: string; value: string | null }[] = [];
    const add = (type: Format, subject: string, version: number): void => {
      const content = { type, schema: FORMATS[type](subject, version), references: [] };
      const place = { subject, version, id: ++this.#highestId, deleted: false };
      const [key, value] = versionRecord({ ...content, ...place });
      records.push({ key, value });
    };
    for (let at = 0; at < othersCount; at++) add(typeOf(at), `Other${at}`, 1);
    for (const type of TYPES) {
      for (let at = 0; at < subjectsCount; at++)
        for (let version = 1; version <= versionsCount; version++)
          add(type, this.#subject(type, at), version);
    }
    await using producer = new Producer(this.cluster.clientOptions);
    await producer.sendBatch("_schemas", records);
    await this.#ask("/registry/adopt", {});
  }

  async byId(index: number): Promise<boolean> {
    return "schema" in (await this.#ask(`/schemas/ids/${((index * 7_919) % this.#highestId) + 1}`));
  }

  async latest(index: number): Promise<boolean> {
    const subject = this.#subject(typeOf(index), index);
    const { version } = await this.#ask(`/subjects/${subject}/versions/latest`);
    return version === this.#size.versionsCount;
  }

  async check(type: Format, index: number): Promise<boolean> {
    const subject = this.#subject(type, index);
    const path = `/compatibility/subjects/${subject}/versions/latest`;
    return (await this.#ask(path, this.#newSchema(type, subject))).is_compatible === true;
  }

  async register(type: Format, index: number): Promise<boolean> {
    const subject = this.#subject(type, index);
    const { id } = await this.#ask(`/subjects/${subject}/versions`, this.#newSchema(type, subject));
    return id === ++this.#highestId;
  }

  #subject(type: Format, index: number): string {
    return `${type}${index % this.#size.subjectsCount}`;
  }

  #newSchema(schemaType: Format, subject: string): object {
    return { schemaType, schema: FORMATS[schemaType](subject, ++this.#version) };
  }

  async #ask(
    path: string,
    body?: object,
  ): Promise<{ id?: number; version?: number; is_compatible?: boolean }> {
    const headers = { "content-type": "application/json" };
    const post = body && { method: "POST", headers, body: JSON.stringify(body) };
    const response = await fetch(this.cluster.httpUrl + path, post);
    const text = await response.text();
    if (response.status !== 200) throw new Error(`${path}: ${text}`);
    return JSON.parse(text);
  }
}

function typeOf(index: number): Format {
  return TYPES[index % TYPES.length] as Format;
}
