import { expect, test } from "vitest";
import { BulkPace } from "../../../../src/server/concurrency/bulk-pace.ts";

test.each([
  [1, 0, 1],
  [30, 0, 3],
  [1, 64, 5],
  [30, 64, 7],
  [60_000, 100_000, 36],
])("a turn of %i ms with %i light batches earns %i steps", (tookMs, lightCount, stepsCount) => {
  let nowMs = 500;
  const pace = new BulkPace({ monotonicMs: () => nowMs });
  for (let count = 0; count < 1_000; count++) pace.onLightBatch(nowMs);
  const earned = pace.measureTurn();
  nowMs += tookMs;
  for (let count = 0; count < lightCount; count++) pace.onLightBatch(nowMs);
  expect(earned()).toBe(stepsCount);
});

test("a light producer counts as active for two seconds after its last batch", () => {
  const pace = new BulkPace({ monotonicMs: () => 0 });
  expect(pace.hasLightProducer(0)).toBe(false);
  pace.onLightBatch(100);
  expect([pace.hasLightProducer(2_099), pace.hasLightProducer(2_100)]).toEqual([true, false]);
});
