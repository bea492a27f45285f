/** What the three schema formats have in common. */

export const SCHEMA_TYPES = ["AVRO", "JSON", "PROTOBUF"] as const;
export type SchemaType = (typeof SCHEMA_TYPES)[number];

/** By the ending of a file's name. */
export const SCHEMA_FILE_TYPES: ReadonlyMap<string, SchemaType> = /* @__PURE__ */ new Map([
  [".avsc", "AVRO"],
  [".avro", "AVRO"],
  [".json", "JSON"],
  [".jsonschema", "JSON"],
  [".proto", "PROTOBUF"],
]);

/** A schema that another one imports, under the name by which it is imported. */
export interface ResolvedReference {
  readonly name: string;
  readonly schema: string;
}

export interface SchemaSource {
  readonly type: SchemaType;
  /** The text. For Protobuf it may also be a base64 `FileDescriptorProto`. */
  readonly schema: string;
  /** Direct and indirect references, in any order. Nothing else is ever fetched. */
  readonly references?: readonly ResolvedReference[] | undefined;
}

export interface SchemaDescription {
  /** The form to store. For Protobuf it is always `.proto` text. */
  readonly text: string;
  /** The form to store under `normalize=true`. */
  readonly normalized: string;
  /** Equal for schemas with the same parsed form, however they are spelled. Ignores references. */
  readonly key: string;
  /** The same, after normalization. */
  readonly normalizedKey: string;
  /** Also equal if numbers are spelled differently, or references are inlined. Default: `key`. */
  readonly meaningKey?: string;
  /** Set if the given text has syntax that not all parsers of the format accept. */
  readonly needsReprint?: boolean;
  /** One message for each import or `$ref` that leads nowhere. A new schema may have none. */
  readonly unresolved?: readonly string[];
  /** The full name of the Avro type or of the first Protobuf message, or JSON Schema's title. */
  readonly name: string | undefined;
  /** Protobuf only: each message's full name, by its indexes joined with commas. */
  readonly messageNames?: Readonly<Record<string, string>> | undefined;
  /** Protobuf only: `normalized` without the entry types of maps, if that moves a message. */
  readonly withoutMapEntries?: string | undefined;
  /** Protobuf only: the base64 `FileDescriptorProto`. */
  readonly serialized: string | undefined;
}

export interface DescribeOptions {
  /** Skip the rules for new schemas, which a stored or imported one may break. */
  readonly lenient?: boolean | undefined;
}

/** One reason why a reader cannot read a writer's data. */
export interface Difference {
  /** Such as `Order.lines[].price`, or `#/properties/price` in a JSON Schema. */
  readonly path: string;
  /** Such as `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly rule: string;
  readonly message: string;
  readonly remedy: string;
}

export interface CheckOptions {
  /** Which of the two is the new schema. It affects only the wording. Default: `reader`. */
  readonly newer?: "reader" | "writer" | undefined;
  /** JSON Schema only: `LENIENT` lets optional properties come and go. Default: `STRICT`. */
  readonly policy?: "STRICT" | "LENIENT" | undefined;
}

export interface EncodeOptions {
  /** Protobuf only: the message's name. Default: the first message of the file. */
  readonly messageName?: string | undefined;
  /** Protobuf only, in place of `messageName`: a payload of the same message. */
  readonly like?: Uint8Array | undefined;
}

export interface DecodeOptions {
  /** Avro only: the value has this schema's fields, defaults and types. */
  readonly reader?: ParsedSchema | undefined;
}

/**
 * Converts between values and payloads. A payload is what follows the schema id in a record, so
 * for Protobuf it starts with the message indexes. Every method throws a `SchemaError`.
 */
export interface SchemaCodec {
  /** The payload begins at `start`. The caller must fill the bytes before it, which saves a copy. */
  encode(value: unknown, options?: EncodeOptions, start?: number): Uint8Array;
  /** The payload begins at `start`. */
  decode(bytes: Uint8Array, options?: DecodeOptions, start?: number): unknown;
  /** Like `encode`, from JSON text. Every digit of a number is kept. */
  encodeJson(json: string, options?: EncodeOptions): Uint8Array;
  /** Like `decode`, to compact JSON text that `encodeJson` accepts. */
  decodeJson(payload: Uint8Array): string;
  /**
   * Protobuf only: the type of each field in the payload's message. It is a scalar such as `sint64`, a message's
   * full name, `enum`, `list` or `map`. One message always has the same map.
   */
  fieldTypes?(payload: Uint8Array): ReadonlyMap<string, string> | undefined;
}

export interface ParsedSchema extends SchemaCodec {
  readonly type: SchemaType;
  /** Whether a payload is the value itself, as Confluent's clients write Avro's `"bytes"`. */
  readonly isRaw: boolean;
  describe(options?: DescribeOptions): SchemaDescription;
  /** Avro only: the text with the types of its references defined in it. */
  inlined(): string | undefined;
}

export type SchemaErrorKind =
  /** Malformed, or it uses a type or import that no reference defines. */
  | "INVALID_SCHEMA"
  /** Beyond one of `SCHEMA_LIMITS`. */
  | "TOO_LARGE"
  /** A value does not fit the schema. */
  | "INVALID_VALUE"
  /** Bytes do not fit the schema or the framing. */
  | "UNDECODABLE"
  /** The worker thread ran out of time or memory. */
  | "TOO_COSTLY"
  /** The worker thread's queue is full, or it is closed. A retry may succeed. */
  | "BUSY";

export class SchemaError extends Error {
  override readonly name = "SchemaError";
  readonly kind: SchemaErrorKind;
  /** The field or line at fault. The message already includes it. */
  readonly path: string | undefined;

  constructor(kind: SchemaErrorKind, message: string, path?: string) {
    super(message);
    this.kind = kind;
    this.path = path;
  }
}

export function errorAt(kind: SchemaErrorKind, path: string, problem: string): SchemaError {
  return path === ""
    ? new SchemaError(kind, problem)
    : new SchemaError(kind, `${path}: ${problem}`, path);
}

/** One line for an error message or a list. */
export function formatDifference({ message, path, remedy, rule }: Difference): string {
  return `${path}: ${message} (${rule}). ${remedy}.`;
}
