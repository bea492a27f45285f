import { expect, it } from "vitest";
import { RateLimiter } from "../../../src/client/queue/rate-limiter.ts";

it("counts a permit from its use, so idle workers save up no burst", async () => {
  let nowMs = 0;
  const clock = {
    nowMs: () => nowMs,
    sleep: async (durationMs: number) => {
      nowMs += durationMs;
    },
  };
  const stop = new AbortController();
  const limiter = new RateLimiter({ max: 2, durationMs: 100 }, clock, stop.signal);
  await Promise.all([limiter.acquire(), limiter.acquire()]);
  const third = limiter.acquire();
  nowMs = 5_000;
  limiter.use();
  expect([await third, nowMs]).toEqual([true, 5_100]);

  const fourth = limiter.acquire();
  stop.abort();
  expect(await fourth).toBe(false);
});
