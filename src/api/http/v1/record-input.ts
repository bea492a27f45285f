/** Turns the body of a produce request into records. */
import type { PlainRecord } from "../../../gateway/produce.ts";
import { OttlaError } from "../../../model/errors.ts";
import { HttpError, invalid } from "../errors.ts";
import { parseJson, validated } from "../json-body.ts";
import { type Encoding, NewRecord } from "./contract.ts";
import { memberOf, partsOf } from "./json-spans.ts";

export interface InputRecord extends PlainRecord {
  /** Names the record in an error. Empty if it is the whole body. */
  readonly place: string;
}

/** The parts that a schema will encode. A string there is a JSON string by default. */
export type JsonParts = readonly ("key" | "value")[];

/** Yields the records of one object or a list. Throws INVALID_REQUEST or LIMIT_EXCEEDED. */
export function* recordsOfJson(
  text: string,
  most: number,
  jsonParts: JsonParts = [],
): Generator<InputRecord> {
  const json = parseBody(text);
  if (!Array.isArray(json)) {
    yield recordOf(json, "", jsonParts, () => text);
    return;
  }
  if (json.length > most) throw tooMany(most);
  let sources: readonly string[] | undefined;
  for (const [index, each] of json.entries()) {
    yield recordOf(each, `[${index}]`, jsonParts, () => {
      sources ??= partsOf(text);
      return sources[index] as string;
    });
  }
}

function parseBody(text: string): unknown {
  try {
    return parseJson(text);
  } catch (thrown) {
    if (!/^\s*\{.*\}[ \t]*[\r\n]\s*\{/.test(text)) throw thrown;
    const message = `${(thrown as Error).message}. For one record per line, send Content-Type: application/x-ndjson`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "body" });
  }
}

/** Yields a record for each line that is not blank. */
export function* recordsOfLines(
  text: string,
  most: number,
  jsonParts: JsonParts = [],
): Generator<InputRecord> {
  const lineEnd = text.includes("\n") ? "\n" : "\r";
  let count = 0;
  for (let start = 0, number = 1; start < text.length; number++) {
    const end = text.indexOf(lineEnd, start);
    // Trimming also removes the byte order marks of files that were concatenated.
    const line = text.slice(start, end < 0 ? undefined : end).trim();
    start = end < 0 ? text.length : end + 1;
    if (line === "") continue;
    if (++count > most) throw tooMany(most);
    const place = `line ${number}`;
    yield recordOf(parseJson(line, place), place, jsonParts, () => line);
  }
}

function tooMany(most: number): HttpError {
  const message = `the request has more than ${most} records, which is the limit; split it`;
  return new HttpError(413, "LIMIT_EXCEEDED", message, "body");
}

function recordOf(
  json: unknown,
  place: string,
  jsonParts: JsonParts,
  source: () => string,
): InputRecord {
  const record = validated(NewRecord, json, place);
  const { partition, timestamp } = record;
  const prefix = place === "" ? "" : `${place}.`;
  // Only a line of `ottla consume --output json` has these fields. It wraps bytes in an object.
  const isDump = record.topic !== undefined && record.offset !== undefined;
  let parts: readonly string[] | undefined;
  const payload = (name: "key" | "value", given: Encoding | undefined) => {
    const value = record[name] ?? null;
    if (value === null) return null;
    if (isDump && given === undefined && isWrapped(value)) {
      return bytesOf(`${prefix}${name}.base64`, value.base64, "base64");
    }
    const isText = typeof value === "string" && (isDump || !jsonParts.includes(name));
    const encoding = given ?? (isText ? "text" : "json");
    if (encoding !== "json") return bytesOf(prefix + name, value, encoding);
    parts ??= partsOf(source());
    return memberOf(parts, name) as string;
  };
  return {
    place,
    key: payload("key", record.keyEncoding),
    value: payload("value", record.valueEncoding),
    headers: record.headers && headersOf(json as NewRecord, `${prefix}headers`),
    partition,
    timestamp: timestamp === -1 ? undefined : timestamp,
  };
}

/** Reads the parsed JSON, because zod's copy of an object omits a key named `__proto__`. */
function headersOf({ headers = [] }: NewRecord, place: string): PlainRecord["headers"] {
  const list = Array.isArray(headers)
    ? headers
    : Object.entries(headers).map(([key, value]) => ({ key, value, encoding: undefined }));
  return list.map(({ encoding = "text", key, value }, index) => {
    const field = `${place}[${index}]`;
    wellFormed(`${field}.key`, key);
    if (isWrapped(value)) return { key, value: bytesOf(`${field}.value`, value.base64, "base64") };
    return { key, value: value === null ? null : bytesOf(`${field}.value`, value, encoding) };
  });
}

function isWrapped(value: unknown): value is { readonly base64: unknown } {
  return typeof value === "object" && value !== null && Object.keys(value).join() === "base64";
}

export function bytesOf(
  field: string,
  value: unknown,
  encoding: "text" | "base64",
): string | Buffer {
  if (typeof value !== "string") throw invalid(field, value, `expected a string for ${encoding}`);
  if (encoding === "text") return wellFormed(field, value);
  // Node skips invalid characters when it decodes, so only a round trip detects them.
  const bytes = Buffer.from(value, "base64");
  const canonical = bytes.toString("base64");
  if (value === canonical || value === canonical.replace(/={1,2}$/, "")) return bytes;
  throw invalid(field, value, "expected standard base64");
}

/** UTF-8 has no encoding for half of a surrogate pair. */
function wellFormed(field: string, text: string): string {
  if (/\p{Cs}/u.test(text)) throw invalid(field, text, "expected text without unpaired surrogates");
  return text;
}
