/**
 * Finds offsets by timestamp. The segment summaries select a segment, and its time index narrows the
 * range. A scan of the batch headers follows, and one batch is decoded to find the exact record.
 */

import type { Offset } from "../../../../core/model/ids.ts";
import { type Batch, isLogAppendTime, lastOffset } from "../../../../core/record/batch.ts";
import type { KeyValueStore } from "../../../../ports/key-value-store.ts";
import type { ReadLimits, TimestampedOffset } from "../../log-api.ts";
import { type WalkPorts, walkRecords } from "../../open-batch.ts";
import { type Segment, TIME_INDEX_INTERVAL_BYTES } from "../../segments/segment.ts";
import { entriesFrom, lastEntry, type TimeIndexes } from "./time-index.ts";

/** A scan usually ends within one interval of the time index. Each further read is twice as long. */
const SCAN_READ_BYTES = { first: 2 * TIME_INDEX_INTERVAL_BYTES, most: 1024 * 1024 } as const;

export interface TimeLookupSource {
  readonly ports: WalkPorts;
  readonly indexes: TimeIndexes;
  readonly segments: () => readonly Segment[];
  readonly logStartOffset: () => Offset;
  readonly read: (from: Offset, limits: ReadLimits) => readonly Batch[] | Promise<readonly Batch[]>;
  /** As `StoredReads.search`. */
  readonly search: <Result>(
    segment: Segment,
    work: (store: KeyValueStore) => Promise<Result>,
  ) => Promise<Result>;
}

export class TimeLookup {
  readonly #source: TimeLookupSource;

  constructor(source: TimeLookupSource) {
    this.#source = source;
  }

  /**
   * See `PartitionLog.offsetForTimestamp`. Rejects with LIMIT_EXCEEDED for a decompression bomb.
   */
  async first(timestamp: number, upTo: Offset): Promise<TimestampedOffset | undefined> {
    for (const segment of [...this.#source.segments()]) {
      segment.assertPresent();
      if (segment.isEmpty || segment.maxTimestamp < timestamp) continue;
      if (segment.baseOffset >= upTo) break;
      const from = Math.max(await this.#narrow(segment, timestamp), this.#source.logStartOffset());
      const end = Math.min(segment.endOffset, upTo);
      const found = await this.#scan(from, end, async (batch) => {
        if (batch.header.maxTimestamp < timestamp) return undefined;
        return await this.#firstIn(batch, timestamp);
      });
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** As `PartitionLog.offsetOfMaxTimestamp`. */
  async max(upTo: Offset): Promise<TimestampedOffset | undefined> {
    const start = this.#source.logStartOffset();
    let maxTimestamp = -1;
    // Newest first, so that the segment in which the log starts rarely has to be scanned.
    for (const segment of [...this.#source.segments()].reverse()) {
      segment.assertPresent();
      if (segment.isEmpty || segment.baseOffset >= upTo) continue;
      if (segment.maxTimestamp <= maxTimestamp) continue;
      const whole = segment.baseOffset >= start && segment.endOffset <= upTo;
      const own = whole
        ? segment.maxTimestamp
        : await this.#maxWithin(segment, Math.max(start, segment.baseOffset), upTo);
      maxTimestamp = Math.max(maxTimestamp, own);
    }
    if (maxTimestamp < 0) return undefined;
    return (await this.first(maxTimestamp, upTo)) ?? this.#maxOfRecords(upTo);
  }

  /**
   * Scans the records, because the batch with the largest timestamp may no longer hold that record.
   */
  async #maxOfRecords(upTo: Offset): Promise<TimestampedOffset | undefined> {
    let best: TimestampedOffset | undefined;
    await this.#scan(this.#source.logStartOffset(), upTo, async (batch) => {
      if (batch.header.maxTimestamp <= (best?.timestamp ?? -1)) return undefined;
      best = (await this.#maxIn(batch, best?.timestamp ?? -1)) ?? best;
      return undefined;
    });
    return best;
  }

  /** The largest timestamp of the segment's records from `from` on, below `upTo`. */
  async #maxWithin(segment: Segment, from: Offset, upTo: Offset): Promise<number> {
    let maxTimestamp = -1;
    let begin = from;
    if (from === segment.baseOffset && segment.onDisk) {
      const entry = await this.#source.search(segment, (store) => lastEntry(store, upTo));
      if (entry !== undefined) {
        maxTimestamp = entry.maxTimestamp;
        begin = entry.offset + 1;
      }
    }
    await this.#scan(begin, Math.min(segment.endOffset, upTo), async (batch) => {
      const { header } = batch;
      if (header.recordsCount === 0 || header.maxTimestamp <= maxTimestamp) return undefined;
      if (batch.header.baseOffset >= from) maxTimestamp = batch.header.maxTimestamp;
      else {
        // The log starts inside this batch: the record with its largest timestamp may lie below.
        maxTimestamp = (await this.#maxIn(batch, maxTimestamp))?.timestamp ?? maxTimestamp;
      }
      return undefined;
    });
    return maxTimestamp;
  }

  /** An offset below which the segment has no batch with this timestamp or a later one. */
  async #narrow(segment: Segment, timestamp: number): Promise<Offset> {
    if (!segment.onDisk) return segment.baseOffset;
    const { indexes, search } = this.#source;
    return await indexes.offsetBefore(segment, timestamp, (from) =>
      search(segment, (store) => entriesFrom(store, from)),
    );
  }

  async #scan(
    from: Offset,
    upTo: Offset,
    visit: (batch: Batch) => Promise<TimestampedOffset | undefined>,
  ): Promise<TimestampedOffset | undefined> {
    let maxBytes = SCAN_READ_BYTES.first;
    for (let at = from; at < upTo;) {
      const batches = await this.#source.read(at, { maxBytes, upTo });
      maxBytes = Math.min(2 * maxBytes, SCAN_READ_BYTES.most);
      const last = batches.at(-1);
      if (last === undefined) return undefined;
      for (const batch of batches) {
        const found = await visit(batch);
        if (found !== undefined) return found;
      }
      at = lastOffset(last.header) + 1;
    }
    return undefined;
  }

  async #firstIn(batch: Batch, least: number): Promise<TimestampedOffset | undefined> {
    let found: TimestampedOffset | undefined;
    await this.#walk(batch, (offset, timestamp) => {
      if (timestamp >= least) found = { offset, timestamp, leaderEpoch: batch.header.leaderEpoch };
      return found !== undefined;
    });
    return found;
  }

  /** The first record with the batch's largest timestamp, if that is greater than `above`. */
  async #maxIn(batch: Batch, above: number): Promise<TimestampedOffset | undefined> {
    const best = { offset: -1, timestamp: above, leaderEpoch: batch.header.leaderEpoch };
    await this.#walk(batch, (offset, timestamp) => {
      if (timestamp <= best.timestamp) return false;
      best.offset = offset;
      best.timestamp = timestamp;
      return false;
    });
    return best.offset < 0 ? undefined : best;
  }

  /** Visits the batch's records at or above the log start, until `visit` returns true. */
  #walk(batch: Batch, visit: (offset: Offset, timestamp: number) => boolean): Promise<void> {
    const { header } = batch;
    const { logStartOffset, ports } = this.#source;
    const appendTime = isLogAppendTime(header) ? header.maxTimestamp : undefined;
    return walkRecords(
      ports,
      batch,
      ({ offset, timestampDelta }) =>
        offset >= logStartOffset() &&
        visit(offset, appendTime ?? header.baseTimestamp + timestampDelta),
    );
  }
}
