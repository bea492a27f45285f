/**
 * Finds fast clocks among a partition's right ones. A record that is more than the grace ahead of them is
 * held back: it keeps its time, but takes event time no further than theirs. In a backlog, the wall clock
 * cannot show that a time was ahead, but the next keys can, and a record far ahead of most is wrong.
 */
import { isCopy } from "../kept-records.ts";
import { type Entry, NO_TIME, refused } from "./input.ts";

const NEXT_RECORDS = 1_000;
const NEXT_KEYS = 9;
/** Right clocks differ by this much. */
const MIN_JUMP_MS = 1_000;

export interface JumpLimits {
  readonly maxAheadMs: number;
  /** Undefined where no step has one. */
  readonly graceMs: number | undefined;
  /** The application has set `maxAheadMs`, so no time within it is held back. */
  readonly expectsFuture: boolean;
}

export class Jumps {
  readonly #maxAheadMs: number;
  /** Beyond this, a record is wrong. */
  readonly #toleranceMs: number;
  /** Beyond this, it is held back. */
  readonly #jumpMs: number;
  readonly #idOf: (key: Uint8Array) => string;
  /** The largest time that has moved event time. */
  #reachedMs: number;
  /** The largest time that was not ahead of the clock. */
  #punctualMs: number;
  /** From a jump on, until enough records have followed it. */
  #waiting: Entry[] = [];

  constructor(
    { expectsFuture, graceMs, maxAheadMs }: JumpLimits,
    reachedMs: number,
    idOf: (key: Uint8Array) => string,
  ) {
    this.#maxAheadMs = maxAheadMs;
    this.#toleranceMs = maxAheadMs + (graceMs ?? 0);
    this.#jumpMs =
      expectsFuture || graceMs === undefined ? this.#toleranceMs : Math.max(graceMs, MIN_JUMP_MS);
    this.#reachedMs = this.#punctualMs = reachedMs;
    this.#idOf = idOf;
  }

  get waitingOffset(): number | undefined {
    return this.#waiting[0]?.record.offset;
  }

  /** Returns the entries that are decided. `isAtEnd` says that the partition is read to its end. */
  judge(added: Entry[], isAtEnd: boolean): Entry[] {
    const entries = this.#waiting.length === 0 ? added : this.#waiting.concat(added);
    let earliest: Float64Array | undefined;
    let at = 0;
    for (; at < entries.length; at++) {
      const { record, timeMs, clockMs = timeMs } = entries[at]!;
      const isAhead = timeMs > clockMs + this.#jumpMs;
      // Where all clocks are fast alike, they harm nobody, and their order among other inputs must stay.
      if (isAhead && this.#punctualMs > Math.max(NO_TIME, clockMs - this.#maxAheadMs)) {
        entries[at] = { record, timeMs: clockMs, ownMs: timeMs };
        continue;
      }
      if (timeMs > this.#reachedMs + this.#jumpMs) {
        if (!isAtEnd && at + NEXT_RECORDS >= entries.length) break;
        earliest ??= earliestFrom(entries);
        if (this.#isOutvoted(entries, at, earliest[at]!, this.#toleranceMs)) {
          const why = `its time ${timeMs} is over ${this.#toleranceMs} ms (maxAheadMs and the grace) ahead of most keys that follow it`;
          entries[at] = refused(record, { reason: "wrong-time", why });
          continue;
        }
        if (this.#isOutvoted(entries, at, earliest[at]!, this.#jumpMs)) {
          entries[at] = { record, timeMs: Math.max(this.#reachedMs, earliest[at]!), ownMs: timeMs };
          continue;
        }
      }
      if (timeMs > this.#reachedMs) this.#reachedMs = timeMs;
      if (!isAhead && timeMs > this.#punctualMs) this.#punctualMs = timeMs;
    }
    this.#waiting = entries.splice(at);
    return entries;
  }

  /** Each key has one vote, so one slow device cannot make the others wrong. */
  #isOutvoted(entries: readonly Entry[], at: number, earliestMs: number, byMs: number): boolean {
    const limitMs = entries[at]!.timeMs - byMs;
    if (earliestMs >= limitMs) return false;
    const voters = new Set<string | number>();
    let behind = 0;
    for (const { record, timeMs } of entries.slice(at, at + 1 + NEXT_RECORDS)) {
      // A record that is far behind already loses nothing by the jump, and a redriven one is old by design.
      if (timeMs === NO_TIME || timeMs < this.#reachedMs - byMs || isCopy(record)) continue;
      const { size } = voters;
      voters.add(record.key === null ? record.offset : this.#idOf(record.key));
      if (voters.size > size && timeMs < limitMs) behind++;
      if (voters.size > NEXT_KEYS) break;
    }
    return behind > voters.size / 2;
  }
}

/** For each entry, the earliest time from it on. */
function earliestFrom(entries: readonly Entry[]): Float64Array {
  const earliest = new Float64Array(entries.length);
  let leastMs = Infinity;
  for (let at = entries.length - 1; at >= 0; at--) {
    const { timeMs } = entries[at]!;
    if (timeMs !== NO_TIME && timeMs < leastMs) leastMs = timeMs;
    earliest[at] = leastMs;
  }
  return earliest;
}
