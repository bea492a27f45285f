/** Deserializers for Confluent's wire format. */

import { OttlaError } from "../../core/model/errors.ts";
import type { ParsedSchema, SchemaType } from "../../core/model/schema-types.ts";
import { parseSchema } from "../../schema/formats.ts";
import {
  ID_BYTES,
  readId,
  SCHEMA_ID_HEADERS,
  unframe,
  withoutLength,
} from "../../schema/framing.ts";
import { abortable } from "../abort.ts";
import { checkOptional } from "../arguments.ts";
import { isRegistryFault } from "../errors.ts";
import type { DeserializerContext } from "../serializers.ts";
import { codecError } from "./errors.ts";
import { checkKeys } from "./options.ts";
import { checkCanRead, isMissingPackage } from "./packages.ts";
import type { SchemaRegistry } from "./registry.ts";
import { schemasOf } from "./schemas.ts";

export interface SchemaDeserializerOptions {
  /** Set it for a `keyDeserializer`, so that the key's schema id header is read. */
  readonly isKey?: boolean | undefined;
  /**
   * The subject that selects the context of a topic's schema ids, or a context such as `:.staging:`.
   * Default: `<topic>-value` or `<topic>-key`.
   */
  readonly subjectNameStrategy?:
    | ((context: { readonly topic: string; readonly isKey: boolean }) => string)
    | undefined;
  /** Avro only: remove the length before a value of the schema `"bytes"`, if it has one. */
  readonly bytesLengthPrefix?: boolean | undefined;
}

export interface AvroDeserializerOptions extends SchemaDeserializerOptions {
  /** Resolve every record to this schema, with its defaults and aliases. It cannot have references. */
  readonly readerSchema?: string | object | undefined;
}

/** Returns a promise only if the record's schema is not cached. A tombstone is null. */
export type SchemaDeserializer<Value> = (
  bytes: Uint8Array | null,
  context?: Partial<DeserializerContext>,
) => Value | null | Promise<Value | null>;

export type DeserializerFactory<Options = SchemaDeserializerOptions> = <Value = unknown>(
  registry: SchemaRegistry,
  options?: Options,
) => SchemaDeserializer<Value>;

/** A schema's id or GUID. */
type Key = number | string;
type Context = Partial<DeserializerContext> | undefined;
type Headers = readonly { readonly key: string; readonly value: Uint8Array | null }[];

const OUTAGE_PAUSE_MS = 1_000;

/** Decodes each record by the schema that it names, in any format. */
export const schemaDeserializer: DeserializerFactory = factory("schemaDeserializer", undefined);
/** Like `schemaDeserializer`, but a record of another format is an error. */
export const avroDeserializer: DeserializerFactory<AvroDeserializerOptions> = factory(
  "avroDeserializer",
  "AVRO",
);
/** Like `schemaDeserializer`, but a record of another format is an error. */
export const jsonSchemaDeserializer: DeserializerFactory = factory(
  "jsonSchemaDeserializer",
  "JSON",
);
/** Like `schemaDeserializer`, but a record of another format is an error. */
export const protobufDeserializer: DeserializerFactory = factory(
  "protobufDeserializer",
  "PROTOBUF",
);

function factory(
  call: string,
  type: SchemaType | undefined,
): DeserializerFactory<AvroDeserializerOptions> {
  return <Value>(registry: SchemaRegistry, options: AvroDeserializerOptions = {}) => {
    const schemas = schemasOf(registry);
    checkKeys(`${call}()`, options, [
      ...["isKey", "subjectNameStrategy"],
      ...(type === undefined || type === "AVRO" ? ["bytesLengthPrefix"] : []),
      ...(type === "AVRO" ? ["readerSchema"] : []),
    ]);
    if (type !== undefined) checkCanRead(type);
    const decodeOptions = { reader: readerOf(options) };
    checkOptional("isKey", options.isKey, "boolean");
    checkOptional("bytesLengthPrefix", options.bytesLengthPrefix, "boolean");
    const hasLength = options.bytesLengthPrefix === true;
    const subjectOf = subjectsBy(options);
    const field = options.isKey === true ? "key" : "value";
    const patience = new OutageWaits(registry.onOutage, type === undefined);
    const decode = (schema: ParsedSchema, key: Key, bytes: Uint8Array, start: number): Value => {
      if (type !== undefined && schema.type !== type) {
        throw new OttlaError("INVALID_RECORD", `schema ${key} is ${schema.type}, not ${type}`);
      }
      try {
        if (hasLength && schema.isRaw)
          return schema.decode(withoutLength(bytes.subarray(start)), decodeOptions) as Value;
        return schema.decode(bytes, decodeOptions, start) as Value;
      } catch (thrown) {
        throw codecError(thrown, `the ${field} does not match schema ${key}`);
      }
    };
    /** Records come in runs of one schema. */
    let last: { key: Key; subject: string | undefined; schema: ParsedSchema } | undefined;
    const lookUp = (key: Key, subject: string | undefined, signal: AbortSignal | undefined) => {
      const schema = schemas.get(key, subject);
      if (!(schema instanceof Promise)) last = { key, subject, schema };
      else if (signal !== undefined)
        return patience.outlast(schema, () => schemas.get(key, subject), signal);
      return schema;
    };
    const read = (key: Key, bytes: Uint8Array, start: number, context: Context) => {
      const subject = subjectOf(context?.topic);
      if (last?.key === key && last.subject === subject)
        return decode(last.schema, key, bytes, start);
      const schema = lookUp(key, subject, context?.signal);
      if (!(schema instanceof Promise)) return decode(schema, key, bytes, start);
      return schema.then((parsed) => decode(parsed, key, bytes, start));
    };
    const deserializer: SchemaDeserializer<Value> = (bytes, context) => {
      if (bytes === null) return null;
      const id = idHeaderOf(field, context?.headers) ? undefined : readId(bytes);
      // A view of the payload would cost as much as decoding a small one.
      if (id !== undefined && id >= 0) return read(id, bytes, ID_BYTES, context);
      const { key, payload } = framedOf(field, bytes, context?.headers);
      return read(key, payload, 0, context);
    };
    return deserializer;
  };
}

