/**
 * Runs a broker's frequent timers from one interval. An idle process then wakes less often, and the
 * messages that its timers send to one peer travel together.
 */
import type { Clock, Timer, Timers } from "../../ports/clock.ts";

const TICK_MS = 125;
const LONGEST_PERIOD_MS = 2_000;

interface Periodic {
  readonly ticksCount: number;
  readonly callback: () => void;
}

/**
 * A short period that is a whole number of ticks ends at the multiples of that number, so its first
 * one may be shorter. Other periods are left to `timers`.
 */
export function withSharedTicks(timers: Timers, clock: Pick<Clock, "monotonicMs">): Timers {
  const all = new Set<Periodic>();
  let ticks: Timer | undefined;
  let [number, lastMs] = [0, 0];
  const tick = (): void => {
    const nowMs = clock.monotonicMs();
    // A late tick stands for those that it has missed.
    const passedCount = Math.max(1, Math.round((nowMs - lastMs) / TICK_MS));
    number += passedCount;
    lastMs = nowMs;
    for (const each of [...all]) {
      if (number % each.ticksCount < passedCount && all.has(each)) each.callback();
    }
  };
  const every = (periodMs: number, callback: () => void): Timer => {
    const isShared = periodMs > 0 && periodMs <= LONGEST_PERIOD_MS && periodMs % TICK_MS === 0;
    if (!isShared) return timers.every(periodMs, callback);
    const periodic = { ticksCount: periodMs / TICK_MS, callback };
    all.add(periodic);
    if (ticks === undefined) lastMs = clock.monotonicMs();
    ticks ??= timers.every(TICK_MS, tick);
    const cancel = (): void => {
      if (!all.delete(periodic) || all.size > 0) return;
      ticks?.cancel();
      ticks = undefined;
    };
    return { cancel };
  };
  return { ...timers, every };
}
