/** Builds requests of both listeners from their schemas, with one list grown to a given length. */
import protobuf from "protobufjs";
import { APIS, type ApiName } from "../../../src/core/kafka-wire/api-keys.ts";
import { encodeRequest, type RequestInputs } from "../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { type OracleField, oracleApis } from "../../support/kafka-oracle.ts";
import { rawBatch } from "../../support/raw-client.ts";
import { GROUP, PARTITIONS_COUNT, TOPIC } from "./target.ts";

/** What the elements of the grown list have: known names, new ones, nothing, or long ones. */
export const FILLS = ["repeated", "distinct", "empty", "long"] as const;

export interface Field {
  readonly name: string;
  readonly isList: boolean;
  readonly type: string;
  readonly fields: readonly Field[];
  /** Of the fields of one protobuf `oneof`, a request has one. */
  readonly choice?: string | undefined;
}

/** One list of one request, or the request itself if it has none. */
export interface Site {
  readonly listener: "kafka" | "grpc";
  /** The API, or the service and method. */
  readonly request: string;
  readonly version: number;
  readonly fields: readonly Field[];
  readonly path: readonly string[];
  encode(message: object): Uint8Array;
}

export interface Shape {
  readonly site: Site;
  readonly count: number;
  readonly fill: (typeof FILLS)[number];
  /** The strings outside the list are long too, which an answer may repeat for each element. */
  readonly hasLongNames: boolean;
  /** How many clients send it at once. */
  readonly clientsCount: number;
}

export function nameOf({ clientsCount, count, fill, hasLongNames, site }: Shape): string {
  const around = hasLongNames ? " under long names" : "";
  return `${siteName(site)}: ${clientsCount} x ${count} ${fill}${around}`;
}

export function siteName({ listener, path, request, version }: Site): string {
  return `${listener} ${request}${listener === "kafka" ? ` v${version}` : ""} ${path.join(".")}`;
}

export function allSites(): Site[] {
  return [...kafkaSites(), ...grpcSites()];
}

function kafkaSites(): Site[] {
  return oracleApis().flatMap(({ name, request }) => {
    const api = name as ApiName;
    const seen = new Set<string>();
    // The oldest version counts where it has other lists, or names its topics in another way.
    return [APIS[api].highest, APIS[api].lowest].flatMap((version) => {
      const fields = kafkaFields(request, version);
      const encode = (message: object): Uint8Array => {
        const body = { ...absent(request), ...message } as RequestInputs[ApiName];
        return Buffer.concat(encodeRequest({ api, version, correlationId: 1, clientId: "", body }));
      };
      const hasIds = JSON.stringify(fields).includes('"topicId"');
      return pathsOf(fields)
        .filter((path) => seen.size < seen.add(`${path} ${hasIds}`).size)
        .map((path): Site => ({ listener: "kafka", request: name, version, fields, path, encode }));
    });
  });
}

function absent(fields: readonly OracleField[]): object {
  return Object.fromEntries(fields.filter(({ list }) => list).map(({ name }) => [name, []]));
}

function kafkaFields(fields: readonly OracleField[], version: number): Field[] {
  return fields
    .filter(
      ({ tag, versions }) => tag === undefined && version >= versions[0] && version <= versions[1],
    )
    .map(({ fields: inner, list, name, type }) => ({
      name,
      type,
      isList: list,
      fields: kafkaFields(inner, version),
    }));
}

function grpcSites(): Site[] {
  const root = protobuf.loadSync("proto/ottla/v1/ottla.proto");
  root.resolveAll();
  const all = (root.lookup("ottla.v1") as protobuf.Namespace).nestedArray;
  const methods = all.flatMap((each) =>
    each instanceof protobuf.Service ? each.methodsArray : [],
  );
  return methods.flatMap(({ name, parent, resolvedRequestType }) => {
    const type = resolvedRequestType as protobuf.Type;
    const fields = grpcFields(type);
    const encode = (message: object): Uint8Array => type.encode(message).finish();
    const request = `${parent?.name}/${name}`;
    return pathsOf(fields).map(
      (path): Site => ({ listener: "grpc", request, version: 0, fields, path, encode }),
    );
  });
}

function grpcFields({ fieldsArray }: protobuf.Type): Field[] {
  return fieldsArray.map(({ map, name, partOf, repeated, resolvedType, type }) => ({
    name,
    type: map ? "map" : type,
    isList: repeated || map,
    fields: resolvedType instanceof protobuf.Type ? grpcFields(resolvedType) : [],
    choice: partOf?.name,
  }));
}

