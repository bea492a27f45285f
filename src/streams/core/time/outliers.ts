/** Where no step uses time, a wrong clock must not make a partition wait for the future. */
import { type Entry, NO_TIME } from "./input.ts";

const TOLERANCE_MS = 60_000;
/** A partition that has had only outliers for this long is taken to be live. */
const BEHIND_MS = 5_000;

/**
 * Places the records of one partition that jump into the future. A table's row gets the earliest time
 * at which it can have been written, and a stream's record the latest, so that a join misses no row.
 */
export class Outliers {
  readonly #isTable: boolean;
  /** The wall time at which a record with a plausible time was last read. */
  #plausibleAtMs = -Infinity;

  constructor(isTable: boolean) {
    this.#isTable = isTable;
  }

  place(entries: readonly Entry[], beforeMs: number, wallMs: number): Entry[] {
    let placeMs = Math.max(0, beforeMs);
    const placed = entries.map((entry): Entry => {
      const { record, timeMs } = entry;
      // Generated input can move into the future step by step.
      const isOutlier =
        placeMs <= wallMs + TOLERANCE_MS && timeMs > Math.max(placeMs, wallMs) + TOLERANCE_MS;
      if (isOutlier) return { record, timeMs: placeMs, timestamp: timeMs };
      if (timeMs !== NO_TIME) this.#plausibleAtMs = wallMs;
      placeMs = Math.max(placeMs, timeMs);
      return entry;
    });
    if (this.#isTable) return placed;
    // The rest of a backlog must not wait for the present.
    const isBehind = placeMs < wallMs - TOLERANCE_MS && wallMs < this.#plausibleAtMs + BEHIND_MS;
    let nextMs = isBehind ? placeMs : wallMs;
    for (let at = placed.length - 1; at >= 0; at--) {
      const entry = placed[at]!;
      if (entry.timestamp !== undefined)
        placed[at] = { ...entry, timeMs: Math.max(entry.timeMs, nextMs) };
      else if (entry.timeMs !== NO_TIME) nextMs = entry.timeMs;
    }
    return placed;
  }
}
