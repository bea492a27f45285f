/**
 * Consumer lag. Lag in records is the distance from the committed offset to the high watermark, as
 * in kafka_exporter. Lag in seconds is the age of the first unprocessed record, or 0 if there is
 * none, as in kafka-lag-exporter. That tool interpolates between its own samples of the log end;
 * this module interpolates between the timestamps in a batch header. Both skip the markers and
 * aborted records that directly follow the committed offset.
 */
import { NONE, type Offset } from "../../model/ids.ts";
import { type BatchHeader, lastOffset } from "../../record/batch.ts";

/** The log's end may lie below a committed offset: an unclean election cut it. */
export function lagRecords(committed: Offset, highWatermark: Offset): number {
  return Math.max(0, highWatermark - committed);
}

/** Returns the age of an unprocessed record, or undefined if its timestamp is unknown. */
export function lagSeconds(waitingSinceMs: number | undefined, nowMs: number): number | undefined {
  if (waitingSinceMs === undefined || waitingSinceMs === NONE) return undefined;
  return Math.max(0, nowMs - waitingSinceMs) / 1_000;
}

/**
 * The timestamp of one of the batch's records, as far as the header tells: exact for its first, for
 * a batch with LogAppendTime, and where its records came evenly. -1 if the batch has none.
 */
export function timestampWithin(header: BatchHeader, offset: Offset): number {
  const { baseOffset, baseTimestamp, maxTimestamp } = header;
  if (baseTimestamp < 0 || maxTimestamp < baseTimestamp) return Math.max(NONE, maxTimestamp);
  const span = lastOffset(header) - baseOffset;
  if (span <= 0) return baseTimestamp;
  const at = Math.min(Math.max(offset - baseOffset, 0), span);
  return Math.round(baseTimestamp + ((maxTimestamp - baseTimestamp) * at) / span);
}
