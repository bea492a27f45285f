import { expect, test } from "vitest";
import type { TaskStatus } from "../../../src/streams/index.ts";
import { WaitRows } from "../../../src/streams/runtime/core/wait-rows.ts";

const MEMBER = { memberId: "m", generationId: 1 };
const AWAITED = { topic: "rates", upstreamTask: null };

function task(timeMs: number, waitingFor: TaskStatus["waitingFor"] = AWAITED): TaskStatus[] {
  const inputs = ["rates", "in"].map((topic) => ({ topic, lag: 1 }));
  return [
    {
      partition: 2,
      state: "running",
      inputs,
      eventTimesMs: { rates: timeMs },
      waitingFor,
      restoreLag: 0,
    },
  ];
}

test("a task whose event time moves reports no wait", () => {
  const waits = new WaitRows();
  expect([1, 2, 3].flatMap((timeMs) => waits.sample(task(timeMs), MEMBER, timeMs))).toEqual([]);
});

test("a row is written again in a new generation, and cleared after a write that may have failed", () => {
  const waits = new WaitRows();
  waits.sample(task(1), MEMBER, 10);
  const rows = waits.sample(task(1), MEMBER, 20);
  expect(rows).toEqual([["wait in-2", { ...MEMBER, waitingFor: AWAITED, sinceMs: 10 }]]);
  waits.onWritten(rows);
  expect(waits.sample(task(1), MEMBER, 30)).toEqual([]);
  expect(waits.sample(task(1), { ...MEMBER, generationId: 2 }, 40)).toHaveLength(1);
  expect(waits.sample([], MEMBER, 50)).toEqual([]);
  expect(waits.sample(task(2, null), MEMBER, 60)).toEqual([["wait in-2", false]]);
});
