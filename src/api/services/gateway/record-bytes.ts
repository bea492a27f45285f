/** The memory that records are counted with. */
import type { RawRecord } from "../../../client/index.ts";
import { HEADER_BYTES, RECORD_BYTES } from "./limits.ts";

/** Roughly the memory that a record takes. */
export function bytesOf({ headers, key, value }: RawRecord): number {
  let bytes = RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers)
    bytes += HEADER_BYTES + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

export function totalBytesOf(records: readonly RawRecord[]): number {
  return records.reduce((sum, record) => sum + bytesOf(record), 0);
}

/** A record shares the memory of its whole batch, which keeping it would keep alive. */
export function copyOf(record: RawRecord): RawRecord {
  const copy = (bytes: Buffer | null) => bytes && Buffer.from(bytes);
  const { offset, partition, timestamp, topic } = record;
  const headers = record.headers.map(({ key, value }) => ({ key, value: copy(value) }));
  return {
    topic,
    partition,
    offset,
    timestamp,
    key: copy(record.key),
    value: copy(record.value),
    headers,
  };
}
