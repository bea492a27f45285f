/** Where no step uses time, a wrong clock must not make a partition wait for the future. */
import type { Entry } from "./input.ts";

const TOLERANCE_MS = 60_000;

/** Gives a record that jumps into the future the place of the one before it. */
export function keepInPlace(entries: readonly Entry[], beforeMs: number, wallMs: number): Entry[] {
  let placeMs = Math.max(0, beforeMs);
  return entries.map((entry) => {
    const { record, timeMs } = entry;
    // Generated input can move into the future step by step.
    const isOutlier =
      placeMs <= wallMs + TOLERANCE_MS && timeMs > Math.max(placeMs, wallMs) + TOLERANCE_MS;
    if (isOutlier) return { record, timeMs: placeMs, timestamp: timeMs };
    placeMs = Math.max(placeMs, timeMs);
    return entry;
  });
}
