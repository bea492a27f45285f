/** Compares batches that may be of different histories. */

import type { Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { differingField } from "../../../core/record/compare-records.ts";
import { decodeRecords, type StoredRecord } from "../../../core/record/records.ts";
import { isSameBatch } from "../../../core/tier/rejoin-rules.ts";
import { type Codecs, openBatch } from "../../../ports/codecs.ts";

/** A batch that lost records has a new checksum, so the records that both still have decide. */
export async function hasSameRecords(a: Batch, b: Batch, codecs: Codecs): Promise<boolean> {
  if (!isSameBatch(a.header, b.header)) return false;
  if (a.header.crc === b.header.crc) return true;
  const [ours, theirs] = [await recordsOf(a, codecs), await recordsOf(b, codecs)];
  return [...ours].every(([offset, one]) => !differingField(one, theirs.get(offset) ?? one));
}

/** False if compaction has left the batches no record to compare. */
export async function sharesOffsets(a: Batch, b: Batch, codecs: Codecs): Promise<boolean> {
  const [ours, theirs] = [await recordsOf(a, codecs), await recordsOf(b, codecs)];
  return [...ours.keys()].some((offset) => theirs.has(offset));
}

/** A log's first batch can have deleted records, below `logStart`. */
export type LogBatch = Batch & { readonly logStart?: Offset };

/** Headers prove nothing: two histories can share them. */
export async function recordsOnlyIn(
  batch: Batch,
  others: readonly LogBatch[],
  codecs: Codecs,
): Promise<StoredRecord[]> {
  const records = await recordsOf(batch, codecs);
  for (const other of others) {
    for (const [offset, theirs] of await recordsOf(other, codecs)) {
      const ours = offset < (other.logStart ?? 0) ? undefined : records.get(offset);
      if (ours !== undefined && !differingField(ours, theirs)) records.delete(offset);
    }
  }
  return [...records.values()];
}

async function recordsOf(batch: Batch, codecs: Codecs): Promise<Map<Offset, StoredRecord>> {
  const records = decodeRecords(batch.header, await openBatch(batch, codecs));
  return new Map(records.map((record) => [record.offset, record]));
}
