/** The NDJSON of `ottla consume --output json` and `ottla produce --input json`. */
import type { NewRecord, TopicRecord } from "../../lib/contract.ts";
import { type Content, headerValue, type Payload, recordKey, recordValue } from "./payload.ts";

const FIELDS = ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];

const dumped = ({ data, base64 }: Payload): unknown =>
  base64 && data !== null ? { base64: data } : data;

export function dumpContent(record: Content): object {
  return {
    key: dumped(recordKey(record)),
    value: dumped(recordValue(record)),
    headers: record.headers.map((header) => ({
      key: header.key,
      value: dumped(headerValue(header)),
    })),
  };
}

export function dumpLine(topic: string, record: TopicRecord): string {
  const { partition, offset, timestamp } = record;
  return JSON.stringify({ topic, partition, offset, timestamp, ...dumpContent(record) });
}

export interface ImportOptions {
  /** `lines` makes each line the value of a record. */
  readonly input: "json" | "lines";
  readonly keepPartitions: boolean;
}

export interface ImportedLine {
  readonly line: number;
  readonly record: NewRecord;
}

/** Throws at the first bad line, so that a bad file is not imported in part. */
export function parseDump(text: string, options: ImportOptions): ImportedLine[] {
  return text.split(/\r?\n/).flatMap((content, index) => {
    const line = index + 1;
    if (content === "") return [];
    if (options.input === "lines") return [{ line, record: { value: content } }];
    if (content.trim() === "") return [];
    try {
      return [{ line, record: parseRecord(JSON.parse(content.trim()), options.keepPartitions) }];
    } catch (error) {
      const reason = error instanceof SyntaxError ? "it is not JSON" : (error as Error).message;
      throw new Error(`Nothing was imported, because line ${line} is not a record: ${reason}.`);
    }
  });
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function parseRecord(given: unknown, keepPartitions: boolean): NewRecord {
  if (!isObject(given)) throw new Error("it is not an object");
  const unknown = Object.keys(given).find((field) => !FIELDS.includes(field));
  if (unknown !== undefined) {
    throw new Error(`it has the field "${unknown}", and the fields are ${FIELDS.join(", ")}`);
  }
  const [key, keyEncoding] = parsePayload(given["key"] ?? null, "key");
  const [value, valueEncoding] = parsePayload(given["value"], "value");
  const headers = parseHeaders(given["headers"] ?? []);
  const timestamp = given["timestamp"] ?? -1;
  return {
    key,
    keyEncoding,
    value,
    valueEncoding,
    headers,
    timestamp: timestamp === -1 ? undefined : whole(timestamp, "timestamp"),
    partition: keepPartitions ? whole(given["partition"], "partition") : undefined,
  };
}

function whole(given: unknown, field: string): number {
  if (Number.isSafeInteger(given) && (given as number) >= 0) return given as number;
  throw new Error(`${field} must be a whole number of at least 0`);
}

function parsePayload(given: unknown, field: string): [string | null, "text" | "base64"] {
  if (given === null || typeof given === "string") return [given, "text"];
  if (isObject(given) && typeof given["base64"] === "string" && Object.keys(given).length === 1) {
    return [given["base64"], "base64"];
  }
  throw new Error(`${field} must be a string, null or {"base64": "..."}`);
}

function parseHeaders(given: unknown): NewRecord["headers"] {
  const list = isObject(given)
    ? Object.entries(given).map(([key, value]) => ({ key, value }))
    : given;
  if (!Array.isArray(list)) throw new Error("headers must be a list or an object");
  return list.map((header: unknown) => {
    if (!isObject(header) || typeof header["key"] !== "string")
      throw new Error("each header needs a key");
    const [value, encoding] = parsePayload(header["value"] ?? null, "a header's value");
    return { key: header["key"], value, encoding };
  });
}
