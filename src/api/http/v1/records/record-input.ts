/** Turns the body of a produce request into records. */
import { z } from "zod";
import { elementIn } from "../../../../core/base/json-scan.ts";
import { partsOf } from "../../../../core/base/json-spans.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { recordList, withOwnFields } from "../../../../core/record/printed-record.ts";
import type { PlainRecord } from "../../../services/gateway/produce.ts";
import { HttpError, invalid } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { checkJson, validated } from "../../json-body.ts";
import { type ImportCheckQuery, NewRecord } from "../produce-contract.ts";
import type { Encoding } from "../records-contract.ts";
import { type Envelope, MEMBERS_COUNT, parseEnvelope } from "./record-envelope.ts";

export interface InputRecord extends PlainRecord {
  /** Names the record in an error. Empty if it is the whole body. */
  readonly place: string;
}

/** The parts that a schema will encode. A string there is a JSON string by default. */
export type JsonParts = readonly ("key" | "value")[];

export const NDJSON_TYPE = "application/x-ndjson";

/** How far the body is searched for the end of a first line. */
const FIRST_LINE_CHARACTERS = 1024 * 1024;
const BLANK_LINES_COUNT = 10_000;
const COMPILED_RECORD = z.compile(NewRecord);

/** Each record in turn. Undefined marks a point at which the event loop may be released. */
export type RecordSteps<Record = InputRecord> = Generator<Record | undefined, void>;

/** Validates every record before the first is sent, and stops at the first error. */
export async function collectRecords<Record extends PlainRecord>(
  exchange: Exchange,
  steps: RecordSteps<Record>,
): Promise<readonly Record[]> {
  const { context, signal, turns } = exchange;
  const records: Record[] = [];
  let headersCount = 0;
  if (turns.isSpent) await turns.next("large");
  for (const record of steps) {
    if (record !== undefined) {
      const { length = 0 } = record.headers ?? {};
      headersCount += length;
      if (headersCount > context.limits.headersCount) {
        throw tooMany(context.limits.headersCount, "headers");
      }
      exchange.holdElements(1 + length);
      records.push(record);
    }
    if (!turns.isSpent) continue;
    await turns.next("large");
    signal.throwIfAborted();
  }
  signal.throwIfAborted();
  return records;
}

/** Yields the records of one object, a list or a page. Throws INVALID_REQUEST or LIMIT_EXCEEDED. */
export function* recordsOfJson(text: string, most: number, jsonParts: JsonParts = []): RecordSteps {
  const body = yield* checkBody(text, most);
  const list = /^\s*\[/.test(text) || body.ownCount <= MEMBERS_COUNT ? recordList(text) : undefined;
  if (list === undefined) {
    yield recordOf(yield* parseEnvelope(text, "body"), "", jsonParts);
    return;
  }
  const shape = list === text ? body : yield* checkJson(list, "body", most);
  if (shape.ownCount > most) throw tooMany(most, "records");
  for (let index = 0; index < shape.ownCount; index++) {
    const place = `[${index}]`;
    const source = elementIn(list, shape.bounds, index);
    const envelope = yield* parseEnvelope(source, place, { bounds: shape.innerBounds[index] });
    yield recordOf(envelope, place, jsonParts);
  }
}

function* checkBody(text: string, most: number): ReturnType<typeof checkJson> {
  try {
    return yield* checkJson(text, "body", most);
  } catch (thrown) {
    if (!/^\s*\{.*\}[ \t]*[\r\n]\s*\{/.test(text.slice(0, FIRST_LINE_CHARACTERS))) throw thrown;
    const message = `${(thrown as Error).message}. For one record per line, send Content-Type: application/x-ndjson`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "body" });
  }
}

/** Yields a record for each line that is not blank. */
export function* recordsOfLines(
  text: string,
  most: number,
  jsonParts: JsonParts = [],
): RecordSteps {
  let count = 0;
  for (const line of linesOf(text, 1)) {
    if (line !== undefined && ++count > most) throw tooMany(most, "records");
    yield line && recordOf(yield* parseEnvelope(line.text, line.place), line.place, jsonParts);
  }
}

