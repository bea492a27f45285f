/** Prints records as JSON. A JSON value is embedded as it is stored, so numbers keep every digit. */
import { isUtf8 } from "node:buffer";
import type { RawRecord } from "../../../client/index.ts";
import type { DecodedPart, DecodedRecord } from "./record-decoder.ts";

export type OutputEncoding = "auto" | "text" | "base64";

/** The JSON text of a list of `TopicRecord`, in one line. */
export function recordsJson(
  records: readonly RawRecord[],
  encoding: OutputEncoding,
  decoded: readonly DecodedRecord[] = [],
): string {
  return `[${records.map((record, index) => recordJson(record, encoding, decoded[index])).join()}]`;
}

function recordJson(
  record: RawRecord,
  encoding: OutputEncoding,
  decoded: DecodedRecord = {},
): string {
  const { key, offset, partition, timestamp, value } = record;
  const headers = record.headers.map((header) => {
    const printed = payload(header.value, encoding === "auto" ? "text" : encoding, "encoding");
    return `{"key":${JSON.stringify(header.key)},"value":${printed}}`;
  });
  const place = `"partition":${partition},"offset":${offset},"timestamp":${timestamp}`;
  const data = `"key":${payload(key, encoding, "keyEncoding")},"value":${payload(value, encoding, "valueEncoding")}`;
  const sizeBytes = (key?.length ?? 0) + (value?.length ?? 0);
  const schemas =
    decodedMembers(decoded.key, encoding, "keySchema", "decodedKey") +
    decodedMembers(decoded.value, encoding, "valueSchema", "decodedValue");
  return `{${place},${data},"headers":[${headers.join()}],"sizeBytes":${sizeBytes}${schemas}}`;
}

function decodedMembers(
  part: DecodedPart | undefined,
  encoding: OutputEncoding,
  schemaName: string,
  jsonName: string,
): string {
  if (part === undefined) return "";
  const schema = `,"${schemaName}":${JSON.stringify(part.schema)}`;
  if (part.json === undefined) return schema;
  const json = encoding === "auto" ? part.json.replace(/[\r\n]/g, " ") : JSON.stringify(part.json);
  return `${schema},"${jsonName}":${json}`;
}

/** The value, followed by the member that names its encoding. */
function payload(bytes: Buffer | null, wanted: OutputEncoding, member: string): string {
  if (bytes === null) return `null,"${member}":"${wanted === "base64" ? wanted : "text"}"`;
  if (wanted === "base64" || !isUtf8(bytes)) {
    return `"${bytes.toString("base64")}","${member}":"base64"`;
  }
  const text = bytes.toString();
  // In valid JSON a line break can only be white space.
  if (wanted === "auto" && isStructured(text)) {
    return `${text.replace(/[\r\n]/g, " ")},"${member}":"json"`;
  }
  return `${JSON.stringify(text)},"${member}":"text"`;
}

/** Numbers, `null` and quoted strings stay text, so that they cannot be mistaken for other bytes. */
function isStructured(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
