/**
 * Reads a log's batches from disk. Retention, truncation or the log cleaner may remove a segment
 * during a read. The result is then stale, and an error does not mean that the disk failed. A read
 * by offset is retried, and a read of that specific segment rejects with SegmentGone.
 */

import { assert } from "../../../../core/base/assert.ts";
import { equalBytes } from "../../../../core/base/bytes.ts";
import type { FileRange } from "../../../../core/base/file-range.ts";
import { OttlaError, toOttlaError } from "../../../../core/model/errors.ts";
import type { Offset } from "../../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../../core/record/batch.ts";
import { splitRuns } from "../../../../core/record/runs.ts";
import type { KeyValueStore, StoreIndex } from "../../../../ports/key-value-store.ts";
import type { ReadLimits } from "../../log-api.ts";
import { readSegment, type SegmentLimits } from "../../segments/batch-reader.ts";
import { parseStoredBatches } from "../../segments/entries.ts";
import { batchKey, isBatchKey } from "../../segments/keys.ts";
import { type Segment, SegmentGone } from "../../segments/segment.ts";
import type { StoreUse } from "../../segments/store-pool.ts";
import type { LogContext } from "../log-context.ts";
import type { LogHealth } from "../log-health.ts";
import type { LogState } from "../log-state.ts";
import type { CheckedBatches } from "./checked-batches.ts";
import { endOf, type ReadAhead } from "./read-ahead.ts";
import type { SegmentIndexes } from "./segment-indexes.ts";

const CHUNK_ENTRIES_COUNT = 4_096;
/** Smaller batches are always inside the database. */
const INDEXED_BATCH_BYTES = 4 * 1024;

/** See `readSegment`. */
interface Read {
  readonly segment: Segment;
  readonly from: Offset;
  readonly limits: SegmentLimits;
  readonly known: readonly Batch[];
}

export interface StoredReadsSource {
  readonly context: LogContext;
  readonly state: LogState;
  readonly health: LogHealth;
  readonly readAhead: ReadAhead;
  readonly indexes: SegmentIndexes;
  readonly checked: CheckedBatches;
  /** Resolves when the running truncation ends, even if it fails. Undefined if none is running. */
  readonly truncationEnded: () => Promise<void> | undefined;
}

export class StoredReads {
  readonly #source: StoredReadsSource;

  constructor(source: StoredReadsSource) {
    this.#source = source;
  }

