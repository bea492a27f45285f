/** Converts application values to bytes and back. */
import { writeJson } from "../core/base/exact-json.ts";
import { OttlaError } from "../core/model/errors.ts";
import { invalidArgument, isPromiseLike } from "./arguments.ts";
import { parseExactly, refuserOf } from "./json.ts";

/**
 * A key or value that needs no serializer. Strings are sent as UTF-8. Null means no key, or a
 * tombstone.
 */
export type Bytes = Uint8Array | string | null;

/** The record's topic, for serializers that depend on it. */
export interface RecordContext {
  readonly topic: string;
}

/** Converts a key or value to bytes. It must not keep or modify the bytes that it returns. */
export type Serializer<Value> = (value: Value, context: RecordContext) => Bytes;

/**
 * Converts bytes to a key or value. `bytes` shares the receive buffer's memory; copy it to keep it.
 */
export type Deserializer<Value> = (bytes: Buffer | null, context: RecordContext) => Value;

/** What the producer passes to a serializer. */
export interface SerializerContext extends RecordContext {
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/** What the consumer passes to a deserializer. Header values share the receive buffer's memory. */
export interface DeserializerContext extends RecordContext {
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
  /** Aborts when the consumer closes, so that an async deserializer can stop waiting. */
  readonly signal?: AbortSignal | undefined;
}

/** A `Serializer` that may read the record's headers and may return a promise. */
export type AsyncSerializer<Value> = (
  value: Value,
  context: SerializerContext,
) => Bytes | PromiseLike<Bytes>;

/** A `Deserializer` that may read the record's headers and may return a promise. */
export type AsyncDeserializer<Value> = (
  bytes: Buffer | null,
  context: DeserializerContext,
) => Value | PromiseLike<Value>;

/** The part of Standard Schema (standardschema.dev) that Ottla uses. zod and valibot implement it. */
export interface StandardSchema<Output> {
  readonly "~standard": {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
  };
}

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

const SHOWN_ISSUES = 5;

/**
 * A leading U+FEFF is part of a string. Before JSON it is a byte order mark, which `JSON.parse`
 * rejects.
 */
const stringDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const jsonDecoder = new TextDecoder("utf-8", { fatal: true });
const refuseJson = refuserOf("the input of serializers.json");

export const serializers = {
  /** Encodes strings as UTF-8. Null stays null. */
  string: (value: string | null): Bytes => value,
  /**
   * Encodes a value as JSON, and a bigint as its digits. Undefined and null become null. It refuses
   * what JSON would lose, such as a Set, a Map, NaN or Infinity.
   */
  json: (value: unknown): Bytes =>
    value === undefined || value === null ? null : Buffer.from(writeJson(value, refuseJson)),
} as const;

export const deserializers = {
  /** Decodes UTF-8, and throws if the bytes are malformed. */
  string: (bytes: Uint8Array | null): string | null =>
    bytes === null ? null : stringDecoder.decode(bytes),
  /** Parses JSON. An integer is a number if it is safe, and otherwise a bigint. Null stays null. */
  json: (bytes: Uint8Array | null): unknown =>
    bytes === null ? null : parseExactly(jsonDecoder.decode(bytes)),
  /**
   * Makes a JSON deserializer from a Standard Schema, such as zod's. Tombstones need a nullable
   * schema. A mismatch throws INVALID_RECORD, whose `cause` is the list of issues.
   */
  validatedJson,
} as const;

function validatedJson<Output>(
  schema: StandardSchema<Output>,
): (bytes: Uint8Array | null) => Output | Promise<Output> {
  const standard = (schema as StandardSchema<Output> | undefined)?.["~standard"];
  if (typeof standard?.validate !== "function") {
    throw invalidArgument("schema", schema, "a Standard Schema, such as one of zod or valibot");
  }
  return (bytes) => validated(schema, deserializers.json(bytes));
}

/** Returns the schema's output. Throws INVALID_RECORD. */
export function validated<Output>(
  schema: StandardSchema<Output>,
  value: unknown,
): Output | Promise<Output> {
  const result = schema["~standard"].validate(value);
  return isPromiseLike(result) ? result.then(validValue) : validValue(result);
}

function validValue<Output>(result: SchemaResult<Output>): Output {
  if (result.issues === undefined) return result.value;
  const { issues } = result;
  const shown = issues.slice(0, SHOWN_ISSUES).map(issueText);
  if (issues.length > shown.length) shown.push(`and ${issues.length - shown.length} more`);
  const message = `the JSON does not match the schema: ${shown.join("; ")}`;
  throw new OttlaError("INVALID_RECORD", message, { cause: issues });
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const keys = path.map((step) => String(typeof step === "object" ? step.key : step));
  return keys.length === 0 ? message : `${keys.join(".")}: ${message}`;
}
