/** Cuts a batch down to some of its records. */
import { concatBytes, writeInt32 } from "../base/bytes.ts";
import type { Offset } from "../model/ids.ts";
import { BATCH_HEADER_BYTES, type Batch, withRecordsSection } from "./batch.ts";

const RECORDS_COUNT_AT = BATCH_HEADER_BYTES - 4;

/** Where the records of a batch are in its uncompressed section. */
export interface RecordIndex {
  readonly section: Uint8Array;
  /** Each record's offset minus the batch's base offset. */
  readonly deltas: Int32Array;
  /** Each record's position, and then the section's length. */
  readonly starts: Int32Array;
}

export interface OffsetRange {
  readonly firstOffset: Offset;
  /** Inclusive. */
  readonly lastOffset: Offset;
}

/**
 * Returns the records of the ascending `ranges`, uncompressed and under the batch's own header, as
 * compaction would. Returns the batch itself if that is no larger.
 */
export function sliceBatch(
  batch: Batch,
  { deltas, section, starts }: RecordIndex,
  ranges: readonly OffsetRange[],
  crc32c: (bytes: Uint8Array) => number,
): Batch {
  const { header } = batch;
  let count = 0;
  const parts = ranges.map(({ firstOffset, lastOffset }) => {
    const from = countBelow(deltas, firstOffset - header.baseOffset);
    const to = countBelow(deltas, lastOffset + 1 - header.baseOffset);
    count += to - from;
    return section.subarray(starts[from], starts[to]);
  });
  const sizeBytes = parts.reduce((sum, { length }) => sum + length, BATCH_HEADER_BYTES);
  if (sizeBytes >= header.sizeBytes) return batch;
  const bytes = new Uint8Array(batch.bytes.subarray(0, BATCH_HEADER_BYTES));
  writeInt32(bytes, RECORDS_COUNT_AT, count);
  const records = parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
  return withRecordsSection({ header, bytes }, "none", records, crc32c);
}

function countBelow(sorted: Int32Array, value: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as number) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
