/** Serializers for Confluent's wire format. */

import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { ParsedSchema, SchemaType } from "../../core/model/schema-types.ts";
import { ID_BYTES, writeId } from "../../schema/framing.ts";
import { checkArray, checkOptional, checkString, invalidArgument } from "../arguments.ts";
import type { RecordContext } from "../serializers.ts";
import { LookupCache } from "./cache.ts";
import { contextPrefix, inContextOf } from "./contexts.ts";
import { codecError } from "./errors.ts";
import { checkedInteger, checkKeys } from "./options.ts";
import { checkCanWrite } from "./packages.ts";
import type { SchemaRegistry } from "./registry.ts";
import { type Schemas, schemasOf } from "./schemas.ts";
import type { Schema, SchemaReference } from "./types.ts";

export interface SubjectContext {
  readonly topic: string;
  readonly isKey: boolean;
  /** The Avro record's or Protobuf message's full name, or JSON Schema's title. */
  readonly recordName: string | undefined;
}

/** `topic`: `orders-value`. `record`: `shop.Order`. `topic-record`: `orders-shop.Order`. */
export type SubjectNameStrategy =
  "topic" | "record" | "topic-record" | ((context: SubjectContext) => string);

export interface SchemaSerializerOptions {
  /** The text, or an Avro or JSON schema as an object. Optional with `useLatestVersion` or `useSchemaId`. */
  readonly schema?: string | object | undefined;
  readonly references?: readonly SchemaReference[] | undefined;
  /** Set it for a `keySerializer`, so that the subject is `<topic>-key`. */
  readonly isKey?: boolean | undefined;
  /** Default `topic`. */
  readonly subjectNameStrategy?: SubjectNameStrategy | undefined;
  /** Register `schema` at the first record. If false, it must be registered already. Default true. */
  readonly autoRegisterSchemas?: boolean | undefined;
  readonly normalizeSchemas?: boolean | undefined;
  /** Encode by the subject's latest version, and register nothing. */
  readonly useLatestVersion?: boolean | undefined;
  /** How long until the latest version is looked up again, in the background. Default 60,000. */
  readonly latestCacheTtlMs?: number | undefined;
  /** Encode by the schema with this id, and register nothing. */
  readonly useSchemaId?: number | undefined;
}

export type AvroSerializerOptions = SchemaSerializerOptions;

export interface ProtobufSerializerOptions extends SchemaSerializerOptions {
  /** The message's full name. Default: the first message of the file. */
  readonly messageName?: string | undefined;
}

type Options = ProtobufSerializerOptions;

/** Returns a promise only if the topic's schema id is not cached. Null stays a tombstone. */
export type SchemaSerializer<Value> = (
  value: Value | null,
  context: RecordContext,
) => Buffer | null | Promise<Buffer>;

export function avroSerializer<Value = unknown>(
  registry: SchemaRegistry,
  options: AvroSerializerOptions,
): SchemaSerializer<Value> {
  const valid = checked("avroSerializer", options);
  return serializer(new Writers(registry, "AVRO", valid));
}

export function jsonSchemaSerializer<Value = unknown>(
  registry: SchemaRegistry,
  options: SchemaSerializerOptions,
): SchemaSerializer<Value> {
  return serializer(new Writers(registry, "JSON", checked("jsonSchemaSerializer", options)));
}

export function protobufSerializer<Value = unknown>(
  registry: SchemaRegistry,
  options: ProtobufSerializerOptions,
): SchemaSerializer<Value> {
  const valid = checked("protobufSerializer", options, ["messageName"]);
  return serializer(new Writers(registry, "PROTOBUF", valid));
}

function serializer<Value>(writers: Writers): SchemaSerializer<Value> {
  return (value, context) => {
    if (value === null || value === undefined) return null;
    checkString("context.topic", context?.topic);
    const writer = writers.get(context.topic);
    if (writer instanceof Promise) return writer.then((each) => writers.encode(each, value));
    return writers.encode(writer, value);
  };
}

interface Writer {
  readonly id: number;
  readonly schema: ParsedSchema;
  /** Only for a latest version. */
  refreshAtMs?: number;
}

/** The schema and id with which each topic's records are written. */
class Writers {
  readonly #registry: SchemaRegistry;
  readonly #schemas: Schemas;
  readonly #type: SchemaType;
  readonly #options: Options;
  readonly #given: Schema | undefined;
  readonly #byTopic: LookupCache<string, Writer>;
  /** The given schema by context, in which its references are resolved. */
  readonly #parsed: LookupCache<string, ParsedSchema>;

  constructor(registry: SchemaRegistry, schemaType: SchemaType, options: Options) {
    this.#schemas = schemasOf(registry);
    checkCanWrite(schemaType);
    this.#registry = registry;
    this.#type = schemaType;
    this.#options = { ...options };
    this.#byTopic = new LookupCache(registry.cacheCapacity);
    this.#parsed = new LookupCache(registry.cacheCapacity);
    const { references, schema } = options;
    if (schemaType === "PROTOBUF" && schema !== undefined) checkString("schema", schema);
    const text = typeof schema === "object" ? JSON.stringify(schema) : schema;
    this.#given = text === undefined ? undefined : { schemaType, schema: text, references };
  }

  get(topic: string): Writer | Promise<Writer> {
    const writer = this.#byTopic.get(topic, () => this.#load(topic));
    if (writer instanceof Promise || writer.refreshAtMs === undefined) return writer;
    if (performance.now() >= writer.refreshAtMs) void this.#refresh(topic, writer);
    return writer;
  }

