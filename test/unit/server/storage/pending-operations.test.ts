import { expect, test } from "vitest";
import { PendingOperations } from "../../../../src/server/storage/pending-operations.ts";

test("a long scan is as old as its current step, and hides no older operation", async () => {
  let nowMs = 0;
  const pending = new PendingOperations({ monotonicMs: () => nowMs, wallMs: () => nowMs });
  const ends = [];
  const unfinished = () => new Promise((resolve) => ends.push(resolve));
  let step = () => {};
  const scan = pending.watchSteps((progressed) => {
    step = progressed;
    return unfinished();
  });
  nowMs = 1_000;
  const write = pending.watch(unfinished());
  nowMs = 5_000;
  expect(pending.oldestMs()).toBe(5_000);
  step();
  expect(pending.oldestMs()).toBe(4_000);
  ends[1]();
  await write;
  nowMs = 5_100;
  expect(pending.oldestMs()).toBe(100);
  ends[0]();
  await scan;
  step();
  nowMs = 9_000;
  expect(pending.oldestMs()).toBe(0);
});
