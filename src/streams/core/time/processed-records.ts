/**
 * Says which records after a committed offset are processed, in a size that does not grow with the
 * number of writers. The merge takes records by position and writer, so one such place divides nearly
 * all lanes. Only the others are listed.
 */

/** A place in the order of the merge. */
type Place = readonly [timeMs: number, writer: number];

export interface LaneProgress {
  /** The largest position among the processed records, and the offset after the last one. */
  readonly doneMs: number;
  readonly doneEnd: number;
  /** No unprocessed record is below this offset. */
  readonly offset: number;
  readonly head: { readonly timeMs: number } | undefined;
}

function precedes(timeMs: number, writer: number, place: Place): boolean {
  return timeMs < place[0] || (timeMs === place[0] && writer < place[1]);
}

/** Returns the end, the place, and each exception's writer and end. Offsets are relative to `base`. */
export function describeProcessed(lanes: readonly LaneProgress[], base: number): number[] {
  let end = base;
  let last: Place = [-1, 0];
  let next: Place = [Number.MAX_SAFE_INTEGER, 0];
  for (const [writer, { doneEnd, doneMs, head }] of lanes.entries()) {
    end = Math.max(end, doneEnd);
    if (doneEnd > base && !precedes(doneMs, writer, last)) last = [doneMs, writer];
    if (head && precedes(head.timeMs, writer, next)) next = [head.timeMs, writer];
  }
  if (end === base) return [];
  const dividedAt = (place: Place): number[] => [
    end - base,
    ...place,
    ...lanes.flatMap(({ doneEnd, doneMs, head, offset }, writer) => {
      const isBefore = doneEnd <= base || precedes(doneMs, writer, place);
      const isAfter = offset >= end || (head && !precedes(head.timeMs, writer, place));
      return isBefore && isAfter ? [] : [writer, Math.max(0, doneEnd - base)];
    }),
  ];
  // The two differ when writers that were idle come back with a position that has been passed.
  const [one, other] = [dividedAt(last), dividedAt(next)];
  return one.length <= other.length ? one : other;
}

export class ProcessedRecords {
  /** No record from this offset on is processed. */
  readonly end: number;
  readonly #base: number;
  readonly #place: Place;
  readonly #ends = new Map<number, number>();

  constructor(described: readonly number[], base: number) {
    const [length = 0, timeMs = 0, writer = 0, ...exceptions] = described;
    this.end = base + length;
    this.#base = base;
    this.#place = [timeMs, writer];
    for (let at = 0; at + 1 < exceptions.length; at += 2)
      this.#ends.set(exceptions[at]!, base + exceptions[at + 1]!);
  }

  /** Call it for each record, in the order of their offsets. */
  includes(writer: number, offset: number, timeMs: number): boolean {
    if (offset >= this.end) return false;
    if (offset < this.#base) return true;
    if (!this.#ends.has(writer) && !precedes(timeMs, writer, this.#place))
      this.#ends.set(writer, offset);
    return offset < (this.#ends.get(writer) ?? this.end);
  }
}
