import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { untilFailure } from "../../../../../src/server/backup/restore/partition-turns.ts";

const partitions = (count: number, sizeBytes: number) =>
  Array.from({ length: count }, () => ({ backup: { sizeBytes } }));

test.each([
  [2 ** 40, 8],
  [5 * 2 ** 20, 16],
  [1_234, 64],
  [0, 64],
])("partitions of %i bytes are worked on %i at a time", async (sizeBytes, expected) => {
  let [runningCount, mostCount, doneCount] = [0, 0, 0];
  await untilFailure(partitions(200, sizeBytes), async () => {
    mostCount = Math.max(mostCount, ++runningCount);
    await nextTurn();
    runningCount--;
    doneCount++;
  });
  expect([mostCount, doneCount]).toEqual([expected, 200]);
});

test("the first failure starts no more work, and is thrown once the running work has stopped", async () => {
  let [startedCount, stoppedCount] = [0, 0];
  const all = untilFailure(partitions(20, 2 ** 30), async (_, checkRunning) => {
    const number = ++startedCount;
    await nextTurn();
    if (number === 1) throw new Error("first");
    await nextTurn();
    stoppedCount++;
    checkRunning();
  });
  await expect(all).rejects.toThrow("first");
  expect([startedCount, stoppedCount]).toEqual([8, 7]);
});
