/**
 * Reads ahead of consumers and followers that work through a backlog. A read that begins where an
 * earlier one ended is sequential. The next batches are then loaded in a long chunk while the reader
 * handles the response.
 *
 * Nothing here needs invalidation. The batches of a `Segment` never change: truncation and the log
 * cleaner replace the object, and the caller checks that the segment is still present.
 */
import type { Offset } from "../../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../../core/record/batch.ts";
import { Semaphore } from "../../../concurrency/semaphore.ts";
import type { ReadLimits, Release } from "../../log-api.ts";
import { type SegmentLimits, takeWithin } from "../../segments/batch-reader.ts";
import type { Segment } from "../../segments/segment.ts";
import { BufferPool } from "./buffer-pool.ts";
import type { ReadPace } from "./read-pace.ts";
import { cost } from "./tail-cache.ts";

/** For all logs of a broker. A reader that finds it used up reads without read-ahead. */
const BUDGET_BYTES = 24 * 1024 * 1024;
/** A chunk holds this many reads, up to `CHUNK_BYTES_MAX`. */
const CHUNK_READS_COUNT = 3;
const CHUNK_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Each chunk costs an iterator and several calls to the thread pool, so chunks are this much longer
 * while less than half of the budget is in use.
 */
const LONG_CHUNK_FACTOR = 2;
/** What a cursor without batches counts against the budget. */
const CURSOR_BYTES = 1_024;
/**
 * Disk reads for waiting readers at a time. Each returns at least one batch whatever its limit, so a
 * thousand at once could take a gigabyte.
 */
const READS_COUNT = 32;
/** The same for logs whose batches may be larger than `LARGE_BATCH_BYTES`, and have up to 15 MiB. */
const LARGE_READS_COUNT = 6;
const LARGE_BATCH_BYTES = 4 * 1024 * 1024;

/** Both functions behave like `readSegment`. */
export interface ChunkSource {
  /** The topic's `max.message.bytes`. */
  readonly maxBatchBytes?: number;
  /** For a reader that waits. */
  read(from: Offset, limits: SegmentLimits, known: readonly Batch[]): Promise<readonly Batch[]>;
  /** For read-ahead. A failure must not affect the log, because the batches may never be needed. */
  readAhead(from: Offset, limits: SegmentLimits): Promise<readonly Batch[]>;
}

/** The position of one reader. A read takes the cursor, so each batch is handed out once. */
interface Cursor {
  /** Contiguous from the reader's next offset. */
  ready: readonly Batch[];
  /** Releases the buffers of `ready`. */
  release: Release | undefined;
  /** Adds a chunk to `ready`. Never rejects. */
  loading: Promise<void> | undefined;
  /** Reserved for that chunk. */
  loadingBytes: number;
  /** What the cursor counts against the budget while it is parked. */
  heldBytes: number;
  isIdle: boolean;
}

export class ReadAhead {
  readonly #limitBytes: number;
  /** By segment and the offset of the next read. */
  readonly #parked = new Map<Segment, Map<Offset, Cursor>>();
  readonly #reads = new Semaphore(READS_COUNT);
  readonly #largeReads = new Semaphore(LARGE_READS_COUNT);
  readonly #pace: ReadPace | undefined;
  readonly #buffers: BufferPool;
  #bytes = 0;

  constructor(
    limitBytes: number = BUDGET_BYTES,
    pace?: ReadPace,
    buffers: BufferPool = new BufferPool(),
  ) {
    this.#buffers = buffers;
    this.#pace = pace;
    this.#limitBytes = limitBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Like `PartitionLog.read`, but stops at the end of the segment. */
  async read(
    segment: Segment,
    from: Offset,
    limits: ReadLimits,
    given: ChunkSource,
  ): Promise<readonly Batch[]> {
    const source = limits.isForFollower === true ? given : this.#paced(segment, given);
    const found = this.#take(segment, from);
    const cursor = found ?? newCursor();
    const end = Math.min(limits.upTo, segment.endOffset);
    if (cursor.loading !== undefined && !suffices(cursor.ready, limits.maxBytes, end)) {
      await cursor.loading;
    }
    if (!suffices(cursor.ready, limits.maxBytes, end)) {
      const reads =
        (source.maxBatchBytes ?? 0) > LARGE_BATCH_BYTES ? this.#largeReads : this.#reads;
      const lent = limits.onLent && this.#buffers.lend();
      const read = () => source.read(from, { allocate: lent?.allocate, ...limits }, cursor.ready);
      this.#setReady(cursor, await (limits.isForFollower === true ? read() : reads.run(read)));
      lent?.release();
    }
    const { taken: batches, rest } = takeWithin(cursor.ready, limits);
    // A reader without `onLent` holds its batches too, because they may come from another reader's cursor.
    const release = this.#buffers.hold(batches);
    limits.onLent?.(release);
    this.#setReady(cursor, rest);
    const next = endOf(batches);
    if (next === undefined || next >= end || !this.#park(segment, next, cursor)) {
      this.#setReady(cursor, []);
      return batches;
    }
    const isLow = !suffices(cursor.ready, 2 * limits.maxBytes, end);
    if (found !== undefined && isLow)
      this.#load(cursor, endOf(cursor.ready) ?? next, limits, source);
    return batches;
  }

  /** Drops the cursors and buffers that no read has used since the previous call. */
  trimIdle(): void {
    this.#buffers.trimIdle();
    for (const [segment, cursors] of this.#parked) {
      for (const [offset, cursor] of cursors) {
        if (cursor.isIdle && cursor.loading === undefined) this.#take(segment, offset);
        else cursor.isIdle = true;
      }
    }
  }

  #paced(segment: Segment, source: ChunkSource): ChunkSource {
    const pace = this.#pace;
    if (pace === undefined) return source;
    return {
      ...source,
      read: (from, limits, known) =>
        pace.run(Math.max(0, expectedBytes(segment, from, limits) - costOf(known)), () =>
          source.read(from, limits, known),
        ),
      readAhead: (from, limits) =>
        pace.run(expectedBytes(segment, from, limits), () => source.readAhead(from, limits)),
    };
  }

