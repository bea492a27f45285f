import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { Crc32c } from "../../../ports/codecs.ts";
import type { StoreIndex } from "../../../ports/key-value-store.ts";
import type { ReadLimits } from "../log-api.ts";
import { batchKey, isBatchKey } from "./keys.ts";
import { parseStoredBatch } from "./segment.ts";

const READ_ENTRIES_COUNT = 2_048;
/**
 * The objects of a batch take about this much memory, and its bytes may be 70. So a read has at most
 * one batch for so many bytes of its limit, unless that would be very few.
 */
const BATCH_MEMORY_BYTES = 512;
const LEAST_BATCHES_COUNT = 64;

/**
 * Reads the batches that `PartitionLog.read` would return, up to the end of the segment. One more
 * may follow that exceeds the limits. `known` are the first batches, if they were read before.
 * Throws CORRUPT_MESSAGE for a batch that fails its CRC, and for a hole.
 */
export async function readSegment(
  store: Pick<StoreIndex, "iterate">,
  from: Offset,
  limits: ReadLimits,
  crc32c: Crc32c,
  known: readonly Batch[] = [],
): Promise<Batch[]> {
  const out = [...known];
  let bytes = known.reduce((sum, batch) => sum + batch.bytes.length, 0);
  const last = known.at(-1);
  let expected = last === undefined ? from : lastOffset(last.header) + 1;
  const mostCount = Math.max(LEAST_BATCHES_COUNT, limits.maxBytes / BATCH_MEMORY_BYTES);
  if (out.length >= mostCount) return out;
  const iterator = store.iterate({ gte: batchKey(expected) });
  try {
    while (expected < limits.upTo && (out.length === 0 || bytes < limits.maxBytes)) {
      const freeBytes = Math.max(1, limits.maxBytes - bytes);
      const mayStop = out.length > 0;
      const entries = await iterator.next(READ_ENTRIES_COUNT, freeBytes, { mayStop });
      if (entries.length === 0) break;
      for (const entry of entries) {
        if (!isBatchKey(entry.key)) continue;
        const batch = parseStoredBatch(entry, crc32c);
        const { baseOffset } = batch.header;
        const follows = out.length === 0 ? baseOffset <= from : baseOffset === expected;
        if (!follows) throw missing(expected);
        expected = lastOffset(batch.header) + 1;
        out.push(batch);
        bytes += batch.bytes.length;
        if (expected > limits.upTo || bytes > limits.maxBytes || out.length >= mostCount)
          return out;
      }
    }
  } finally {
    await iterator.close();
  }
  if (expected === from) throw missing(from);
  return out;
}

function missing(offset: Offset): OttlaError {
  return new OttlaError("CORRUPT_MESSAGE", `the batch that holds offset ${offset} is missing`);
}
