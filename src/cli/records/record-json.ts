/** The JSON form of a record: `consume --output json` prints it and `produce --input json` reads it. */
import { isUtf8 } from "node:buffer";
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { isObject } from "../../core/base/is-object.ts";
import { memberOf, partsOf } from "../../core/base/json-spans.ts";
import { recordList, withOwnFields } from "../../core/record/printed-record.ts";
import type { PrintableRecord } from "./record-format.ts";

type JsonBytes = string | null | { readonly base64: string };

/** Bytes that are not UTF-8 appear as `{"base64": "..."}`, so nothing is lost. */
export function recordToJson(record: PrintableRecord): Readonly<Record<string, unknown>> {
  const { topic, partition, offset, timestamp } = record;
  const key = textOrBase64(record.key);
  const value = textOrBase64(record.value);
  // A list keeps the order of headers and repeated names.
  const headers = record.headers.map((each) => ({
    key: each.key,
    value: textOrBase64(each.value),
  }));
  return { topic, partition, offset, timestamp, key, value, headers };
}

/** Decoded fields are inserted as text, because `JSON.parse` would round large integers. */
export function recordToJsonText(record: PrintableRecord): string {
  const plain = recordToJson(record);
  if (record.decoded === undefined) return JSON.stringify(plain);
  const texts = new Map(Object.entries(plain).map(([name, each]) => [name, JSON.stringify(each)]));
  for (const [name, field] of Object.entries(record.decoded)) {
    if (field === undefined) continue;
    if (field.json === undefined) texts.set(`${name}Error`, JSON.stringify(field.error));
    else texts.set(name, field.json).set(`${name}Schema`, JSON.stringify(field.schema));
  }
  return `{${[...texts].map(([name, text]) => `"${name}":${text}`).join(",")}}`;
}

function textOrBase64(bytes: Uint8Array | null): JsonBytes {
  if (bytes === null) return null;
  return textOf(bytes) ?? { base64: bufferOf(bytes).toString("base64") };
}

/** Returns undefined for bytes that are not UTF-8. */
function textOf(bytes: Uint8Array): string | undefined {
  const text = bufferOf(bytes).toString();
  // Every invalid sequence becomes a replacement character, which is rare in valid text.
  return text.includes("\ufffd") && !isUtf8(bytes) ? undefined : text;
}

export interface JsonRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  readonly timestamp: number | undefined;
  readonly partition: number | undefined;
  /** The topic from which the record was dumped. */
  readonly sourceTopic: string | undefined;
}

/** A line that is not a record. The message names the field and what is allowed. */
export class JsonRecordError extends Error {
  override readonly name = "JsonRecordError";
}

const FIELDS = ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];
const HTTP_FIELDS = ["keyEncoding", "valueEncoding", "sizeBytes", "decodedKey", "decodedValue"];
const ENCODINGS: readonly unknown[] = [undefined, "text", "base64", "json"];
/** Keeps a byte order mark, which is not JSON. */
const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const LIST_START_BYTES = 32;
const SHOWN_CHARACTERS = 60;
const PARTITION_MAX = 2_147_483_647;