function pathsOf(fields: readonly Field[]): string[][] {
  const below = (inner: readonly Field[]): string[][] =>
    inner.flatMap(({ choice, fields: own, isList, name }) => [
      ...(isList || (choice !== undefined && own.length > 0) ? [[name]] : []),
      ...below(own).map((path) => [name, ...path]),
    ]);
  const paths = below(fields);
  return paths.length > 0 ? paths : [[]];
}

/** Values with which a request gets past its first checks. Other numbers are 0. */
const NUMBERS: readonly (readonly [RegExp, number])[] = [
  [/^(acks|replicaId|generationId.*|currentLeaderEpoch|lastFetchedEpoch|retentionTimeMs)$/, -1],
  [
    /^(numPartitions|partitions|replicationFactor|correlationId|brokerIds|replicas|patternType.*)$/,
    1,
  ],
  [/^(resourceType.*|type)$/, 2],
  [/^(sessionTimeoutMs|transactionTimeoutMs)$/, 10_000],
  [/(t|T)imeoutMs$|^maxWaitMs$/, 500],
  [/(m|M)axBytes$|^creditBytes$|^maxRecords$/, 50_000_000],
];
const INDEXES = /^(partition|partitions|partitionIndex(es)?|index|handle|stop|.*[pP]roducerId.*)$/;
const BATCH = rawBatch([{ value: "x" }]);
const LONG_TEXT_BYTES = 7_000_000;
const STRING_BYTES = 32_000;

export function build({ count, fill, hasLongNames, site }: Shape, topicId: string): Uint8Array {
  // The search must not delete the topic that makes other requests costly.
  const topic = site.request.endsWith("DeleteTopics") ? "missing" : TOPIC;
  const padding = "x".repeat(Math.max(1, Math.min(STRING_BYTES, LONG_TEXT_BYTES / count / 2)));

  /** `index` is undefined outside the grown list. */
  const text = (name: string, index: number | undefined): string => {
    if (index === undefined && hasLongNames) return "x".repeat(STRING_BYTES);
    if (index !== undefined && fill === "empty") return "";
    if (index !== undefined && fill !== "repeated")
      return `${fill === "long" ? padding : "n"}${index}`;
    if (/regex|pattern|instance|filter|cursor|assignor/i.test(name)) return "";
    if (name === "topicId") return topicId;
    return /group|key/i.test(name) ? GROUP : topic;
  };

  const scalar = ({ name, type }: Field, index: number | undefined): unknown => {
    if (type === "string")
      return /^transactionalId$|nstanceId$/.test(name) &&
        !hasLongNames &&
        /Produce$|Offset|Group|Session/.test(site.request)
        ? null
        : name === "memberId" && index === undefined && /Commit|Join/.test(site.request)
          ? ""
          : text(name, index);
    if (type === "uuid") {
      if (index === undefined || fill === "repeated") return topic === TOPIC ? topicId : ZERO_UUID;
      return fill === "empty" ? ZERO_UUID : `${String(index).padStart(21, "B")}A`;
    }
    if (type === "records" || type === "bytes")
      return /records|batch/.test(name) ? BATCH : BATCH.subarray(0, 8);
    if (type === "bool") return /^(validateOnly|include)/.test(name);
    if (INDEXES.test(name) && index !== undefined) {
      return fill === "repeated" ? index % PARTITIONS_COUNT : fill === "empty" ? 0 : index;
    }
    return NUMBERS.find(([names]) => names.test(name))?.[1] ?? 0;
  };

  const message = (fields: readonly Field[], path: readonly string[], index?: number): object => {
    const out: Record<string, unknown> = {};
    const isBare = index !== undefined && fill === "empty";
    if (isBare && site.listener === "grpc") return out;
    const chosen = new Set([fields.find(({ name }) => name === path[0])?.choice]);
    for (const field of fields) {
      const isOnPath = field.name === path[0];
      if (field.choice !== undefined && !isOnPath && chosen.has(field.choice)) continue;
      chosen.add(field.choice);
      const rest = isOnPath ? path.slice(1) : [];
      const one = (at: number | undefined): unknown =>
        field.fields.length > 0 ? message(field.fields, rest, at) : scalar(field, at);
      // A choice that is the end of the path grows the list that it is in.
      const next = field.fields.find(({ name }) => name === rest[0]);
      const grows =
        isOnPath && field.isList && (rest.length === 0 || (rest.length === 1 && !next?.isList));
      const list = () =>
        grows ? Array.from({ length: count }, (_, at) => one(at)) : isBare ? [] : [one(index)];
      if (field.type === "map") {
        out[field.name] = Object.fromEntries(
          Array.from({ length: grows ? count : 0 }, (_, at) => [text("name", at), ""]),
        );
      } else out[field.name] = field.isList ? list() : one(index);
    }
    return out;
  };

  return site.encode(message(site.fields, site.path));
}
