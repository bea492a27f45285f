/** Runs a broker's frequent timers from one interval, so that an idle process wakes less often. */
import type { Clock, Timer, Timers } from "../../ports/clock.ts";

const TICK_MS = 50;
const LONGEST_PERIOD_MS = 2_000;

interface Periodic {
  readonly periodMs: number;
  readonly callback: () => void;
  dueMs: number;
}

/** A short period that is a whole number of ticks ends at the nearest tick. Others are left to `timers`. */
export function withSharedTicks(timers: Timers, clock: Pick<Clock, "monotonicMs">): Timers {
  const all = new Set<Periodic>();
  let ticks: Timer | undefined;
  const tick = (): void => {
    const nowMs = clock.monotonicMs();
    for (const each of all) {
      if (nowMs < each.dueMs - TICK_MS / 2) continue;
      each.dueMs = nowMs + each.periodMs;
      each.callback();
    }
  };
  const every = (periodMs: number, callback: () => void): Timer => {
    const isShared = periodMs > 0 && periodMs <= LONGEST_PERIOD_MS && periodMs % TICK_MS === 0;
    if (!isShared) return timers.every(periodMs, callback);
    const periodic = { periodMs, callback, dueMs: clock.monotonicMs() + periodMs };
    all.add(periodic);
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