  encode({ id, schema }: Writer, value: unknown): Buffer {
    try {
      return writeId(id, bufferOf(schema.encode(value, this.#options, ID_BYTES)));
    } catch (thrown) {
      const field = this.#options.isKey === true ? "key" : "value";
      throw codecError(thrown, `the ${field} does not match schema ${id}`);
    }
  }

  /** The known version stays in use meanwhile, and also if the lookup fails. */
  async #refresh(topic: string, writer: Writer): Promise<void> {
    writer.refreshAtMs = Number.POSITIVE_INFINITY;
    try {
      this.#byTopic.set(topic, await this.#load(topic));
    } catch {
      writer.refreshAtMs = this.#nextRefreshMs();
    }
  }

  #nextRefreshMs(): number {
    return performance.now() + (this.#options.latestCacheTtlMs ?? 60_000);
  }

  async #load(topic: string): Promise<Writer> {
    const { autoRegisterSchemas, normalizeSchemas, useLatestVersion, useSchemaId } = this.#options;
    const guess = this.#guessSubject(topic);
    if (useSchemaId !== undefined) return await this.#registered(useSchemaId, guess);
    const given = this.#given;
    const named = given && (await this.#parse(given, guess));
    const subject = this.#subject(topic, () => named?.describe({ lenient: true }).name);
    if (useLatestVersion === true || given === undefined) {
      const latest = await this.#registry.getVersion(subject);
      const writer = await this.#registered(
        latest.id,
        inContextOf(subject, latest.subject ?? subject),
      );
      return { ...writer, refreshAtMs: this.#nextRefreshMs() };
    }
    const schema = await this.#parse(given, subject);
    const options = { normalize: normalizeSchemas };
    if (autoRegisterSchemas !== false)
      return { id: await this.#registry.register(subject, given, options), schema };
    const { id } = await this.#registry.lookUp(subject, given, options);
    // A record names its message by position, which can differ in the text that the lookup finds.
    return this.#type === "PROTOBUF" ? await this.#registered(id, subject) : { id, schema };
  }

  async #parse(given: Schema, subject = ""): Promise<ParsedSchema> {
    const context = (given.references ?? []).length > 0 ? contextPrefix(subject) : "";
    return await this.#parsed.get(context, () =>
      this.#schemas.parse(given, "the serializer's schema", context),
    );
  }

  async #registered(id: number, subject: string | undefined): Promise<Writer> {
    const schema = await this.#schemas.get(id, subject);
    if (schema.type === this.#type) return { id, schema };
    throw new OttlaError("INVALID_SCHEMA", `schema ${id} is ${schema.type}, not ${this.#type}`);
  }

  /** The context is needed to fetch or parse a schema, and so before the record's name is known. */
  #guessSubject(topic: string): string | undefined {
    const { references = [], useSchemaId } = this.#options;
    if (references.length === 0 && useSchemaId === undefined) return undefined;
    try {
      return this.#subject(topic, () => "");
    } catch {
      return undefined;
    }
  }

  #subject(topic: string, nameOfRecord: () => string | undefined): string {
    const { messageName, subjectNameStrategy: strategy = "topic" } = this.#options;
    const isKey = this.#options.isKey === true;
    if (strategy === "topic") return `${topic}-${isKey ? "key" : "value"}`;
    const recordName = messageName ?? nameOfRecord();
    if (typeof strategy === "function") return strategy({ topic, isKey, recordName });
    if (recordName !== undefined)
      return strategy === "record" ? recordName : `${topic}-${recordName}`;
    const message = `subjectNameStrategy ${strategy} requires a schema with a name, or a JSON Schema with a title`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "subjectNameStrategy" });
  }
}

const FLAGS = ["isKey", "autoRegisterSchemas", "normalizeSchemas", "useLatestVersion"] as const;
const OTHERS = ["schema", "references", "subjectNameStrategy", "latestCacheTtlMs", "useSchemaId"];
const STRATEGIES = ["topic", "record", "topic-record"];

function checked(call: string, options: Options, extra: readonly string[] = []): Options {
  checkKeys(`${call}()`, options, [...OTHERS, ...FLAGS, ...extra]);
  for (const flag of FLAGS) checkOptional(flag, options[flag], "boolean");
  const {
    schema,
    subjectNameStrategy: strategy = "topic",
    useLatestVersion,
    useSchemaId,
  } = options;
  if (typeof strategy !== "function" && !STRATEGIES.includes(strategy)) {
    throw invalidArgument(
      "subjectNameStrategy",
      strategy,
      `${STRATEGIES.join(", ")} or a function`,
    );
  }
  checkArray("references", options.references ?? []);
  checkString("messageName", options.messageName ?? "");
  checkedInteger("latestCacheTtlMs", options.latestCacheTtlMs ?? 0, 0);
  if (useSchemaId !== undefined) checkedInteger("useSchemaId", useSchemaId, 0);
  const chosen = [
    options.autoRegisterSchemas === true,
    useLatestVersion === true,
    useSchemaId !== undefined,
  ];
  if (chosen.filter(Boolean).length > 1) {
    const message = "set only one of autoRegisterSchemas, useLatestVersion and useSchemaId";
    throw new OttlaError("INVALID_ARGUMENT", message);
  }
  const isOptional = useLatestVersion === true || useSchemaId !== undefined;
  const isObject = typeof schema === "object" && schema !== null && !ArrayBuffer.isView(schema);
  if (typeof schema === "string" || isObject || (schema === undefined && isOptional))
    return options;
  throw invalidArgument(
    "schema",
    schema,
    "a schema's text or object, or else set useLatestVersion",
  );
}
