/** The NDJSON of `ottla consume --output json` and `ottla produce --input json`. */
import type { TopicRecord } from "../../lib/contract.ts";
import { type Content, headerValue, type Payload, recordKey, recordValue } from "./payload.ts";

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
