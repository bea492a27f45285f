/**
 * Finds the next record that a consumer would receive. A consumer that has processed everything stops
 * before the last transaction's marker, and would otherwise seem to lag for ever.
 */
import type { Offset } from "../../core/model/ids.ts";
import { type BatchHeader, isControl, lastOffset } from "../../core/record/batch.ts";
import type { ReadableReplica } from "./readable-replica.ts";

export interface NextRecord {
  readonly offset: Offset;
  /** The batch that holds the offset. Undefined at the high watermark. */
  readonly header: BatchHeader | undefined;
}

/** The search stops after this many reads, and returns the offset that it has reached. */
const MAX_READS = 16;
const READ_BYTES = 256 * 1024;

/**
 * Skips markers, aborted batches and empty batches, starting at `from`, which must be in the local log.
 * A record of an open transaction is not skipped. Throws as `PartitionLog.read`.
 */
export async function nextRecord(
  { log, highWatermark }: Pick<ReadableReplica, "log" | "highWatermark">,
  from: Offset,
): Promise<NextRecord> {
  let offset = from;
  for (let count = 1; offset < highWatermark; count++) {
    const index = log.aborted;
    // The first batch usually has the record.
    const limits = { maxBytes: count <= 2 ? 1 : READ_BYTES, upTo: highWatermark };
    const headers = (await log.read(offset, limits)).map(({ header }) => header);
    if (headers.length === 0) break;
    const aborted = index.match(headers);
    for (const header of headers) {
      const isSkipped = isControl(header) || header.recordsCount === 0 || aborted.has(header);
      if (!isSkipped || count === MAX_READS) return { offset, header };
      offset = lastOffset(header) + 1;
    }
  }
  return { offset, header: undefined };
}
