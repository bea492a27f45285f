import { expect, it } from "vitest";
import { isConfirmedSoon } from "../../../../src/server/quorum/clock-confirmation.ts";

it.each([
  [2_500, true, 2_500],
  [Infinity, false, 5_000],
])("waits a limited time for a confirmation after %d ms", async (atMs, isConfirmed, waitedMs) => {
  let nowMs = 0;
  const clock = { isUnconfirmed: true };
  const sleep = async (ms: number) => {
    nowMs += ms;
    clock.isUnconfirmed = nowMs < atMs;
  };
  expect(await isConfirmedSoon({ clock, timers: { sleep } } as never)).toBe(isConfirmed);
  expect(nowMs).toBe(waitedMs);
});
