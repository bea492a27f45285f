import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { withSharedTicks } from "../../../../src/adapters/system/shared-ticks.ts";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function timesOf(periodsMs: number[], gapMs = 0) {
  const timers = withSharedTicks(systemTimers, { monotonicMs: () => Date.now() });
  const times = periodsMs.map(() => []);
  const running = periodsMs.map((periodMs, at) => {
    if (at > 0) vi.advanceTimersByTime(gapMs);
    return timers.every(periodMs, () => times[at].push(Date.now()));
  });
  return { running, times };
}

test("periods end at the nearest tick, unless they are no whole number of ticks", () => {
  const { times } = timesOf([200, 250, 250, 470], 20);
  vi.advanceTimersByTime(500);
  expect(times).toEqual([[200, 400], [250, 500], [300, 550], [530]]);
});

test("after a stall, a timer runs once", () => {
  const { times } = timesOf([250]);
  vi.setSystemTime(10_000);
  vi.advanceTimersByTime(300);
  expect(times).toEqual([[10_050, 10_300]]);
});

test("the interval ends with the last timer", () => {
  const { running, times } = timesOf([50, 100]);
  expect(vi.getTimerCount()).toBe(1);
  running[0].cancel();
  running[0].cancel();
  vi.advanceTimersByTime(100);
  expect(times).toEqual([[], [100]]);
  running[1].cancel();
  expect(vi.getTimerCount()).toBe(0);
});
