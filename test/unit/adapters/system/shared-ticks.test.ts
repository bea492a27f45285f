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

test("periods end together, unless they are no whole number of ticks", () => {
  const { times } = timesOf([250, 250, 500, 470], 60);
  vi.advanceTimersByTime(500);
  expect(times).toEqual([[250, 500], [250, 500], [500], [650]]);
});

test("after a stall, each timer that is due runs once", () => {
  const { times } = timesOf([250, 500, 2_000]);
  vi.setSystemTime(1_000);
  vi.advanceTimersByTime(375);
  expect(times).toEqual([[1_125, 1_250], [1_125], []]);
});

test("the interval ends with the last timer", () => {
  const { running, times } = timesOf([125, 250]);
  expect(vi.getTimerCount()).toBe(1);
  running[0].cancel();
  running[0].cancel();
  vi.advanceTimersByTime(250);
  expect(times).toEqual([[], [250]]);
  running[1].cancel();
  expect(vi.getTimerCount()).toBe(0);
});
