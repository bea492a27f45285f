/**
 * In a backlog, the clock cannot show that a time was ahead when it was written, but the next records
 * can. A record that jumps ahead is wrong if most of the next keys of its partition are still far behind it.
 */
import { type Entry, NO_TIME, refused } from "./input.ts";

const NEXT_RECORDS = 1_000;
const NEXT_KEYS = 9;

export class Jumps {
  readonly #toleranceMs: number;
  readonly #idOf: (key: Uint8Array) => string;
  /** The largest right time. */
  #reachedMs: number;
  /** From a jump on, until enough records have followed it. */
  #waiting: Entry[] = [];

  constructor(toleranceMs: number, reachedMs: number, idOf: (key: Uint8Array) => string) {
    this.#toleranceMs = toleranceMs;
    this.#reachedMs = reachedMs;
    this.#idOf = idOf;
  }

  get waitingOffset(): number | undefined {
    return this.#waiting[0]?.record.offset;
  }

  /** Returns the entries that are decided. `isAtEnd` says that the partition has no more for now. */
  judge(added: Entry[], isAtEnd: boolean): Entry[] {
    const entries = this.#waiting.length === 0 ? added : this.#waiting.concat(added);
    let earliest: Float64Array | undefined;
    let at = 0;
    for (; at < entries.length; at++) {
      const { record, timeMs } = entries[at]!;
      if (timeMs > this.#reachedMs + this.#toleranceMs) {
        if (!isAtEnd && at + NEXT_RECORDS >= entries.length) break;
        earliest ??= earliestFrom(entries);
        if (earliest[at]! < timeMs - this.#toleranceMs && this.#isOutvoted(entries, at)) {
          const why = `its time ${timeMs} is over ${this.#toleranceMs} ms (maxAheadMs and the grace) ahead of most keys that follow it`;
          entries[at] = refused(record, { reason: "wrong-time", why });
          continue;
        }
      }
      if (timeMs > this.#reachedMs) this.#reachedMs = timeMs;
    }
    this.#waiting = entries.splice(at);
    return entries;
  }

  /** Each key has one vote, so one slow device cannot make the others wrong. */
  #isOutvoted(entries: readonly Entry[], at: number): boolean {
    const limitMs = entries[at]!.timeMs - this.#toleranceMs;
    const voters = new Set<string | number>();
    let behind = 0;
    for (const { record, timeMs } of entries.slice(at, at + 1 + NEXT_RECORDS)) {
      // A record that is far behind already loses nothing by the jump.
      if (timeMs === NO_TIME || timeMs < this.#reachedMs - this.#toleranceMs) continue;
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
