import { expect, test } from "vitest";
import { measureTurn } from "../../../../src/server/concurrency/bulk-steps.ts";

test.each([
  [1, 0, 1],
  [30, 0, 3],
  [1, 64, 5],
  [30, 64, 7],
  [60_000, 100_000, 36],
])("a turn of %i ms with %i light batches earns %i steps", (tookMs, lightCount, stepsCount) => {
  let nowMs = 500;
  const light = { activeUntilMs: 0, batchesCount: 1_000 };
  const ports = { clock: { monotonicMs: () => nowMs }, turns: { light } };
  const earned = measureTurn(ports, { usual: 10, longest: 200 });
  nowMs += tookMs;
  light.batchesCount += lightCount;
  expect(earned()).toBe(stepsCount);
});