/** The records of a line: one, or those of a list or of a page of the HTTP API. */
export function recordLines(line: Uint8Array): readonly Uint8Array[] {
  // Most lines are settled by their first bytes: an object whose first name is not "records".
  if (line[0] === 0x7b && line[1] === 0x22 && line[2] !== 0x72) return [line];
  const start = Buffer.from(line.subarray(0, LIST_START_BYTES)).toString();
  if (!/^\s*(?:\[|\{\s*"records")/.test(start)) return [line];
  try {
    const list = recordList(parse(line).text);
    return list === undefined ? [line] : partsOf(list).map((text) => Buffer.from(text));
  } catch {
    // `recordFromJson` reports it.
    return [line];
  }
}

/**
 * Throws JsonRecordError. Unknown fields are refused and `value` is required, because an ordinary
 * JSON Lines file would otherwise be written as tombstones.
 */
export function recordFromJson(line: Uint8Array): JsonRecord {
  const { json, text } = parse(line);
  if (!isObject(json)) throw invalid("the line", json, "one JSON object");
  const object = withOwnFields(json);
  checkFields(object);
  const {
    headers,
    key = null,
    keyEncoding,
    partition,
    timestamp,
    topic,
    value,
    valueEncoding,
  } = object;
  return {
    key: payloadOf(text, "key", key, keyEncoding),
    value: payloadOf(text, "value", value, valueEncoding),
    headers: headersOf(headers ?? []),
    // A record without a timestamp is printed with -1.
    timestamp:
      timestamp === -1
        ? undefined
        : countOf("timestamp", timestamp, Number.MAX_SAFE_INTEGER, ", or an ISO-8601 time"),
    partition: countOf("partition", partition, PARTITION_MAX),
    sourceTopic: typeof topic === "string" ? topic : undefined,
  };
}

function payloadOf(
  line: string,
  field: string,
  json: unknown,
  encoding: unknown,
): Uint8Array | null {
  const isJson = encoding === undefined ? isJsonValue(json) : encoding === "json";
  // The text is cut out of the line, because `JSON.parse` rounds numbers and reorders keys.
  const written = isJson && json !== null ? memberOf(partsOf(line), field) : undefined;
  return written === undefined ? bytesOf(field, json, encoding) : Buffer.from(written);
}

function checkFields(object: Readonly<Record<string, unknown>>): void {
  for (const name in object) {
    if (FIELDS.includes(name)) continue;
    const [, field, kind] = /^(key|value)(Schema|Error)$/.exec(name) ?? [];
    // The HTTP API prints the stored bytes beside what it has decoded, and names their encoding.
    if (HTTP_FIELDS.includes(name) || (kind === "Schema" && `${field}Encoding` in object)) continue;
    if (kind === "Schema") {
      throw new JsonRecordError(
        `the ${field} was decoded; give --${field}-subject to encode it again`,
      );
    }
    if (kind === "Error") {
      throw new JsonRecordError(`the ${field} could not be decoded; copy it without --decode`);
    }
    throw new JsonRecordError(
      `unknown field ${shown(name)}; the fields are ${FIELDS.join(", ")}. To write each line as a value, leave out --input json`,
    );
  }
}

function parse(line: Uint8Array): { readonly json: unknown; readonly text: string } {
  let text: string;
  try {
    text = UTF8.decode(line);
  } catch {
    throw new JsonRecordError("not valid UTF-8; save the file as UTF-8");
  }
  try {
    return { json: JSON.parse(text), text };
  } catch (thrown) {
    throw new JsonRecordError(
      `not valid JSON (${(thrown as Error).message}); each line must be one object, as \`jq -c\` prints`,
    );
  }
}

/** A number, a boolean, a list, or an object other than `{"base64"}`. */
function isJsonValue(json: unknown): boolean {
  return typeof json !== "string" && !(isObject(json) && Object.keys(json).join() === "base64");
}

function bytesOf(field: string, json: unknown, encoding: unknown): Uint8Array | null {
  if (json === null) return null;
  if (!ENCODINGS.includes(encoding)) {
    throw invalid(`the encoding of ${field}`, encoding, "text, base64 or json");
  }
  if (typeof json === "string") {
    return encoding === "base64" ? base64Of(field, json) : Buffer.from(wellFormed(field, json));
  }
  const base64 = isJsonValue(json) ? undefined : (json as { readonly base64: unknown }).base64;
  if (typeof base64 !== "string") throw invalid(field, json, 'a string, null or {"base64":"..."}');
  return base64Of(`${field}.base64`, base64);
}

function base64Of(field: string, base64: string): Uint8Array {
  // Node skips invalid characters when it decodes, so only a round trip detects them.
  const bytes = Buffer.from(base64, "base64");
  const canonical = bytes.toString("base64");
  if (base64 === canonical || base64 === canonical.replace(/={1,2}$/, "")) return bytes;
  throw invalid(field, base64, "standard base64");
}

/** UTF-8 has no encoding for half of a surrogate pair. */
function wellFormed(field: string, text: string): string {
  if (text.isWellFormed()) return text;
  throw invalid(field, text, "text without unpaired surrogates");
}

function headersOf(json: unknown): JsonRecord["headers"] {
  const list = isObject(json) ? Object.entries(json).map(([key, value]) => ({ key, value })) : json;
  if (!Array.isArray(list))
    throw invalid("headers", json, 'a list of {"key","value"}, or an object');
  return list.map((header: unknown, index) => {
    const field = `headers[${index}]`;
    if (!isObject(header)) throw invalid(field, header, '{"key":"...","value":...}');
    const unknown = Object.keys(header).find((name) => !/^(?:key|value|encoding)$/.test(name));
    if (unknown !== undefined) throw invalid(`a field of ${field}`, unknown, "key or value");
    if (typeof header["key"] !== "string") throw invalid(`${field}.key`, header["key"], "a string");
    const key = wellFormed(`${field}.key`, header["key"]);
    return { key, value: bytesOf(`${field}.value`, header["value"], header["encoding"]) };
  });
}

function countOf(field: string, json: unknown, most: number, other = ""): number | undefined {
  if (json === undefined || json === null) return undefined;
  if (typeof json === "number" && Number.isInteger(json) && json >= 0 && json <= most) return json;
  throw invalid(field, json, `an integer from 0 to ${most}${other}`);
}

function invalid(field: string, json: unknown, allowed: string): JsonRecordError {
  return new JsonRecordError(`${field} is ${shown(json)}; expected ${allowed}`);
}

function shown(json: unknown): string {
  if (json === undefined) return "missing";
  if (typeof json === "object" && json !== null)
    return Array.isArray(json) ? "a list" : "an object";
  const text = JSON.stringify(json);
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}...` : text;
}
