/**
 * When compaction removes a transaction marker. The first cleaning gives it a delete horizon, as it
 * does a tombstone (KIP-534). It goes once that has passed and no replica needs it: a replica that
 * still had the transaction's batches, but never got the marker, could not tell how it ended.
 */
import { varintSize, varlongSize, writeVarint, writeVarlong } from "../base/varint.ts";
import type { Offset } from "../model/ids.ts";
import {
  BATCH_HEADER_BYTES,
  type Batch,
  type BatchHeader,
  deleteHorizonOf,
  readBatchHeader,
  recordsSection,
  withDeleteHorizon,
  writeBatchHeader,
} from "./batch.ts";
import { RecordCursor } from "./record-cursor.ts";

export function isMarkerExpired(
  header: BatchHeader,
  nowMs: number,
  allCleanedOffset: Offset,
): boolean {
  if (header.baseOffset >= allCleanedOffset) return false;
  return nowMs >= (deleteHorizonOf(header) ?? Number.POSITIVE_INFINITY);
}

/** Returns a copy of the marker with a delete horizon. Its record keeps its timestamp. */
export function withMarkerHorizon(
  marker: Batch,
  horizonMs: number,
  crc32c: (bytes: Uint8Array) => number,
): Batch {
  const { header } = marker;
  const cursor = new RecordCursor(header, recordsSection(marker));
  cursor.next();
  const delta = header.baseTimestamp + cursor.timestampDelta - horizonMs;
  const rest = cursor.bytes.subarray(cursor.restAt, cursor.end);
  const size = 1 + varlongSize(delta) + rest.length;
  const bytes = new Uint8Array(BATCH_HEADER_BYTES + varintSize(size) + size);
  const attributesAt = writeVarint(bytes, BATCH_HEADER_BYTES, size);
  bytes.set(rest, writeVarlong(bytes, attributesAt + 1, delta));
  writeBatchHeader(bytes, withDeleteHorizon(header, horizonMs), crc32c);
  return { bytes, header: readBatchHeader(bytes) };
}
