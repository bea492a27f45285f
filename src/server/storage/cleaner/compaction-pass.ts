/**
 * One cleaning of one log (Kafka: LogCleaner). It reads the dirty part and notes the last offset of
 * each key, as far as memory allows. It then copies the surviving records below that point into new
 * segments, group by group, and swaps each one in. A crash between two groups loses only work,
 * because every removed record still has its successor in the log.
 *
 * A transaction's first cleaning removes its records if it was aborted, and otherwise makes them
 * plain records. Its marker then decides nothing here, and goes later (`marker-compaction.ts`).
 */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { heldTombstones, type JobHold } from "../../../core/queue/holds.ts";
import {
  asNonTransactional,
  BATCH_HEADER_BYTES,
  type Batch,
  type BatchHeader,
  compressionOf,
  deleteHorizonOf,
  hasDeleteHorizon,
  isControl,
  isTransactional,
  lastOffset,
} from "../../../core/record/batch.ts";
import type { CleanedBatch, CleaningRules, OpenBatch } from "../../../core/record/batch-cleaner.ts";
import { batchOf, newHorizonMs } from "../../../core/record/batch-compaction.ts";
import { DenseBatches } from "../../../core/record/dense-batches.ts";
import { isMarkerExpired, withMarkerHorizon } from "../../../core/record/marker-compaction.ts";
import { ProducerStates } from "../../../core/replica/producer-states.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { BackgroundCleaner } from "../../../ports/batch-cleaners.ts";
import { openBatch } from "../../../ports/codecs.ts";
import type { CleanedState } from "../directory/replica-states.ts";
import { emptySegmentSummary } from "../log/checkpoint.ts";
import type { LogContext } from "../log/log-context.ts";
import { CleanedWriter } from "../segments/cleaned-writer.ts";
import { Segment } from "../segments/segment.ts";
import { cleanedPath } from "../segments/swap.ts";
import type { Cleanable } from "./cleanable.ts";
import { ExpiringBytes, isExpired } from "./expiring-bytes.ts";
import { inlineCleaner } from "./inline-cleaner.ts";
import type { CleanerPace } from "./pace.ts";

/** The operations that a log offers to the cleaner. */
export interface CompactableLog {
  readonly context: LogContext;
  readonly config: TopicConfig;
  readonly producers: ProducerStates;
  /** Every replica of the partition had cleaned up to this offset when the cleaning began. */
  readonly allCleanedOffset: Offset;
  readonly hold: JobHold;
  aborted(): AbortedIndex;
  logStartOffset(): Offset;
  /** The next stored batches of a segment, verified, about `maxBytes` of them; empty at its end. */
  storedBatches(segment: Segment, from: Offset, maxBytes: number): Promise<readonly Batch[]>;
  /** As `SegmentLayout.swap`. */
  swapIn(replaced: readonly Segment[], cleaned: Segment, signal: AbortSignal): Promise<boolean>;
  cleanedState(): Promise<CleanedState | undefined>;
  saveCleaned(cleaned: CleanedState, expiring: ExpiringBytes): Promise<void>;
}

export interface CleaningOptions {
  readonly pace: CleanerPace;
  /** Aborted when the cleaning must stop, and also after it has ended. */
  readonly signal: AbortSignal;
  /** 16 random bytes. */
  readonly hashKey: Uint8Array;
  readonly bufferBytes: number;
  readonly loadFactor: number;
}

export interface CleaningReport {
  /** False if a change to the log interrupted the cleaning. Segments that were swapped in stay. */
  readonly completed: boolean;
  readonly from: Offset;
  readonly to: Offset;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly recordsWithoutKeyCount: number;
  readonly bufferUtilization: number;
}

export class NoSpaceToClean extends OttlaError {
  /** A lower bound on the space that the cleaned segment needs. */
  readonly draftBytes: number;

  constructor(replica: string, draftBytes: number) {
    super("DISK_FULL", `${replica}: not enough disk space to compact the log`);
    this.draftBytes = draftBytes;
  }
}

