/** Compares two batches that may be of different histories. */

import type { Batch } from "../../../core/record/batch.ts";
import { decodeRecords } from "../../../core/record/records.ts";
import { isSameBatch } from "../../../core/tier/rejoin-rules.ts";
import { type Codecs, openBatch } from "../../../ports/codecs.ts";

/** A batch that lost records has a new checksum, so the keys and values that both still have decide. */
export async function hasSameRecords(a: Batch, b: Batch, codecs: Codecs): Promise<boolean> {
  if (!isSameBatch(a.header, b.header)) return false;
  if (a.header.crc === b.header.crc) return true;
  const checksumsOf = async (batch: Batch): Promise<Map<number, string>> =>
    new Map(
      decodeRecords(batch.header, await openBatch(batch, codecs)).map(({ key, offset, value }) => [
        offset,
        [key, value].map((bytes) => bytes && codecs.crc32c(bytes)).join(),
      ]),
    );
  const [ours, theirs] = [await checksumsOf(a), await checksumsOf(b)];
  return [...ours].every(([offset, sum]) => (theirs.get(offset) ?? sum) === sum);
}
