import { expect, test } from "vitest";
import { CommitWindow, type WindowEntry } from "../../../../src/core/replica/commit-window.ts";

const BATCH_BYTES = 256 * 1024;

/** A flood in virtual time, over a path with a bandwidth and a fixed delay. */
function flood() {
  const window = new CommitWindow();
  const sent: { readonly entry: WindowEntry; readonly dueMs: number }[] = [];
  let [nowMs, freeMs] = [0, 0];
  return (bytesPerMs: number, delayMs: number, forMs = 40_000) => {
    let [bytes, longestMs] = [0, 0];
    for (const endMs = nowMs + forMs; nowMs < endMs;) {
      while (!window.isFull) {
        freeMs = Math.max(freeMs, nowMs) + BATCH_BYTES / bytesPerMs;
        sent.push({ entry: window.add(BATCH_BYTES, nowMs), dueMs: freeMs + delayMs });
      }
      const { dueMs, entry } = sent.shift()!;
      nowMs = Math.max(nowMs, dueMs);
      window.commit(entry, nowMs);
      bytes += entry.bytes;
      longestMs = Math.max(longestMs, nowMs - entry.appendedMs);
    }
    return { usedShare: bytes / forMs / bytesPerMs, longestMs };
  };
}

test.each([
  ["a fast link", 100_000, 2, 100],
  ["a slow link", 2_000, 2, 1_500],
  ["a distant follower", 40_000, 150, 800],
  ["a slow fsync", 10_000, 500, 2_500],
])("%s is kept busy with a short queue, whatever came before", (_, rate, delayMs, mostMs) => {
  for (const earlierDelayMs of [1, 700]) {
    const run = flood();
    run(50_000, earlierDelayMs);
    run(rate, delayMs);
    const { longestMs, usedShare } = run(rate, delayMs);
    expect(usedShare).toBeGreaterThan(0.9);
    expect(longestMs).toBeLessThan(mostMs);
  }
});

test("light traffic does not shrink the window, and an idle one is not stalled", () => {
  const window = new CommitWindow();
  const { limitBytes } = window;
  window.commit(window.add(100, 0), 5);
  window.add(100, 60_000);
  expect([window.limitBytes, window.isStalled(60_001)]).toEqual([limitBytes, false]);
});
