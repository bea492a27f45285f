/**
 * One replica's journaled batches, copied into a single buffer. A small `Batch` needs several times
 * its size for its header, its view and its buffer, and the journal may hold half a million.
 */
import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset, readBatchHeader } from "../../../core/record/batch.ts";

/** The memory of a `PackedBatch` and of its slot in the list. */
const ENTRY_BYTES = 128;
/** The memory of the list, the buffer's objects and the journal's map entries for the replica. */
const REPLICA_BYTES = 768;
const GROWTH_FACTOR = 1.5;

export class PackedBatch<File> {
  readonly file: File;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly sizeBytes: number;
  timeIndex: number | undefined;
  readonly #owner: PackedBatches<File>;
  readonly #at: number;

  constructor(owner: PackedBatches<File>, at: number, { header, bytes }: Batch, file: File) {
    this.file = file;
    this.baseOffset = header.baseOffset;
    this.lastOffset = lastOffset(header);
    this.sizeBytes = bytes.length;
    this.#owner = owner;
    this.#at = at;
  }

  /** Parses the header on each use. The bytes are a view, and are never overwritten. */
  get batch(): Batch {
    const bytes = this.#owner.view(this.#at, this.sizeBytes);
    return { header: readBatchHeader(bytes), bytes };
  }
}

/** `File` identifies the journal file that holds a batch. */
export class PackedBatches<File> {
  readonly journalId: number;
  readonly #entries: PackedBatch<File>[] = [];
  #buffer: Uint8Array = EMPTY_BYTES;
  #usedBytes = 0;
  /** The bytes that were cut from the start of the buffer. Positions of entries include them. */
  #removedBytes = 0;

  constructor(journalId: number) {
    this.journalId = journalId;
  }

  /** In offset order. */
  get entries(): readonly PackedBatch<File>[] {
    return this.#entries;
  }

  /** Includes the unused part of the buffer. Without entries it is 0, and the list must be dropped. */
  get memoryBytes(): number {
    const { length } = this.#entries;
    return length === 0 ? 0 : REPLICA_BYTES + this.#buffer.length + length * ENTRY_BYTES;
  }

  add(batch: Batch, timeIndex: number | undefined, file: File): void {
    const at = this.#usedBytes;
    this.#usedBytes += batch.bytes.length;
    if (this.#usedBytes > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(this.#usedBytes, Math.ceil(at * GROWTH_FACTOR)));
      grown.set(this.#buffer);
      this.#buffer = grown;
    }
    this.#buffer.set(batch.bytes, at);
    const entry = new PackedBatch(this, this.#removedBytes + at, batch, file);
    entry.timeIndex = timeIndex;
    this.#entries.push(entry);
  }

  /** Removes and returns the entries below `end`. Their batches can no longer be read. */
  removeBelow(end: Offset): readonly PackedBatch<File>[] {
    const kept = this.#entries.findIndex((entry) => entry.lastOffset >= end);
    const removed = this.#entries.splice(0, kept < 0 ? this.#entries.length : kept);
    if (kept <= 0) return removed;
    const bytes = removed.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    this.#buffer = this.#buffer.slice(bytes, this.#usedBytes);
    this.#usedBytes -= bytes;
    this.#removedBytes += bytes;
    return removed;
  }

  view(at: number, sizeBytes: number): Uint8Array {
    const from = at - this.#removedBytes;
    return this.#buffer.subarray(from, from + sizeBytes);
  }
}