  /** Like `PartitionLog.read`, for an offset that is on disk. May also reject with SegmentGone. */
  read(from: Offset, limits: ReadLimits): Promise<readonly Batch[]> {
    const segment = this.#source.state.layout.segments.findLast(
      ({ baseOffset }) => baseOffset <= from,
    );
    assert(segment !== undefined, `a segment holds offset ${from}`);
    return this.#readFrom(segment, from, limits);
  }

  /** See `PartitionLog.locate`. */
  locate(from: Offset, limits: ReadLimits): readonly FileRange[] | undefined {
    const { checked, health, state, truncationEnded } = this.#source;
    const segment = state.layout.segments.findLast(({ baseOffset }) => baseOffset <= from);
    if (segment === undefined || truncationEnded() !== undefined) return undefined;
    const assertCurrent = (): void => {
      health.assertUsable();
      segment.assertPresent();
    };
    // The client's retry is then an ordinary read, which decides what is wrong.
    const onUnreadable = (): void => checked.drop(segment);
    return checked
      .find(segment, from, limits)
      ?.map(({ at, file, length }) => ({ file, at, length, assertCurrent, onUnreadable }));
  }

  async #readFrom(segment: Segment, offset: Offset, wanted: ReadLimits): Promise<readonly Batch[]> {
    const { checked, context, readAhead } = this.#source;
    const onChecked: SegmentLimits["onChecked"] = (batch, place) => {
      if (this.#epochError([batch]) === undefined) checked.add(segment, batch, place);
    };
    const noting = (limits: SegmentLimits): SegmentLimits =>
      wanted.takesRanges === true ? { onChecked, ...limits } : limits;
    const batches = await readAhead.read(segment, offset, wanted, {
      maxBatchBytes: this.#source.state.config.maxMessageBytes,
      read: async (from, limits, known) => {
        const read = { segment, from, limits: noting(limits), known };
        const indexed = await this.#readIndexed(read);
        return indexed ?? this.search(segment, (store) => this.#readStored(store, read));
      },
      readAhead: async (from, limits) => {
        if (from >= segment.endOffset) return [];
        const read = { segment, from, limits: noting(limits), known: [] };
        return (
          (await this.#readIndexed(read)) ??
          context.pool.use(segment.path, useOf(segment), (store) => this.#readStored(store, read))
        );
      },
    });
    segment.assertPresent();
    return this.#checkEpochs(batches);
  }

  /** Undefined without an index, and after any error. The database then decides what is wrong. */
  async #readIndexed({ segment, from, limits, known }: Read): Promise<Batch[] | undefined> {
    const { context, indexes } = this.#source;
    const next = endOf(known) ?? from;
    try {
      const index = indexes.find(segment, next) ?? (await this.#indexClosed(segment, next));
      if (index === undefined) return undefined;
      const { crc32c } = context.ports.codecs;
      return await context.pending.watch(readSegment(index, from, limits, crc32c, known));
    } catch {
      indexes.drop(segment);
      return undefined;
    }
  }

  async #indexClosed(segment: Segment, from: Offset): Promise<StoreIndex | undefined> {
    const { context, indexes } = this.#source;
    const index = await context.pool.closedIndex(segment.path, useOf(segment), batchKey(from));
    if (index !== undefined) indexes.add(segment, from, index);
    return index;
  }

  /** Reads through the database, and indexes the large batches that the reader will want next. */
  async #readStored(
    store: KeyValueStore,
    { segment, from, limits, known }: Read,
  ): Promise<Batch[]> {
    const { context, indexes } = this.#source;
    const batches = await readSegment(store, from, limits, context.ports.codecs.crc32c, known);
    const next = endOf(batches) ?? from;
    const isLarge = batches.some(({ bytes }) => bytes.length >= INDEXED_BATCH_BYTES);
    // An index costs as much as a read, so it must serve more than one.
    const hasBacklog = Math.min(segment.endOffset, limits.upTo) - next > next - from;
    if (!isLarge || !hasBacklog || indexes.find(segment, next) !== undefined) return batches;
    // These batches may never be needed, so an error must not affect the log.
    const index = await store.index?.(batchKey(next)).catch(() => undefined);
    if (index !== undefined) indexes.add(segment, next, index);
    return batches;
  }

  /** Runs `work` after any running truncation, and again if a segment leaves the log during it. */
  async retrying<Result>(work: () => Promise<Result>): Promise<Result> {
    for (;;) {
      await this.#source.truncationEnded();
      this.#source.health.assertUsable();
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof SegmentGone)) throw error;
      }
    }
  }

  /** Runs `work` on the segment's database. Storage errors take the log offline. */
  async search<Result>(
    segment: Segment,
    work: (store: KeyValueStore) => Promise<Result>,
  ): Promise<Result> {
    const { context, health } = this.#source;
    let result: Result;
    try {
      result = await context.pool.use(segment.path, useOf(segment), work);
    } catch (error) {
      segment.assertPresent();
      health.assertUsable();
      // LevelDB writes a little on opening. The data is intact and can be read once there is space.
      if (toOttlaError(error).code === "DISK_FULL") throw error;
      throw health.readFailed(error);
    }
    segment.assertPresent();
    return result;
  }

  /** Whether the last batch below `end` is on disk. Also true if its segment has left the log. */
  async reach(end: Offset): Promise<boolean> {
    const { context, state } = this.#source;
    const segment = state.layout.segments.findLast(({ baseOffset }) => baseOffset < end);
    if (segment === undefined) return true;
    const key = batchKey(end - 1);
    try {
      const index = await context.pool.closedIndex(segment.path, useOf(segment), key);
      const [first] = (await index?.iterate({ gte: key }).next(1, 1)) ?? [];
      if (first !== undefined && equalBytes(first.key, key)) return true;
      const last = await context.pool.use(segment.path, useOf(segment), (store) => store.get(key));
      return last !== undefined || segment.isGone;
    } catch (error) {
      if (segment.isGone) return true;
      throw error;
    }
  }

  /** The segment's next batches, from the one that holds `from` on; see `CompactableLog`. */
  async batches(segment: Segment, from: Offset, maxBytes: number): Promise<readonly Batch[]> {
    const { crc32c } = this.#source.context.ports.codecs;
    const read = this.search(segment, async (store) => {
      const iterator = store.iterate({ gte: batchKey(from) });
      try {
        for (;;) {
          const entries = await iterator.next(CHUNK_ENTRIES_COUNT, maxBytes);
          const batches = entries
            .filter(({ key }) => isBatchKey(key))
            .flatMap((entry) => parseStoredBatches(entry, from, crc32c));
          if (batches.length > 0 || entries.length === 0) return batches;
        }
      } finally {
        await iterator.close();
      }
    });
    return this.#checkEpochs(await read);
  }

  /**
   * Reads about `maxBytes` of a segment for background work. It checks the batches as `read` does,
   * but fills no cache, and an error leaves the log online. May reject with SegmentGone.
   */
  async inspect(segment: Segment, from: Offset, maxBytes: number): Promise<readonly Batch[]> {
    const { pool, ports } = this.#source.context;
    const limits = { maxBytes, upTo: segment.endOffset };
    try {
      const batches = await pool.use(segment.path, useOf(segment), (store) =>
        readSegment(store, from, limits, ports.codecs.crc32c),
      );
      const error = this.#epochError(batches);
      if (error !== undefined) throw error;
      return splitRuns(batches);
    } finally {
      segment.assertPresent();
    }
  }

  #checkEpochs(batches: readonly Batch[]): readonly Batch[] {
    const error = this.#epochError(batches);
    if (error !== undefined) throw this.#source.health.readFailed(error);
    return batches;
  }

  /**
   * Checks each batch's leader epoch against the log's epoch history, because the CRC does not
   * cover it. A wrong epoch would make a follower's log diverge, and would stop its replication for
   * good at the next batch with a lower epoch.
   */
  #epochError(batches: readonly Batch[]): OttlaError | undefined {
    const { epochs, logStartOffset } = this.#source.state;
    for (const { header } of batches) {
      const last = lastOffset(header);
      const epoch = last < logStartOffset ? -1 : epochs.epochAt(last);
      if (epoch < 0 || header.leaderEpoch === epoch) continue;
      const message = `stored batch up to offset ${last} has leader epoch ${header.leaderEpoch}, expected ${epoch}`;
      return new OttlaError("CORRUPT_MESSAGE", message);
    }
    return undefined;
  }
}

function useOf(segment: Segment): StoreUse {
  return { active: !segment.sealed, create: false, isGone: () => segment.isGone };
}
