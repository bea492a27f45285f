/**
 * Estimates how much of a log's clean part the next cleaning would remove: the batches with
 * tombstones or markers that the last cleaning had to keep.
 */
import type { Offset } from "../../../core/model/ids.ts";

export interface ExpiringRange {
  readonly endOffset: Offset;
  /** The latest delete horizon in the range. */
  readonly horizonMs: number;
  readonly bytes: number;
}

const RANGE_BYTES_MIN = 8 * 1024;
/** Ranges grow with the total, so gigabytes need only a few hundred. */
const RANGE_SHARE = 1 / 32;

export class ExpiringBytes {
  readonly #ranges: ExpiringRange[] = [];
  #bytes = 0;

  /** Takes ranges in log order, and ignores one that was added before. */
  add(range: ExpiringRange): void {
    const last = this.#ranges.at(-1);
    if (last !== undefined && range.endOffset <= last.endOffset) return;
    this.#bytes += range.bytes;
    if (last === undefined || last.bytes >= Math.max(RANGE_BYTES_MIN, this.#bytes * RANGE_SHARE)) {
      this.#ranges.push(range);
      return;
    }
    this.#ranges[this.#ranges.length - 1] = {
      endOffset: range.endOffset,
      horizonMs: Math.max(last.horizonMs, range.horizonMs),
      bytes: last.bytes + range.bytes,
    };
  }

  expiredBytes(nowMs: number, allCleanedOffset: Offset): number {
    return this.#ranges
      .filter((range) => isExpired(range, nowMs, allCleanedOffset))
      .reduce((sum, { bytes }) => sum + bytes, 0);
  }
}

export function isExpired(range: ExpiringRange, nowMs: number, allCleanedOffset: Offset): boolean {
  return range.horizonMs <= nowMs && range.endOffset <= allCleanedOffset;
}