/** Each read opens an iterator. Reads of a quarter of this size cost 50% more event loop time. */
const READ_BYTES = 1024 * 1024;
/** The amount that is processed in one call, about one millisecond of CPU time. */
const OPEN_BYTES = 256 * 1024;
/** Markers and tiny batches cost time without adding to that amount. */
const OPEN_BATCHES_COUNT = 512;
/** State topics are cleaned often. Up to this size, starting a thread costs more than its work. */
const INLINE_BYTES = 8 * 1024 * 1024;
const WRITE_BYTES = 1024 * 1024;
/** The most segments that one swap replaces. They cannot be read while their directories move. */
const SEGMENTS_AT_ONCE_COUNT = 32;

/** A stored batch. `section` is its uncompressed records, or undefined if they are not needed. */
interface ReadBatch {
  readonly batch: Batch;
  readonly section: Uint8Array | undefined;
  /** An aborted batch is never opened, so its keys supersede nothing. */
  readonly isAborted: boolean;
}

export class CompactionPass {
  readonly #log: CompactableLog;
  readonly #cleanable: Cleanable;
  readonly #options: CleaningOptions;
  readonly #cleaner: BackgroundCleaner;
  /** The producer states as of the end of the map. */
  readonly #producers = new ProducerStates();
  readonly #expiring = new ExpiringBytes();
  #mappedEnd: Offset;
  #bytesRead = 0;
  #bytesWritten = 0;
  #recordsWithoutKeyCount = 0;
  #bufferUtilization = 0;

  constructor(log: CompactableLog, cleanable: Cleanable, options: CleaningOptions) {
    const { firstDirtyOffset, dirty } = cleanable;
    this.#log = log;
    this.#cleanable = cleanable;
    this.#options = options;
    this.#mappedEnd = firstDirtyOffset;
    const end = dirty.at(-1)?.endOffset ?? firstDirtyOffset;
    const { bufferBytes: bytes, hashKey, loadFactor, signal } = options;
    const entriesCountMax = end - firstDirtyOffset;
    const map = { bytes, loadFactor, entriesCountMax, hashKey };
    const { cleaners, timers } = log.context.ports;
    this.#cleaner =
      log.config.isStateTopic && cleanable.bytes <= INLINE_BYTES
        ? inlineCleaner(map, timers)
        : cleaners.open(map, signal, () => options.pace.isBehind);
  }

