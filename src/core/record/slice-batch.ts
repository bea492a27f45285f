/** Cuts an uncompressed batch down to a range of offsets. */
import { Reader } from "../base/varint.ts";
import type { Offset } from "../model/ids.ts";
import {
  BATCH_HEADER_BYTES,
  type Batch,
  compressionOf,
  hasValidCrc,
  lastOffset,
  recordsSection,
  withRecordsSection,
} from "./batch.ts";

const RECORDS_COUNT_AT = BATCH_HEADER_BYTES - 4;

/**
 * Returns the records from `first` to `last` under the batch's own header, as compaction would. A
 * compressed or damaged batch is returned whole, so that a new CRC never hides the damage.
 */
export function sliceBatch(
  batch: Batch,
  { first, last }: { readonly first: Offset; readonly last: Offset },
  crc32c: (bytes: Uint8Array) => number,
): Batch {
  const { header } = batch;
  if (first <= header.baseOffset && last >= lastOffset(header)) return batch;
  if (compressionOf(header) !== "none" || !hasValidCrc(batch, crc32c)) return batch;
  const section = recordsSection(batch);
  const reader = new Reader(section);
  let [from, to, count] = [0, 0, 0];
  try {
    while (reader.remaining > 0) {
      const size = reader.varint();
      const end = reader.position + size;
      reader.byte();
      reader.varlong();
      const offset = header.baseOffset + reader.varint();
      if (offset > last) break;
      if (end < reader.position || end > section.length) return batch;
      reader.position = end;
      to = end;
      if (offset < first) from = end;
      else count++;
    }
  } catch (error) {
    if (error instanceof RangeError) return batch;
    throw error;
  }
  const bytes = Uint8Array.from(batch.bytes.subarray(0, BATCH_HEADER_BYTES));
  new DataView(bytes.buffer).setInt32(RECORDS_COUNT_AT, count);
  return withRecordsSection({ header, bytes }, "none", section.subarray(from, to), crc32c);
}
