/** Keys, values and header values. The console reads with `encoding=text`, which keeps every byte. */
import type { Encoding, RecordSchema, TopicRecord } from "../../lib/contract.ts";

export interface Payload {
  /** Null for none, which differs from an empty string. */
  readonly data: string | null;
  readonly base64: boolean;
  readonly schema?: RecordSchema | undefined;
  /** JSON text, if the schema could decode the bytes. */
  readonly decoded?: string | undefined;
}

export type Content = Pick<
  TopicRecord,
  | "key"
  | "keyEncoding"
  | "value"
  | "valueEncoding"
  | "headers"
  | "keySchema"
  | "decodedKey"
  | "valueSchema"
  | "decodedValue"
>;

const payloadOf = (data: unknown, encoding: Encoding): Payload => ({
  data: data as string | null,
  base64: encoding === "base64",
});

export const recordKey = (record: Content): Payload => ({
  ...payloadOf(record.key, record.keyEncoding),
  schema: record.keySchema,
  decoded: record.decodedKey as string | undefined,
});
export const recordValue = (record: Content): Payload => ({
  ...payloadOf(record.value, record.valueEncoding),
  schema: record.valueSchema,
  decoded: record.decodedValue as string | undefined,
});
export const headerValue = (header: TopicRecord["headers"][number]): Payload =>
  payloadOf(header.value, header.encoding);

/** `limit` is the most bytes that the caller needs. */
export function bytesOf({ data, base64 }: Payload, limit = Infinity): Uint8Array {
  if (!base64) return new TextEncoder().encode(data?.slice(0, limit + 1)).subarray(0, limit);
  const decoded = atob(data?.slice(0, Math.ceil(limit / 3) * 4) ?? "");
  return Uint8Array.from(decoded, (character) => character.charCodeAt(0)).subarray(0, limit);
}

export function base64Of(payload: Payload): string {
  if (payload.base64) return payload.data ?? "";
  return btoa(Array.from(bytesOf(payload), (byte) => String.fromCharCode(byte)).join(""));
}

export const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** Sixteen bytes per line: offset, hexadecimal, and the printable ASCII characters. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const line = bytes.subarray(at, at + 16);
    const text = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex(line).padEnd(47)}  ${text}`);
  }
  return lines.join("\n");
}