  /**
   * Rejects with CORRUPT_MESSAGE or LIMIT_EXCEEDED if a batch cannot be decompressed,
   * INVALID_CONFIG if a batch's keys do not fit in memory, CLOSED if it was aborted, or a storage
   * error.
   */
  async run(): Promise<CleaningReport> {
    const { firstDirtyOffset, segments, dirty } = this.#cleanable;
    const { clock } = this.#log.context.ports;
    const { deleteRetentionMs } = this.#log.config;
    await this.#map();
    let completed = (dirty.length === 0 || this.#mappedEnd > firstDirtyOffset) && !this.#isOver;
    const rules: CleaningRules = {
      mappedEnd: this.#mappedEnd,
      nowMs: clock.wallMs(),
      deleteRetentionMs,
      tombstonesKeptFrom: this.#log.allCleanedOffset,
      unread: heldTombstones(this.#log.hold, this.#mappedEnd),
    };
    const affected = segments.filter(({ baseOffset }) => baseOffset < this.#mappedEnd);
    for (let at = 0; completed && at < affected.length;) {
      const next = affected.slice(at, at + SEGMENTS_AT_ONCE_COUNT);
      const taken = (await this.#keepsAll(next[0] as Segment, rules))
        ? 1
        : await this.#rewrite(next, rules);
      completed = taken > 0;
      at += taken;
    }
    if (completed) {
      const producers = this.#producers.entries();
      await this.#log.saveCleaned({ offset: this.#mappedEnd, producers }, this.#expiring);
    }
    return {
      completed,
      from: firstDirtyOffset,
      to: this.#mappedEnd,
      bytesRead: this.#bytesRead,
      bytesWritten: this.#bytesWritten,
      recordsWithoutKeyCount: this.#recordsWithoutKeyCount,
      bufferUtilization: this.#bufferUtilization,
    };
  }

  get #isOver(): boolean {
    return this.#options.signal.aborted;
  }

  async #map(): Promise<void> {
    const { firstDirtyOffset, dirty } = this.#cleanable;
    const before = await this.#log.cleanedState();
    if (before !== undefined && before.offset <= firstDirtyOffset) {
      this.#producers.restore(before.producers.filter((state) => this.#isRemembered(state)));
    } else {
      await this.#foldClean();
    }
    for (const segment of dirty) {
      const from = Math.max(segment.baseOffset, firstDirtyOffset);
      for await (const batches of this.#batches(segment, from, Number.POSITIVE_INFINITY)) {
        if (!(await this.#mapBatches(batches))) return;
      }
    }
  }

  /**
   * Rebuilds the producer states from the clean part. This is needed if the stored states are
   * damaged, or if the log was never cleaned and starts within a segment. Otherwise the batches of
   * producers that have not written since would appear unreferenced.
   */
  async #foldClean(): Promise<void> {
    const { firstDirtyOffset, segments } = this.#cleanable;
    for (const segment of segments) {
      if (segment.baseOffset >= firstDirtyOffset) return;
      for await (const batches of this.#batches(segment, segment.baseOffset, 0)) {
        for (const { batch } of batches) {
          if (lastOffset(batch.header) >= firstDirtyOffset) return;
          if (this.#isRemembered(batch.header)) this.#producers.apply(batch);
        }
      }
    }
  }

  /** Returns false if the map is full. The first batch that did not fit then counts as unmapped. */
  async #mapBatches(batches: readonly ReadBatch[]): Promise<boolean> {
    const { firstDirtyOffset } = this.#cleanable;
    const open = openOf(batches);
    const { count, keysCount, utilization } = await this.#cleaner.map(open, firstDirtyOffset);
    this.#bufferUtilization = utilization;
    const full = open[count]?.header;
    for (const { batch } of batches) {
      const { header } = batch;
      if (header === full) {
        if (this.#mappedEnd > firstDirtyOffset) return false;
        throw new OttlaError(
          "INVALID_CONFIG",
          `the batch at ${header.baseOffset} has more keys than log.cleaner.dedupe.buffer.size can hold: ${keysCount}`,
          { field: "log.cleaner.dedupe.buffer.size" },
        );
      }
      if (this.#isRemembered(header)) this.#producers.apply(batch);
      this.#mappedEnd = lastOffset(header) + 1;
    }
    return true;
  }

  /**
   * Whether a large segment stays as it is and need not be rewritten, so that keys that are never
   * updated cost only a read. Small segments are always rewritten, so that they merge.
   */
  async #keepsAll(segment: Segment, rules: CleaningRules): Promise<boolean> {
    if (segment.sizeBytes * 2 < this.#log.config.segmentBytes) return false;
    for await (const read of this.#batches(segment, segment.baseOffset, rules.mappedEnd)) {
      if (read.some(({ batch }) => this.#hasTransactionWork(batch.header, rules))) return false;
      const { batches } = await this.#cleaner.clean(openOf(read), rules);
      if (batches.some((cleaned) => cleaned !== "unchanged")) return false;
      for (const { batch } of read) this.#noteKept(batch.header, batch.header, rules);
    }
    return !this.#isOver;
  }

  /** A batch that has outlived its horizon stays for another reason, and is not counted again. */
  #noteKept(before: BatchHeader, kept: BatchHeader, { nowMs }: CleaningRules): void {
    const horizonMs = deleteHorizonOf(kept);
    if (horizonMs === undefined) return;
    // An empty batch usually stands between two markers, and goes with them.
    const bytes = kept.sizeBytes + (isControl(kept) ? BATCH_HEADER_BYTES : 0);
    const range = { endOffset: lastOffset(kept) + 1, horizonMs, bytes };
    if (hasDeleteHorizon(before) && isExpired(range, nowMs, this.#log.allCleanedOffset)) return;
    this.#expiring.add(range);
  }

  #hasTransactionWork(header: BatchHeader, rules: CleaningRules): boolean {
    if (!isTransactional(header) || header.baseOffset >= rules.mappedEnd) return false;
    return !isControl(header) || !hasDeleteHorizon(header) || this.#removesMarker(header, rules);
  }

  /**
   * Merges the surviving records of the leading segments into one segment and swaps it in. A
   * segment joins the group only if it would fit even with all its records. Returns the number of
   * segments replaced, or 0 if the cleaning was interrupted.
   */
  async #rewrite(segments: readonly Segment[], rules: CleaningRules): Promise<number> {
    const first = segments[0] as Segment;
    const group: Segment[] = [];
    const { segmentBytes } = this.#log.config;
    const { context } = this.#log;
    const cleaned = new Segment(context.path, emptySegmentSummary(first.baseOffset), false);
    cleaned.createdMs = first.createdMs;
    const path = cleanedPath(cleaned.path);
    await context.ports.files.remove(path);
    const writer = new CleanedWriter(context, cleaned, path);
    // Once a swap may have been committed, the new segment may be part of the log and must be kept.
    let isDraft = true;
    try {
      const dense = new DenseBatches({
        crc32c: context.ports.codecs.crc32c,
        isReferenced: (header) => this.#isReferenced(header),
      });
      for (const segment of segments) {
        if (group.length > 0 && cleaned.sizeBytes + segment.sizeBytes > segmentBytes) break;
        group.push(segment);
        for await (const batches of this.#batches(segment, segment.baseOffset, rules.mappedEnd)) {
          for (const [index, left] of (await this.#clean(batches, rules)).entries()) {
            const { header } = (batches[index] as ReadBatch).batch;
            if (left !== undefined) this.#noteKept(header, left.header, rules);
            const done = left === undefined ? dense.remove(header) : dense.keep(left);
            if (done !== undefined) writer.add(done);
          }
          if (writer.pendingBytes >= WRITE_BYTES) await this.#write(writer);
        }
      }
      const last = dense.finish();
      if (last !== undefined) writer.add(last);
      await this.#write(writer);
      if (this.#isOver) return 0;
      await writer.sync();
      await context.pool.close(path);
      // For records without timestamps, the newest segment determines retention.
      cleaned.createdMs = (group.at(-1) as Segment).createdMs;
      cleaned.lastAppendMs = (group.at(-1) as Segment).lastAppendMs;
      isDraft = false;
      const swapped = await this.#log.swapIn(group, cleaned, this.#options.signal);
      isDraft = !swapped;
      return swapped ? group.length : 0;
    } finally {
      await context.pool.close(path);
      if (isDraft) await context.ports.files.remove(path);
    }
  }

  /** Returns the remainder of each batch: the same batch, a smaller one, or nothing. */
  async #clean(
    batches: readonly ReadBatch[],
    rules: CleaningRules,
  ): Promise<readonly (Batch | undefined)[]> {
    const open = openOf(batches);
    const { batches: cleaned, recordsWithoutKeyCount } = await this.#cleaner.clean(open, rules);
    this.#recordsWithoutKeyCount += recordsWithoutKeyCount;
    const left: (Batch | undefined)[] = [];
    let next = 0;
    for (const read of batches) {
      if (read.section === undefined) left.push(this.#leftOfUnopened(read, rules));
      else left.push(this.#asPlain(await this.#leftOf(read.batch, cleaned[next++])));
    }
    return left;
  }

  #leftOfUnopened({ batch, isAborted }: ReadBatch, rules: CleaningRules): Batch | undefined {
    const { header } = batch;
    if (header.baseOffset >= rules.mappedEnd) return batch;
    // An empty batch may be merged into the previous one.
    if (isAborted || header.recordsCount === 0) return undefined;
    if (this.#removesMarker(header, rules)) return undefined;
    if (hasDeleteHorizon(header)) return batch;
    return withMarkerHorizon(batch, newHorizonMs(rules), this.#log.context.ports.codecs.crc32c);
  }

  #removesMarker(header: BatchHeader, { nowMs }: CleaningRules): boolean {
    if (this.#isReferenced(header)) return false;
    return isMarkerExpired(header, nowMs, this.#log.allCleanedOffset);
  }

  /** Committed records must not depend on their marker, which will be removed. */
  #asPlain(batch: Batch | undefined): Batch | undefined {
    if (batch === undefined || !isTransactional(batch.header)) return batch;
    return asNonTransactional(batch, this.#log.context.ports.codecs.crc32c);
  }

  async #leftOf(batch: Batch, cleaned: CleanedBatch | undefined): Promise<Batch | undefined> {
    if (cleaned === "unchanged") return batch;
    if (cleaned === undefined || cleaned === "gone") return undefined;
    const { codecs } = this.#log.context.ports;
    const codec = compressionOf(batch.header) ?? "none";
    const records = cleaned.bytes.subarray(BATCH_HEADER_BYTES);
    const level = this.#log.config.compressionLevels[codec];
    const compressed = codec === "none" ? undefined : await codecs.compress(codec, records, level);
    return batchOf(cleaned, compressed, codecs.crc32c);
  }

  /** Following only the log's producers keeps the cleaner's states within the same limits. */
  #isRemembered({ producerId }: Pick<BatchHeader, "producerId">): boolean {
    return this.#log.producers.get(producerId) !== undefined;
  }

  /**
   * Whether an unexpired producer's state refers to the batch, as of the end of the map. Later
   * batches may still be truncated, which would make the older ones current again.
   */
  #isReferenced({ producerId, baseOffset }: BatchHeader): boolean {
    if (producerId < 0 || this.#log.producers.get(producerId) === undefined) return false;
    const { batches = [], lastMarker } = this.#producers.get(producerId) ?? {};
    if (lastMarker?.offset === baseOffset) return true;
    return batches.some((batch) => batch.baseOffset === baseOffset);
  }

  /**
   * Yields a segment's batches in chunks. Batches that start below `openEnd` come with their
   * records. Stops early if the cleaning is aborted.
   */
  async *#batches(
    segment: Segment,
    from: Offset,
    openEnd: Offset,
  ): AsyncGenerator<readonly ReadBatch[], void, undefined> {
    const { pace, signal } = this.#options;
    const { codecs } = this.#log.context.ports;
    for (let at = from; at < segment.endOffset;) {
      const stored = await this.#log.storedBatches(segment, at, READ_BYTES);
      const aborted = this.#abortedOf(stored);
      let read: ReadBatch[] = [];
      let openBytes = 0;
      for (const batch of stored) {
        const { header } = batch;
        const isAborted = aborted.has(header);
        const isOpened = hasRecords(header) && !isAborted && header.baseOffset < openEnd;
        const section = isOpened ? await openBatch(batch, codecs) : undefined;
        if (signal.aborted) return;
        read.push({ batch, section, isAborted });
        openBytes += section?.length ?? 0;
        at = lastOffset(header) + 1;
        this.#bytesRead += batch.bytes.length;
        const isFull = openBytes >= OPEN_BYTES || read.length >= OPEN_BATCHES_COUNT;
        if (!isFull && batch !== stored.at(-1)) continue;
        yield read;
        read = [];
        openBytes = 0;
      }
      await pace.moved(
        stored.reduce((sum, { bytes }) => sum + bytes.length, 0),
        signal,
      );
      if (signal.aborted) return;
      if (stored.length === 0) {
        throw new OttlaError("CORRUPT_MESSAGE", `offset ${at} is missing in its segment`);
      }
    }
  }

  /**
   * The index forgets transactions that ended below the log start. Their batches are deleted in any
   * case, so they count as aborted: an aborted record must never become a plain one.
   */
  #abortedOf(stored: readonly Batch[]): ReadonlySet<BatchHeader> {
    const headers = stored
      .map(({ header }) => header)
      .filter((header) => isTransactional(header) && !isControl(header));
    const logStartOffset = this.#log.logStartOffset();
    const deleted = headers.filter((header) => lastOffset(header) < logStartOffset);
    return new Set([...deleted, ...this.#log.aborted().match(headers).keys()]);
  }

  /** Throws NoSpaceToClean. */
  async #write(writer: CleanedWriter): Promise<void> {
    const { directory, key } = this.#log.context;
    const bytes = writer.pendingBytes;
    if (directory.draftBytes < bytes) throw new NoSpaceToClean(key, writer.draftBytes);
    await writer.write();
    this.#bytesWritten += bytes;
    await this.#options.pace.moved(bytes, this.#options.signal);
  }
}

function hasRecords(header: BatchHeader): boolean {
  return !isControl(header) && header.recordsCount > 0;
}

function openOf(batches: readonly ReadBatch[]): readonly OpenBatch[] {
  return batches.flatMap(({ batch: { header }, section }) =>
    section === undefined ? [] : [{ header, section }],
  );
}
