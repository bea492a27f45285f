import { expect, it } from "vitest";
import { CommitInterval } from "../../../src/streams/runtime/core/commit-interval.ts";

it("grows behind a backlog, and returns to its minimum after an abort or near the end", () => {
  const interval = new CommitInterval(100, 500);
  const behind = [0, 10, 30, 70, 120, 120, 130].map((processed) => interval.next(processed, 1_000));
  expect(behind).toEqual([100, 200, 400, 500, 500, 100, 200]);
  expect(interval.next(150, 40)).toBe(100);
});
