/**
 * Reads ahead of consumers and followers that work through a backlog. A read that begins where an
 * earlier one ended is sequential. The next batches are then loaded in a long chunk while the reader
 * handles the response. Sequential readers have equal shares of the budget, and a share that is
 * smaller than one read gives no read-ahead: so many readers keep the broker busy without it.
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
/** A chunk holds this many reads, up to `CHUNK_BYTES_MAX`, because each costs a call to the thread pool. */
const CHUNK_READS_COUNT = 6;
const CHUNK_BYTES_MAX = 8 * 1024 * 1024;
/** The next chunk is loaded when fewer reads are ready, and less than this part of the reader's share. */
const LOW = { readsCount: 2, ofShare: 1 / 3 } as const;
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
  /** The cursors that a read has continued, parked or not. They share the budget. */
  readonly #sequential = new Set<Cursor>();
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
    source: ChunkSource,
  ): Promise<readonly Batch[]> {
    const found = this.#take(segment, from);
    if (found !== undefined) this.#sequential.add(found);
    const cursor = found ?? newCursor();
    const end = Math.min(limits.upTo, segment.endOffset);
    try {
      if (cursor.loading !== undefined && !suffices(cursor.ready, limits.maxBytes, end)) {
        await cursor.loading;
      }
      let { ready } = cursor;
      const lent = limits.onLent && this.#buffers.lend();
      if (!suffices(ready, limits.maxBytes, end)) {
        const known = ready;
        const read = () => source.read(from, { allocate: lent?.allocate, ...limits }, known);
        const reads =
          (source.maxBatchBytes ?? 0) > LARGE_BATCH_BYTES ? this.#largeReads : this.#reads;
        const bytes = Math.max(0, expectedBytes(segment, from, limits) - costOf(known));
        ready = await (limits.isForFollower ? read() : reads.run(() => this.#paced(bytes, read)));
      }
      const { taken, rest } = takeWithin(ready, limits);
      // A reader without `onLent` holds its batches too, because they may come from another reader's cursor.
      const release = this.#buffers.hold(taken);
      limits.onLent?.(release);
      this.#setReady(cursor, rest);
      lent?.release();
      const next = endOf(taken);
      if (next !== undefined && next < end && this.#park(segment, next, cursor) && found) {
        const maxBytes = this.#chunkBytes(cursor, taken, limits.maxBytes, end);
        if (maxBytes > 0)
          this.#load(cursor, segment, endOf(rest) ?? next, { ...limits, maxBytes }, source);
      }
      return taken;
    } finally {
      if (cursor.heldBytes === 0) this.#drop(cursor);
    }
  }

  /** Drops the cursors and buffers that no read has used since the previous call. */
  trimIdle(): void {
    this.#buffers.trimIdle();
    for (const [segment, cursors] of this.#parked) {
      for (const [offset, cursor] of cursors) {
        if (cursor.isIdle && cursor.loading === undefined) {
          this.#take(segment, offset);
          this.#drop(cursor);
        } else cursor.isIdle = true;
      }
    }
  }

  #paced(bytes: number, read: () => Promise<readonly Batch[]>): Promise<readonly Batch[]> {
    return this.#pace?.run(bytes, read) ?? read();
  }

  #drop(cursor: Cursor): void {
    this.#sequential.delete(cursor);
    this.#setReady(cursor, []);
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

  /** The size of the chunk to load after a read has returned `taken`, or 0 for none. */
  #chunkBytes(cursor: Cursor, taken: readonly Batch[], readBytes: number, end: Offset): number {
    const shareBytes = this.#limitBytes / this.#sequential.size;
    // The budget also counts the batches' objects, which may be larger than their bytes.
    const payloadRatio = bytesOf(taken) / costOf(taken);
    const roomBytes = Math.floor(payloadRatio * (shareBytes - cursor.heldBytes));
    if (roomBytes < Math.min(readBytes, CHUNK_BYTES_MAX)) return 0;
    const lowBytes = Math.min(LOW.readsCount * readBytes, LOW.ofShare * shareBytes);
    if (suffices(cursor.ready, lowBytes, end)) return 0;
    return Math.min(CHUNK_READS_COUNT * readBytes, CHUNK_BYTES_MAX, roomBytes);
  }

  #load(
    cursor: Cursor,
    segment: Segment,
    from: Offset,
    limits: ReadLimits,
    source: ChunkSource,
  ): void {
    const { maxBytes } = limits;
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
      const isWanted = isParked ? fits : this.#sequential.has(cursor);
      if (isWanted && chunk[0]?.header.baseOffset === from) {
        this.#setReady(cursor, [...cursor.ready, ...chunk]);
      }
      lent?.release();
      if (isParked) this.#hold(cursor, sizeOf(cursor));
    };
    const chunkLimits = { maxBytes, upTo: limits.upTo, allocate: lent?.allocate };
    const read = () => source.readAhead(from, chunkLimits);
    const reading = limits.isForFollower
      ? read()
      : this.#paced(expectedBytes(segment, from, chunkLimits), read);
    // After a failure the reader reads these batches itself, and gets the error if it persists.
    cursor.loading = reading.then(loaded, () => loaded([]));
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

function bytesOf(batches: readonly Batch[]): number {
  return batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
}

export function endOf(batches: readonly Batch[]): Offset | undefined {
  const last = batches.at(-1);
  return last === undefined ? undefined : lastOffset(last.header) + 1;
}

/** Whether no batch after these could belong to a read of `maxBytes` below `end`. */
function suffices(batches: readonly Batch[], maxBytes: number, end: Offset): boolean {
  const reached = endOf(batches);
  if (reached === undefined) return false;
  return reached >= end || bytesOf(batches) >= maxBytes;
}