/** Reads lines as `ottla produce --input json` does. A line may have a list or a page of records. */
export function* recordsOfDump(
  text: string,
  most: number,
  { firstLine, keepPartitions }: ImportCheckQuery,
): RecordSteps {
  let count = 0;
  for (const line of linesOf(text, firstLine)) {
    yield;
    if (line === undefined) continue;
    if (line.text === "[" || line.text === "{") {
      const message = `${line.place} starts JSON that spans several lines; expected one record per line, as \`jq -c\` prints`;
      throw new OttlaError("INVALID_REQUEST", message, { field: line.place });
    }
    const { ownCount } = yield* checkJson(line.text, line.place);
    const isSmall = line.text.startsWith("[") || ownCount <= MEMBERS_COUNT;
    const list = isSmall ? recordList(line.text) : undefined;
    count += list === undefined ? 1 : (yield* checkJson(list)).ownCount;
    if (count > most) throw tooMany(most, "records");
    for (const [index, source] of (list === undefined ? [line.text] : partsOf(list)).entries()) {
      const place = list === undefined ? line.place : `${line.place}[${index}]`;
      const record = recordOf(yield* parseEnvelope(source, place), place, [], true);
      if (keepPartitions && record.partition === undefined) {
        throw invalid(`${place}.partition`, undefined, "expected a partition to keep");
      }
      yield keepPartitions === false ? { ...record, partition: undefined } : record;
    }
  }
}

/** Yields each line that is not blank. */
function* linesOf(text: string, first: number): RecordSteps<{ text: string; place: string }> {
  const lineEnd = text.includes("\n") ? "\n" : "\r";
  for (let start = 0, number = first; start < text.length; number++) {
    const end = text.indexOf(lineEnd, start);
    // Trimming also removes the byte order marks of files that were concatenated.
    const line = text.slice(start, end < 0 ? undefined : end).trim();
    start = end < 0 ? text.length : end + 1;
    if (line !== "") yield { text: line, place: `line ${number}` };
    else if (number % BLANK_LINES_COUNT === 0) yield;
  }
}

export function tooMany(most: number, what: "records" | "headers"): HttpError {
  const message = `the request has more than ${most} ${what}, which is the limit; split it`;
  return new HttpError(413, "LIMIT_EXCEEDED", message, "body");
}

function recordOf(
  { json, member }: Envelope,
  place: string,
  jsonParts: JsonParts,
  isImport = false,
): InputRecord {
  const own = typeof json === "object" && json !== null ? withOwnFields(json as never) : json;
  const record = validated(COMPILED_RECORD, own, place);
  const { deduplication, partition, timestamp } = record;
  const prefix = place === "" ? "" : `${place}.`;
  // Only a line of `ottla consume --output json` has these fields. It wraps bytes in an object.
  const isDump = isImport || (record.topic !== undefined && record.offset !== undefined);
  const payload = (name: "key" | "value", value: unknown, given?: Encoding, schema?: unknown) => {
    if (value === null || value === undefined) return null;
    if (schema !== undefined && given === undefined && !jsonParts.includes(name)) {
      throw invalid(prefix + name, value, `it was decoded; give ${name}Subject to encode it again`);
    }
    if (isDump && given === undefined && isWrapped(value)) {
      return bytesOf(`${prefix}${name}.base64`, value.base64, "base64");
    }
    const isText = typeof value === "string" && (isDump || !jsonParts.includes(name));
    const encoding = given ?? (isText ? "text" : "json");
    if (encoding !== "json") return bytesOf(prefix + name, value, encoding);
    return member(name);
  };
  return {
    place,
    key: payload("key", record.key, record.keyEncoding, record.keySchema),
    value: payload("value", record.value, record.valueEncoding, record.valueSchema),
    headers: record.headers && headersOf(own as NewRecord, `${prefix}headers`),
    partition,
    deduplication,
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
  if (!text.isWellFormed()) throw invalid(field, text, "expected text without unpaired surrogates");
  return text;
}