/** Remembers the last topic's subject, because it is asked for every record. */
function subjectsBy({
  isKey = false,
  subjectNameStrategy: strategy,
}: SchemaDeserializerOptions): (topic: string | undefined) => string | undefined {
  checkOptional("subjectNameStrategy", strategy, "function");
  let last: { readonly topic: string; readonly subject: string } | undefined;
  return (topic) => {
    if (topic === undefined) return undefined;
    if (last?.topic !== topic) {
      const subject = strategy?.({ topic, isKey }) ?? `${topic}-${isKey ? "key" : "value"}`;
      last = { topic, subject };
    }
    return last.subject;
  };
}

function readerOf({ readerSchema: given }: AvroDeserializerOptions): ParsedSchema | undefined {
  if (given === undefined) return undefined;
  try {
    return parseSchema({
      type: "AVRO",
      schema: typeof given === "string" ? given : JSON.stringify(given),
    });
  } catch (thrown) {
    throw codecError(thrown, "readerSchema");
  }
}

/** Finds a key's or value's schema id or GUID. Throws INVALID_RECORD if it has none. */
export function framedOf(
  field: "key" | "value",
  bytes: Uint8Array,
  headers?: Headers,
): { readonly key: Key; readonly payload: Uint8Array } {
  const header = idHeaderOf(field, headers);
  const framed = unframe(bytes, header);
  if (framed !== undefined && "guid" in framed)
    return { key: framed.guid, payload: framed.payload };
  if (framed !== undefined && framed.id >= 0) return { key: framed.id, payload: framed.payload };
  const message = header
    ? `the header ${SCHEMA_ID_HEADERS[field]} holds no schema id or GUID`
    : `the ${field} has no schema id: it does not start with byte 0 and a four-byte id`;
  throw new OttlaError("INVALID_RECORD", message);
}

/** Whether a key or value looks like a registry's format. */
export function hasSchemaId(
  record: Readonly<Record<"key" | "value", Uint8Array | null>> & { readonly headers: Headers },
  field: "key" | "value",
): boolean {
  const bytes = record[field];
  if (bytes?.[0] === 0 && bytes.length >= ID_BYTES) return true;
  return record.headers.some(({ key }) => key === SCHEMA_ID_HEADERS[field]);
}

function idHeaderOf(field: "key" | "value", headers?: Headers): Uint8Array | null | undefined {
  if (headers === undefined || headers.length === 0) return undefined;
  return headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[field])?.value;
}

/**
 * A consumer skips or dead-letters a record whose deserializer fails. A failure of the registry or a
 * missing package is not the record's, so the deserializer waits instead, until the consumer closes.
 */
class OutageWaits {
  readonly #onOutage: ((error: OttlaError) => void) | undefined;
  /** The records of a batch share one lookup, and so one report and one pause. */
  readonly #pauses = new WeakMap<OttlaError, Promise<void>>();
  /** Otherwise a package is missing only for a record of the wrong format. */
  readonly #readsAnyFormat: boolean;
  #hasWarned = false;

  constructor(onOutage: ((error: OttlaError) => void) | undefined, readsAnyFormat: boolean) {
    this.#onOutage = onOutage;
    this.#readsAnyFormat = readsAnyFormat;
  }

  async outlast(
    first: Promise<ParsedSchema>,
    again: () => ParsedSchema | Promise<ParsedSchema>,
    signal: AbortSignal,
  ): Promise<ParsedSchema> {
    for (let attempt: ParsedSchema | Promise<ParsedSchema> = first; ; attempt = again()) {
      try {
        const schema = await abortable(Promise.resolve(attempt), signal);
        this.#hasWarned = false;
        return schema;
      } catch (thrown) {
        const waits = isRegistryFault(thrown) || (this.#readsAnyFormat && isMissingPackage(thrown));
        if (!waits) throw thrown;
        await abortable(this.#pause(thrown), signal);
      }
    }
  }

  #pause(error: OttlaError): Promise<void> {
    let pause = this.#pauses.get(error);
    if (pause === undefined) {
      pause = new Promise((resolve) => setTimeout(resolve, OUTAGE_PAUSE_MS));
      this.#pauses.set(error, pause);
      this.#report(error);
    }
    return pause;
  }

  #report(error: OttlaError): void {
    const warn = (text: string) =>
      process.emitWarning(text, { type: "OttlaWarning", code: error.code });
    if (this.#onOutage === undefined) {
      if (!this.#hasWarned) warn(`the consumer is waiting for a schema: ${error.message}`);
      this.#hasWarned = true;
      return;
    }
    try {
      this.#onOutage(error);
    } catch (thrown) {
      // Rethrowing would fail the record.
      warn(`onOutage threw: ${String(thrown)}`);
    }
  }
}
