/**
 * Remembers where batches lie in their files, for up to a minute after a read has checked them. With
 * `socket.sendfile.enable`, further consumers get those bytes straight from the file.
 *
 * As in `read-ahead.ts`, nothing needs invalidation, because the batches of a `Segment` never change.
 */
import type { FilePlace } from "../../../../core/base/file-range.ts";
import type { Offset } from "../../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../../core/record/batch.ts";
import type { ReadLimits } from "../../log-api.ts";
import type { Segment } from "../../segments/segment.ts";

/** A generation ends at either limit, and the one before it is forgotten. Two take about 8 MB. */
const GENERATION = { ticksCount: 30, batchesCount: 32_768 } as const;
/** Below this average, the system calls cost more than copying. */
const RANGE_BYTES = 64 * 1024;

interface Span extends FilePlace {
  length: number;
}

/** By segment and base offset. */
type Generation = Map<Segment, Map<Offset, Span & { readonly end: Offset }>>;

export class CheckedBatches {
  #newer: Generation = new Map();
  #older: Generation = new Map();
  #ticksCount = 0;
  #batchesCount = 0;

  add(segment: Segment, { bytes, header }: Batch, { at, file }: FilePlace): void {
    if (++this.#batchesCount > GENERATION.batchesCount) this.#endGeneration();
    const checked = { file, at, length: bytes.length, end: lastOffset(header) + 1 };
    this.#newer.set(
      segment,
      (this.#newer.get(segment) ?? new Map()).set(header.baseOffset, checked),
    );
  }

  /** See `PartitionLog.locate`. */
  find(segment: Segment, from: Offset, { maxBytes, upTo }: ReadLimits): Span[] | undefined {
    const [newer, older] = [this.#newer.get(segment), this.#older.get(segment)];
    const spans: Span[] = [];
    let bytes = 0;
    for (let offset = from; ;) {
      const checked = newer?.get(offset) ?? older?.get(offset);
      if (checked === undefined || checked.end >= upTo || bytes + checked.length > maxBytes) break;
      const { at, file, length } = checked;
      const last = spans.at(-1);
      if (last?.file === file && last.at + last.length === at) last.length += length;
      else spans.push({ file, at, length });
      bytes += length;
      offset = checked.end;
    }
    return bytes > 0 && bytes >= Math.max(maxBytes / 2, spans.length * RANGE_BYTES)
      ? spans
      : undefined;
  }

  drop(segment: Segment): void {
    this.#newer.delete(segment);
    this.#older.delete(segment);
  }

  /** Call it once a second. */
  tick(): void {
    if (++this.#ticksCount >= GENERATION.ticksCount) this.#endGeneration();
  }

  #endGeneration(): void {
    this.#older = this.#newer;
    this.#newer = new Map();
    this.#ticksCount = this.#batchesCount = 0;
  }
}
