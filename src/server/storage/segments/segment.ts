/** One segment of a partition's log: a directory with a database of its own. */
import { assert } from "../../../core/base/assert.ts";
import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { Crc32c } from "../../../ports/codecs.ts";
import type { Entry, KeyValueStore, WriteOperation } from "../../../ports/key-value-store.ts";
import type { SegmentSummary } from "../log/checkpoint.ts";
import { entryBelow } from "./entries.ts";
import { barrierKey, batchKey, isBatchKey, keyOffset, segmentName } from "./keys.ts";

/** The time index gets an entry at least once in this many bytes, or once for a longer run. */
export const TIME_INDEX_INTERVAL_BYTES = 32 * 1024;
const SCAN_ENTRIES_COUNT = 4_096;
export const SCAN_BYTES = 1024 * 1024;

/** Thrown on reading a segment that has left the log. It does not indicate a disk problem. */
export class SegmentGone extends OttlaError {}

export class Segment {
  readonly baseOffset: Offset;
  readonly path: string;
  endOffset: Offset;
  sizeBytes: number;
  /** -1 while the segment is empty. */
  maxTimestamp: number;
  /** Wall clock at the first append; -1 while the segment is empty. */
  createdMs: number;
  /** Wall clock at or after its last append. Not stored: see `lastAppendBound`. */
  lastAppendMs: number | undefined;
  /** Its directory exists. */
  onDisk: boolean;
  /** Nothing is appended any more, and its summary and the checkpoint at its end are stored. */
  sealed = false;
  /**
   * The segment has left the log through retention, truncation, compaction or closing. It must not
   * be read, because its path may now hold a different segment.
   */
  isGone = false;
  /** The timestamp of the first batch, cached for the log cleaner. -1 if it is unknown. */
  firstTimestamp: number | undefined;
  /** Bytes appended since the last entry of the time index; the first batch always gets one. */
  #unindexedBytes = TIME_INDEX_INTERVAL_BYTES;

  constructor(replicaPath: string, summary: SegmentSummary, onDisk: boolean) {
    this.baseOffset = summary.baseOffset;
    this.path = `${replicaPath}/${segmentName(summary.baseOffset)}`;
    this.endOffset = summary.endOffset;
    this.sizeBytes = summary.sizeBytes;
    this.maxTimestamp = summary.maxTimestamp;
    this.createdMs = summary.createdMs;
    this.onDisk = onDisk;
  }

  get isEmpty(): boolean {
    return this.endOffset === this.baseOffset;
  }

  /** Throws SegmentGone. */
  assertPresent(): void {
    if (this.isGone) throw new SegmentGone("CLOSED", `${this.path} has left its log`);
  }

  /**
   * A time at or after the last append. After a restart that time is unknown, and the first
   * `knownBoundMs` that a caller gives takes its place.
   */
  lastAppendBound(knownBoundMs: number): number {
    this.lastAppendMs ??= knownBoundMs;
    return this.lastAppendMs;
  }

  summary(): SegmentSummary {
    return {
      baseOffset: this.baseOffset,
      endOffset: this.endOffset,
      sizeBytes: this.sizeBytes,
      maxTimestamp: this.maxTimestamp,
      createdMs: this.createdMs,
    };
  }

  /**
   * Accounts for an appended batch. Returns the largest timestamp so far if the batch needs a time
   * index entry, and otherwise undefined.
   */
  add({ header, bytes }: Batch, nowMs: number): number | undefined {
    assert(header.baseOffset === this.endOffset, "a segment's batches are contiguous");
    if (this.createdMs < 0) this.createdMs = nowMs;
    this.lastAppendMs = nowMs;
    this.endOffset = lastOffset(header) + 1;
    this.sizeBytes += bytes.length;
    // An emptied batch keeps its timestamp only for the producer's state.
    const maxTimestamp = header.recordsCount === 0 ? -1 : header.maxTimestamp;
    this.maxTimestamp = Math.max(this.maxTimestamp, maxTimestamp);
    this.#unindexedBytes += bytes.length;
    if (this.#unindexedBytes < TIME_INDEX_INTERVAL_BYTES) return undefined;
    this.#unindexedBytes = 0;
    return this.maxTimestamp;
  }
}

/**
 * A no-op write that, when synced, makes the store's earlier writes durable. `end` is one past the
 * last written batch and must not include queued batches.
 */
export function barrier(end: Offset): WriteOperation {
  return { type: "put", key: barrierKey(end - 1), value: EMPTY_BYTES };
}

/** Calls `visit` with each entry from the batch that holds `from` on, until it returns false. */
export async function visitEntries(
  store: KeyValueStore,
  from: Offset,
  visit: (entry: Entry) => boolean,
): Promise<void> {
  const iterator = store.iterate({ gte: batchKey(from) });
  try {
    for (;;) {
      const entries = await iterator.next(SCAN_ENTRIES_COUNT, SCAN_BYTES);
      if (entries.length === 0) return;
      for (const entry of entries) {
        if (!visit(entry)) return;
      }
    }
  } finally {
    await iterator.close();
  }
}

/** The first entry that reaches `offset` or lies above it. */
async function entryFrom(store: KeyValueStore, offset: Offset): Promise<Entry | undefined> {
  let found: Entry | undefined;
  await visitEntries(store, offset, (entry) => {
    if (isBatchKey(entry.key)) found = entry;
    return found === undefined;
  });
  return found;
}

/** Whether a stored batch ends just below `end`. Inside a damaged run, none does. */
export async function hasBatchBefore(
  store: KeyValueStore,
  end: Offset,
  crc32c: Crc32c,
): Promise<boolean> {
  if ((await store.get(batchKey(end - 1))) !== undefined) return true;
  const entry = await entryFrom(store, end);
  try {
    const below = entry && entryBelow(entry, end, crc32c);
    return below !== undefined && keyOffset(below.key) === end - 1;
  } catch {
    return false;
  }
}

/**
 * Deletes every batch that reaches `offset` or lies above it, durably. One write replaces a run with
 * its batches below `offset`, so no crash loses them. Throws CORRUPT_MESSAGE if that run is damaged.
 */
export async function deleteEntriesFrom(
  store: KeyValueStore,
  offset: Offset,
  crc32c: Crc32c,
): Promise<void> {
  const isBetweenEntries = (await store.get(batchKey(offset - 1))) !== undefined;
  for (let mayCut = !isBetweenEntries; ;) {
    const operations: WriteOperation[] = [];
    await visitEntries(store, offset, (entry) => {
      const { key } = entry;
      if (mayCut && isBatchKey(key)) {
        mayCut = false;
        const kept = entryBelow(entry, offset, crc32c);
        if (kept !== undefined) operations.push(kept);
      }
      operations.push({ type: "delete", key });
      return operations.length < SCAN_ENTRIES_COUNT;
    });
    if (operations.length === 0) return;
    await store.write(operations, { sync: true });
  }
}

/** One past the last batch in the store; undefined if it holds none. */
export async function endOfStore(store: KeyValueStore): Promise<Offset | undefined> {
  const iterator = store.iterate({ reverse: true });
  try {
    for (;;) {
      const entries = await iterator.next(2, 1);
      if (entries.length === 0) return undefined;
      const batch = entries.find(({ key }) => isBatchKey(key));
      if (batch !== undefined) return keyOffset(batch.key) + 1;
    }
  } finally {
    await iterator.close();
  }
}
