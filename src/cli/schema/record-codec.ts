/** Encodes JSON for `ottla produce`, and decodes records to JSON for `ottla consume`. */

import { isUtf8 } from "node:buffer";
import { isRegistryFault } from "../../client/errors.ts";
import { framedOf, hasSchemaId } from "../../client/schema/deserializers.ts";
import type { SchemaRegistry } from "../../client/schema/index.ts";
import { schemasOf } from "../../client/schema/schemas.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type ParsedSchema, SchemaError } from "../../core/model/schema-types.ts";
import { frame, SCHEMA_ID_HEADERS, withoutLength } from "../../schema/framing.ts";
import { isJsonObject, parseJson, printJson } from "../../schema/json-text.ts";
import { note } from "../output.ts";
import type { Parsed, RecordReader } from "../records/produce-input.ts";
import type { Decoding, PrintableRecord } from "../records/record-format.ts";

type Field = "key" | "value";

const DECODED = { key: "decodedKey", value: "decodedValue" } as const;

export interface EncodingOptions {
  readonly input: "lines" | "json" | "whole";
  readonly keySubject?: string;
  readonly valueSubject?: string;
  readonly valueVersion?: number;
  readonly messageName?: string;
}

interface Encoder {
  readonly field: Field;
  readonly label: string;
  readonly encode: (json: string) => Buffer;
}

/** Returns a reader whose keys or values are encoded by their subjects. */
export async function encodingReader(
  reader: RecordReader,
  registry: SchemaRegistry,
  { input, keySubject, messageName, valueSubject, valueVersion }: EncodingOptions,
): Promise<RecordReader> {
  const encoders: Encoder[] = [];
  const add = async (field: Field, subject: string, version?: number, name?: string) => {
    const found = await registry.getVersion(subject, version);
    const label = `${subject} version ${found.version}`;
    const schema = await schemasOf(registry).parse(found, label, found.subject ?? subject);
    const encode = (json: string) =>
      frame(found.id, schema.encodeJson(json, { messageName: name }));
    encoders.push({ field, label, encode });
  };
  if (keySubject !== undefined) await add("key", keySubject);
  if (valueSubject !== undefined) await add("value", valueSubject, valueVersion, messageName);
  const parse = (piece: Uint8Array): Parsed => {
    let parsed = reader.parse(input === "json" ? withFieldsAsText(piece, encoders) : piece);
    for (const encoder of encoders) parsed = encoded(parsed, encoder);
    return parsed;
  };
  return { split: reader.split, parse };
}

/**
 * `consume --decode --output json` prints decoded fields as JSON, and the HTTP API prints them beside
 * the stored bytes. The reader takes them as text.
 */
function withFieldsAsText(line: Uint8Array, encoders: readonly Encoder[]): Uint8Array {
  let record: unknown;
  try {
    if (isUtf8(line)) record = parseJson(Buffer.from(line).toString(), "value");
  } catch {
    // The reader reports it.
  }
  // kcat prints every field as text.
  if (!isJsonObject(record) || "payload" in record) return line;
  for (const { field } of encoders) {
    const value = record[field];
    const decoded = record[DECODED[field]];
    if (decoded !== undefined) {
      record[field] =
        typeof decoded === "string" ? jsonOfString(decoded, record, field) : printJson(decoded);
      delete record[`${field}Encoding`];
    } else if (value !== undefined && !(`${field}Encoding` in record)) {
      // A null that names a schema was decoded, so it is no tombstone.
      if (value !== null || record[`${field}Schema`] != null) record[field] = printJson(value);
    }
    delete record[`${field}Schema`];
  }
  return Buffer.from(printJson(record));
}

/**
 * The HTTP API quotes all decoded JSON unless its encoding is `auto`, so a string is either such JSON
 * or a value that is a string. The stored bytes end with the latter.
 */
function jsonOfString(decoded: string, record: Record<string, unknown>, field: Field): string {
  const quoted = JSON.stringify(decoded);
  try {
    JSON.parse(decoded);
  } catch {
    return quoted;
  }
  const encoding = record[`${field}Encoding`] === "base64" ? "base64" : "utf8";
  const stored = Buffer.from(String(record[field]), encoding).toString();
  const schema = record[`${field}Schema`];
  const isAvro = isJsonObject(schema) && schema["type"] === "AVRO";
  return stored.endsWith(isAvro ? decoded : quoted) ? quoted : decoded;
}

