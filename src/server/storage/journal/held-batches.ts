/**
 * Finds one replica's journaled batches in the images of the journal's files. It keeps only numbers,
 * because the journal may hold half a million batches, and objects for them would outlive the young
 * generation.
 */
import { readInt64 } from "../../../core/base/bytes.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset, readBatchHeader } from "../../../core/record/batch.ts";
import { runsOf } from "../../../core/record/runs.ts";
import type { BatchToStore } from "../segments/entries.ts";

/** The memory of a batch's row, and of its entry's header in the image. */
export const ENTRY_BYTES = 128;
/** The memory of the lists and of the journal's map entries for the replica. */
const REPLICA_BYTES = 768;
/** Copying a smaller batch costs less than its own view, checksum call and part of a write. */
const VIEW_BYTES_MIN = 4 * 1024;
/** The columns of a row. */
const LAST_OFFSET = 0;
const POSITION = 1;
const SIZE = 2;
const TIME_INDEX = 3;
const COLUMNS_COUNT = 4;

export class HeldBatches<File extends { readonly image: Uint8Array }> {
  readonly journalId: number;
  /** One row for each batch, in offset order. */
  readonly #rows: number[] = [];
  readonly #files: File[] = [];
  #sizeBytes = 0;

  constructor(journalId: number) {
    this.journalId = journalId;
  }

  get count(): number {
    return this.#files.length;
  }

  /** Without batches it is 0, and the list must be dropped. */
  get memoryBytes(): number {
    return this.count === 0 ? 0 : REPLICA_BYTES + this.#sizeBytes + this.count * ENTRY_BYTES;
  }

  get start(): Offset {
    return this.#baseOffset(0);
  }

  get end(): Offset {
    return this.#cell(this.count - 1, LAST_OFFSET) + 1;
  }

  /** Notes that `file` has the batch at `position`. True if it is the replica's first in that file. */
  add({ batch, timeIndex }: BatchToStore, file: File, position: number): boolean {
    const isFirst = this.#files.at(-1) !== file;
    const { length } = batch.bytes;
    this.#rows.push(lastOffset(batch.header), position, length, timeIndex ?? Number.NaN);
    this.#files.push(file);
    this.#sizeBytes += length;
    return isFirst;
  }

  setTimeIndexes(values: readonly (number | undefined)[]): void {
    for (const [row, value] of values.entries()) {
      this.#rows[row * COLUMNS_COUNT + TIME_INDEX] = value ?? Number.NaN;
    }
  }

  /** Removes the batches below `end`. Returns the files in which the replica has none left. */
  removeBelow(end: Offset): ReadonlySet<File> {
    const count = this.countBelow(end);
    for (let row = 0; row < count; row++) this.#sizeBytes -= this.#cell(row, SIZE);
    this.#rows.splice(0, count * COLUMNS_COUNT);
    const left = new Set(this.#files.splice(0, count));
    left.delete(this.#files[0] as File);
    return left;
  }

  countBelow(end: Offset): number {
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#cell(middle, LAST_OFFSET) < end) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * A copy of the batches that `PartitionLog.read` would return. A reader may keep it for any time.
   * If the `earlier` copy has the same batches, it is returned again.
   */
  read(from: Offset, maxBytes: number, upTo: Offset, earlier?: Uint8Array): Uint8Array {
    const first = this.countBelow(from);
    const size = this.#sizeOf(first, this.countBelow(upTo), maxBytes);
    const isSame =
      size > 0 && earlier?.length === size && readInt64(earlier, 0) === this.#baseOffset(first);
    return isSame ? earlier : this.#copy(first, size);
  }

  /** The first `count` batches, as views that are valid until they are removed. */
  views(count: number = this.count): BatchToStore[] {
    return Array.from({ length: count }, (_, row) => {
      const bytes = this.#view(row);
      const batch: Batch = { header: readBatchHeader(bytes), bytes };
      return { batch, timeIndex: this.#timeIndex(row, row + 1) };
    });
  }

  /** As `views`, but small batches are joined into runs. */
  toStore(count: number): BatchToStore[] {
    if (this.#sizeBytes >= this.count * VIEW_BYTES_MIN) return this.views(count);
    return runsOf(this.#copy(0, this.#sizeOf(0, count, Number.POSITIVE_INFINITY))).map((batch) => {
      const first = this.countBelow(batch.header.baseOffset);
      const end = this.countBelow(lastOffset(batch.header) + 1);
      return { batch, timeIndex: this.#timeIndex(first, end) };
    });
  }

  #sizeOf(first: number, end: number, maxBytes: number): number {
    let size = 0;
    for (let row = first; row < end; row++) {
      if (size > 0 && size + this.#cell(row, SIZE) > maxBytes) break;
      size += this.#cell(row, SIZE);
    }
    return size;
  }

  #copy(first: number, size: number): Uint8Array {
    const copy = new Uint8Array(size);
    for (let row = first, at = 0; at < size; at += this.#cell(row++, SIZE)) {
      copy.set(this.#view(row), at);
    }
    return copy;
  }

  /** The last time index entry of these rows, if they have any. */
  #timeIndex(first: number, end: number): number | undefined {
    for (let row = end - 1; row >= first; row--) {
      if (!Number.isNaN(this.#cell(row, TIME_INDEX))) return this.#cell(row, TIME_INDEX);
    }
    return undefined;
  }

  #baseOffset(row: number): Offset {
    return readInt64((this.#files[row] as File).image, this.#cell(row, POSITION));
  }

  #view(row: number): Uint8Array {
    const at = this.#cell(row, POSITION);
    return (this.#files[row] as File).image.subarray(at, at + this.#cell(row, SIZE));
  }

  #cell(row: number, column: number): number {
    return this.#rows[row * COLUMNS_COUNT + column] as number;
  }
}
