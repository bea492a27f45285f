/**
 * Keeps the indexes through which large batches are read without their segment's database. A reader
 * of thousands of partitions would otherwise reopen a database for every fetch.
 *
 * As in `read-ahead.ts`, nothing needs invalidation, because the batches of a `Segment` never change.
 */
import type { Offset } from "../../../../core/model/ids.ts";
import type { StoreIndex } from "../../../../ports/key-value-store.ts";
import { keyOffset } from "../../segments/keys.ts";
import type { Segment } from "../../segments/segment.ts";

/** For all logs of a broker. The least recently used segment loses its indexes first. */
const BUDGET_BYTES = 32 * 1024 * 1024;
/** Readers at different offsets of a segment each need an index. */
const PER_SEGMENT_COUNT = 4;

interface Indexed {
  readonly from: Offset;
  readonly index: StoreIndex;
}

export class SegmentIndexes {
  readonly #limitBytes: number;
  /** In order of last use. */
  readonly #segments = new Map<Segment, readonly Indexed[]>();
  #bytes = 0;

  constructor(limitBytes: number = BUDGET_BYTES) {
    this.#limitBytes = limitBytes;
  }

  /** An index that has the batch with this offset. */
  find(segment: Segment, offset: Offset): StoreIndex | undefined {
    const held = this.#segments.get(segment);
    if (held === undefined) return undefined;
    this.#segments.delete(segment);
    this.#segments.set(segment, held);
    return held.find(({ from, index }) => from <= offset && offset <= keyOffset(index.lastKey))
      ?.index;
  }

  add(segment: Segment, from: Offset, index: StoreIndex): void {
    const held = [{ from, index }, ...this.drop(segment)].slice(0, PER_SEGMENT_COUNT);
    this.#segments.set(segment, held);
    this.#bytes += bytesOf(held);
    for (const oldest of this.#segments.keys()) {
      if (this.#bytes <= this.#limitBytes && !oldest.isGone) return;
      this.drop(oldest);
    }
  }

  drop(segment: Segment): readonly Indexed[] {
    const held = this.#segments.get(segment) ?? [];
    this.#segments.delete(segment);
    this.#bytes -= bytesOf(held);
    return held;
  }
}

function bytesOf(held: readonly Indexed[]): number {
  return held.reduce((sum, { index }) => sum + index.memoryBytes, 0);
}