function encoded(parsed: Parsed, { encode, field, label }: Encoder): Parsed {
  if (parsed.type !== "record") return parsed;
  const { record } = parsed;
  const given = record[field];
  if (given === null) return parsed;
  if (typeof given !== "string" && !isUtf8(given)) {
    return { type: "invalid", reason: `the ${field} is not valid UTF-8` };
  }
  try {
    const bytes = encode(
      Buffer.from(given)
        .toString()
        .replace(/^\uFEFF/, ""),
    );
    // A copied header would name another schema, and readers prefer it.
    const headers = record.headers?.filter(({ key }) => key !== SCHEMA_ID_HEADERS[field]);
    return { type: "record", record: { ...record, headers, [field]: bytes } };
  } catch (thrown) {
    if (!(thrown instanceof SchemaError)) throw thrown;
    return { type: "invalid", reason: `the ${field} does not match ${label}: ${thrown.message}` };
  }
}

const FAILURES_SHOWN = 100;

interface DecoderOptions {
  /** Whether to print the reasons, which JSON output has in its records. */
  readonly notes: boolean;
  readonly bytesLengthPrefix: boolean;
}

export class RecordDecoder {
  readonly #registry: SchemaRegistry;
  readonly #options: DecoderOptions;
  #failures = 0;

  constructor(registry: SchemaRegistry, options: DecoderOptions) {
    this.#registry = registry;
    this.#options = options;
  }

  /** Rejects if the registry fails, so that no record is printed, and committed, as bytes for that. */
  async decode(records: readonly PrintableRecord[]): Promise<PrintableRecord[]> {
    const missing = new Map<string, OttlaError>();
    const decoded: PrintableRecord[] = [];
    for (const record of records) {
      const key = await this.#field(record, "key", missing);
      const value = await this.#field(record, "value", missing);
      decoded.push({ ...record, decoded: { key, value } });
    }
    return decoded;
  }

  /** The schema of a key or value that was decoded. */
  schemaOf(record: PrintableRecord, field: Field): Promise<ParsedSchema> {
    const { key } = framedOf(field, record[field] as Buffer, record.headers);
    return this.#schema(key, `${record.topic}-${field}`, new Map());
  }

  /** Encodes JSON as the type of a decoded key, and decodes it again. */
  async respellKey(record: PrintableRecord, json: string): Promise<Decoding> {
    const { key, payload: like } = framedOf("key", record.key as Buffer, record.headers);
    const schema = await this.schemaOf(record, "key");
    try {
      return { schema: key, json: schema.decodeJson(schema.encodeJson(json, { like })) };
    } catch (thrown) {
      if (!(thrown instanceof SchemaError)) throw thrown;
      return { error: thrown.message };
    }
  }

  async #field(
    record: PrintableRecord,
    field: Field,
    missing: Map<string, OttlaError>,
  ): Promise<Decoding | undefined> {
    const bytes = record[field];
    if (bytes === null) return undefined;
    // Plain keys are usual beside encoded values.
    if (field === "key" && !hasSchemaId(record, field)) return undefined;
    try {
      const { key, payload } = framedOf(field, bytes, record.headers);
      const schema = await this.#schema(key, `${record.topic}-${field}`, missing);
      const hasLength = this.#options.bytesLengthPrefix && schema.isRaw;
      return { schema: key, json: schema.decodeJson(hasLength ? withoutLength(payload) : payload) };
    } catch (thrown) {
      const isOfRecord = thrown instanceof SchemaError || thrown instanceof OttlaError;
      if (!isOfRecord || isRegistryFault(thrown)) throw thrown;
      const { message } = thrown as Error;
      this.#note(record, field, message);
      return { error: message };
    }
  }

  async #schema(
    key: number | string,
    subject: string,
    missing: Map<string, OttlaError>,
  ): Promise<ParsedSchema> {
    const known = missing.get(`${key} ${subject}`);
    if (known !== undefined) throw known;
    try {
      return await schemasOf(this.#registry).get(key, subject);
    } catch (thrown) {
      if (thrown instanceof OttlaError) missing.set(`${key} ${subject}`, thrown);
      throw thrown;
    }
  }

  #note({ offset, partition, topic }: PrintableRecord, field: Field, reason: string): void {
    if (!this.#options.notes || ++this.#failures > FAILURES_SHOWN) return;
    note(
      `warning: ${topic}-${partition} at offset ${offset}: the ${field} is printed as bytes: ${reason}`,
    );
    if (this.#failures === FAILURES_SHOWN)
      note("further undecodable records are printed without a warning");
  }
}
