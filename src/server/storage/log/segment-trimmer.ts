/**
 * Frees the start of a log's first segment. Retention deletes whole segments, which frees nothing
 * while most of a log is in one. The trimmer finds how much of that segment is no longer needed, and
 * replaces the segment with a copy of the rest.
 */
import type { Offset } from "../../../core/model/ids.ts";
import { type BatchHeader, lastOffset } from "../../../core/record/batch.ts";
import { CleanedWriter } from "../segments/cleaned-writer.ts";
import { Segment } from "../segments/segment.ts";
import { cleanedPath } from "../segments/swap.ts";
import { emptySegmentSummary } from "./checkpoint.ts";
import type { LogCompaction } from "./log-compaction.ts";
import type { LogParts } from "./write/log-writer.ts";

const CHUNK_BYTES = 1024 * 1024;
/** The space that a new database needs besides its batches. */
const OVERHEAD_BYTES = 256 * 1024;

/** The leading batches of a segment, up to `end`. */
export interface Prefix {
  readonly end: Offset;
  readonly sizeBytes: number;
}

/** Whether a batch belongs to the prefix. `prefixBytes` includes the batch. */
export type PrefixRule = (header: BatchHeader, prefixBytes: number) => boolean;

/** Finds a prefix that only ever grows, and reads each batch once to do so. */
export class PrefixScan {
  readonly segment: Segment;
  readonly #parts: LogParts;
  #prefix: Prefix;
  /** The batch after the prefix, so that a check that finds nothing new reads nothing. */
  #next: BatchHeader | undefined;

  constructor(parts: LogParts, segment: Segment) {
    this.#parts = parts;
    this.segment = segment;
    this.#prefix = { end: segment.baseOffset, sizeBytes: 0 };
  }

  /** Extends the prefix by the batches that pass `rule`. They must be stored up to `upTo`. */
  async extend(upTo: Offset, rule: PrefixRule): Promise<Prefix> {
    const takes = (header: BatchHeader): boolean =>
      lastOffset(header) < upTo && rule(header, this.#prefix.sizeBytes + header.sizeBytes);
    while (this.#prefix.end < Math.min(upTo, this.segment.endOffset)) {
      if (this.#next !== undefined && !takes(this.#next)) break;
      const maxBytes = this.#prefix.sizeBytes === 0 ? 1 : CHUNK_BYTES;
      const batches = await this.#parts.reads.inspect(this.segment, this.#prefix.end, maxBytes);
      this.#next = undefined;
      for (const { header } of batches) {
        if (!takes(header)) {
          this.#next = header;
          return this.#prefix;
        }
        const sizeBytes = this.#prefix.sizeBytes + header.sizeBytes;
        this.#prefix = { end: lastOffset(header) + 1, sizeBytes };
      }
    }
    return this.#prefix;
  }
}

/**
 * Replaces a sealed segment with a copy that lacks `deleted`, which must lie below the log start. It
 * uses the log cleaner's swap, so a crash leaves one of the two. Does nothing if the copy does not
 * fit on the disk.
 */
export async function trimSegment(
  { context, reads }: LogParts,
  compaction: LogCompaction,
  { segment, deleted }: { readonly segment: Segment; readonly deleted: Prefix },
): Promise<void> {
  const { directory, pool, ports, reserve } = context;
  const keptBytes = segment.sizeBytes - deleted.sizeBytes;
  const neededBytes = keptBytes + OVERHEAD_BYTES;
  const fits =
    neededBytes <= directory.draftBytes ||
    (directory.full && (await reserve.makeRoom(neededBytes)));
  if (!fits) return;
  await compaction.clean(async (log, signal) => {
    const copy = new Segment(context.path, emptySegmentSummary(deleted.end), false);
    copy.createdMs = segment.createdMs;
    const path = cleanedPath(copy.path);
    await ports.files.remove(path);
    const writer = new CleanedWriter(context, copy, path);
    // Once the swap may have been committed, the copy may be part of the log and must be kept.
    let isDraft = true;
    try {
      while (copy.endOffset < segment.endOffset) {
        for (const batch of await reads.inspect(segment, copy.endOffset, CHUNK_BYTES)) {
          writer.add(batch);
        }
        if (signal.aborted) return;
        await writer.write();
      }
      await writer.sync();
      await pool.close(path);
      copy.lastAppendMs = segment.lastAppendMs;
      isDraft = false;
      isDraft = !(await log.swapIn([segment], copy, signal));
    } finally {
      await pool.close(path);
      if (isDraft) await ports.files.remove(path);
    }
  });
}
