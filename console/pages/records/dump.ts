/** The NDJSON of `ottla consume --output json` and `ottla produce --input json`. */
import { memberOf, partsOf } from "../../../src/core/base/json-spans.ts";
import { recordList, withOwnFields } from "../../../src/core/record/printed-record.ts";
import type { NewRecord, TopicRecord } from "../../lib/contract.ts";
import { type Content, headerValue, type Payload, recordKey, recordValue } from "./payload.ts";

const FIELDS = ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];
/** The HTTP API also prints these. */
const API_FIELD = /^(?:(?:key|value)Encoding|sizeBytes|decoded(?:Key|Value))$/;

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
      JSON.parse(content.trim());
      const list = recordList(content.trim());
      const sources = list === undefined ? [content.trim()] : partsOf(list);
      return sources.map((source) => ({
        line,
        record: parseRecord(source, options.keepPartitions),
      }));
    } catch (error) {
      const reason = error instanceof SyntaxError ? "it is not JSON" : (error as Error).message;
      throw new Error(`Nothing was imported, because line ${line} is not a record: ${reason}.`);
    }
  });
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function parseRecord(source: string, keepPartitions: boolean): NewRecord {
  const json: unknown = JSON.parse(source);
  if (!isObject(json)) throw new Error("it is not an object");
  const given = withOwnFields(json);
  const isOfApi = (field: string): boolean =>
    API_FIELD.test(field) ||
    (field.endsWith("Schema") && field.replace("Schema", "Encoding") in given);
  const unknown = Object.keys(given).find((field) => !FIELDS.includes(field) && !isOfApi(field));
  if (unknown !== undefined) {
    throw new Error(`it has the field "${unknown}", and the fields are ${FIELDS.join(", ")}`);
  }
  const payload = (field: string, data: unknown): ReturnType<typeof parsePayload> => {
    const encoding = given[`${field}Encoding`];
    const isBytes = typeof data === "string" || (isObject(data) && isWrapped(data));
    const isJson = data !== null && (encoding === undefined ? !isBytes : encoding === "json");
    const written = isJson ? memberOf(partsOf(source), field) : undefined;
    return written === undefined ? parsePayload(data, field, encoding) : [written, "text"];
  };
  const [key, keyEncoding] = payload("key", given["key"] ?? null);
  const [value, valueEncoding] = payload("value", given["value"]);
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

const isWrapped = (given: object): boolean => Object.keys(given).join() === "base64";

function parsePayload(
  given: unknown,
  field: string,
  encoding: unknown = "text",
): [string | null, "text" | "base64"] {
  if (given === null) return [null, "text"];
  if (encoding !== "text" && encoding !== "base64") {
    throw new Error(`the encoding of ${field} must be text, base64 or json`);
  }
  if (typeof given === "string") return [given, encoding];
  if (isObject(given) && typeof given["base64"] === "string" && isWrapped(given)) {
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
    const [value, encoding] = parsePayload(
      header["value"] ?? null,
      "a header's value",
      header["encoding"],
    );
    return { key: header["key"], value, encoding };
  });
}
