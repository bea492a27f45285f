/** The JSON form of a record: `consume --output json` prints it and `produce --input json` reads it. */
import { isUtf8 } from "node:buffer";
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
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isUtf8(buffer) ? buffer.toString() : { base64: buffer.toString("base64") };
}

export interface JsonRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  readonly timestamp: number | undefined;
  readonly partition: number | undefined;
}

/** A line that is not a record. The message names the field and what is allowed. */
export class JsonRecordError extends Error {
  override readonly name = "JsonRecordError";
}

const FIELDS = ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];
const SHOWN_CHARACTERS = 60;
const PARTITION_MAX = 2_147_483_647;

/**
 * Throws JsonRecordError. Unknown fields are refused and `value` is required, because an ordinary
 * JSON Lines file would otherwise be written as tombstones.
 */
export function recordFromJson(line: Uint8Array): JsonRecord {
  const object = parse(line);
  if (!isObject(object)) throw invalid("the line", object, "one JSON object");
  const unknown = Object.keys(object).find((name) => !FIELDS.includes(name));
  const [, field, kind] = /^(key|value)(Schema|Error)$/.exec(unknown ?? "") ?? [];
  if (kind === "Schema") {
    throw new JsonRecordError(
      `the ${field} was decoded; give --${field}-subject to encode it again`,
    );
  }
  if (kind === "Error") {
    throw new JsonRecordError(`the ${field} could not be decoded; copy it without --decode`);
  }
  if (unknown !== undefined) {
    throw new JsonRecordError(
      `unknown field ${shown(unknown)}; the fields are ${FIELDS.join(", ")}. To write each line as a value, leave out --input json`,
    );
  }
  const { headers, key = null, partition, timestamp, value } = object;
  return {
    key: bytesOf("key", key),
    value: bytesOf("value", value),
    headers: headersOf(headers ?? []),
    // A record without a timestamp is printed with -1.
    timestamp:
      timestamp === -1 ? undefined : countOf("timestamp", timestamp, Number.MAX_SAFE_INTEGER),
    partition: countOf("partition", partition, PARTITION_MAX),
  };
}

function parse(line: Uint8Array): unknown {
  if (!isUtf8(line)) throw new JsonRecordError("not valid UTF-8; save the file as UTF-8");
  try {
    return JSON.parse(Buffer.from(line.buffer, line.byteOffset, line.length).toString());
  } catch (thrown) {
    throw new JsonRecordError(
      `not valid JSON (${(thrown as Error).message}); each line must be one object, as \`jq -c\` prints`,
    );
  }
}

function bytesOf(field: string, json: unknown): Uint8Array | null {
  if (json === null) return null;
  if (typeof json === "string") return Buffer.from(wellFormed(field, json));
  const base64 = isObject(json) && Object.keys(json).length === 1 ? json["base64"] : undefined;
  if (typeof base64 !== "string") throw invalid(field, json, 'a string, null or {"base64":"..."}');
  // Node skips invalid characters when it decodes, so only a round trip detects them.
  const bytes = Buffer.from(base64, "base64");
  const canonical = bytes.toString("base64");
  if (base64 === canonical || base64 === canonical.replace(/={1,2}$/, "")) return bytes;
  throw invalid(`${field}.base64`, base64, "standard base64");
}

/** UTF-8 has no encoding for half of a surrogate pair. */
function wellFormed(field: string, text: string): string {
  if (/\p{Cs}/u.test(text)) throw invalid(field, text, "text without unpaired surrogates");
  return text;
}

function headersOf(json: unknown): JsonRecord["headers"] {
  const list = isObject(json) ? Object.entries(json).map(([key, value]) => ({ key, value })) : json;
  if (!Array.isArray(list))
    throw invalid("headers", json, 'a list of {"key","value"}, or an object');
  return list.map((header: unknown, index) => {
    const field = `headers[${index}]`;
    if (!isObject(header)) throw invalid(field, header, '{"key":"...","value":...}');
    const unknown = Object.keys(header).find((name) => name !== "key" && name !== "value");
    if (unknown !== undefined) throw invalid(`a field of ${field}`, unknown, "key or value");
    if (typeof header["key"] !== "string") throw invalid(`${field}.key`, header["key"], "a string");
    const key = wellFormed(`${field}.key`, header["key"]);
    return { key, value: bytesOf(`${field}.value`, header["value"]) };
  });
}

function countOf(field: string, json: unknown, most: number): number | undefined {
  if (json === undefined || json === null) return undefined;
  if (typeof json === "number" && Number.isInteger(json) && json >= 0 && json <= most) return json;
  throw invalid(field, json, `an integer from 0 to ${most}`);
}

function isObject(json: unknown): json is Readonly<Record<string, unknown>> {
  return typeof json === "object" && json !== null && !Array.isArray(json);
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