  #setReady(cursor: Cursor, ready: readonly Batch[]): void {
    const previous = cursor.release;
    cursor.ready = ready;
    cursor.release = this.#buffers.hold(ready);
    previous?.();
  }

  #take(segment: Segment, offset: Offset): Cursor | undefined {
    const cursors = this.#parked.get(segment);
    const cursor = cursors?.get(offset);
    if (cursors === undefined || cursor === undefined) return undefined;
    cursors.delete(offset);
    if (cursors.size === 0) this.#parked.delete(segment);
    this.#hold(cursor, 0);
    return cursor;
  }

  /** False if the budget is used up, or another reader is at the same offset. */
  #park(segment: Segment, offset: Offset, cursor: Cursor): boolean {
    const cursors = this.#parked.get(segment) ?? new Map<Offset, Cursor>();
    const bytes = sizeOf(cursor);
    if (cursors.has(offset) || this.#bytes + bytes > this.#limitBytes) return false;
    this.#parked.set(segment, cursors.set(offset, cursor));
    cursor.isIdle = false;
    this.#hold(cursor, bytes);
    return true;
  }

  #load(cursor: Cursor, from: Offset, limits: ReadLimits, source: ChunkSource): void {
    const chunkBytes = Math.min(CHUNK_READS_COUNT * limits.maxBytes, CHUNK_BYTES_MAX);
    const maxBytes =
      2 * this.#bytes < this.#limitBytes ? LONG_CHUNK_FACTOR * chunkBytes : chunkBytes;
    // A chunk has at least one batch, which may be larger than the limit.
    const reserved = Math.max(maxBytes, cursor.ready.at(-1)?.bytes.length ?? 0);
    if (cursor.loading !== undefined || this.#bytes + reserved > this.#limitBytes) return;
    cursor.loadingBytes = reserved;
    this.#hold(cursor, sizeOf(cursor));
    const lent = limits.onLent && this.#buffers.lend();
    const loaded = (chunk: readonly Batch[]): void => {
      cursor.loading = undefined;
      cursor.loadingBytes = 0;
      const isParked = cursor.heldBytes > 0;
      const fits = this.#bytes - reserved + costOf(chunk) <= this.#limitBytes;
      if (chunk[0]?.header.baseOffset === from && (fits || !isParked)) {
        this.#setReady(cursor, [...cursor.ready, ...chunk]);
      }
      lent?.release();
      if (isParked) this.#hold(cursor, sizeOf(cursor));
    };
    // After a failure the reader reads these batches itself, and gets the error if it persists.
    cursor.loading = source
      .readAhead(from, { maxBytes, upTo: limits.upTo, allocate: lent?.allocate })
      .then(loaded, () => loaded([]));
  }

  #hold(cursor: Cursor, bytes: number): void {
    this.#bytes += bytes - cursor.heldBytes;
    cursor.heldBytes = bytes;
  }
}

/** The size of a read, judging by the segment's average record. */
function expectedBytes(segment: Segment, from: Offset, { maxBytes, upTo }: ReadLimits): number {
  const { baseOffset, endOffset, sizeBytes } = segment;
  const recordBytes = sizeBytes / Math.max(1, endOffset - baseOffset);
  const unreadCount = Math.max(0, Math.min(upTo, endOffset) - from);
  return Math.min(Math.max(maxBytes, recordBytes), unreadCount * recordBytes);
}

function newCursor(): Cursor {
  return {
    ready: [],
    release: undefined,
    loading: undefined,
    loadingBytes: 0,
    heldBytes: 0,
    isIdle: false,
  };
}

function sizeOf({ ready, loadingBytes }: Cursor): number {
  return CURSOR_BYTES + costOf(ready) + loadingBytes;
}

function costOf(batches: readonly Batch[]): number {
  return batches.reduce((sum, batch) => sum + cost(batch), 0);
}

export function endOf(batches: readonly Batch[]): Offset | undefined {
  const last = batches.at(-1);
  return last === undefined ? undefined : lastOffset(last.header) + 1;
}

/** Whether no batch after these could belong to a read of `maxBytes` below `end`. */
function suffices(batches: readonly Batch[], maxBytes: number, end: Offset): boolean {
  const reached = endOf(batches);
  if (reached === undefined) return false;
  return reached >= end || batches.reduce((sum, { bytes }) => sum + bytes.length, 0) >= maxBytes;
}
