import { expect, test } from "vitest";
import { judgeOffset, type PlacedPosition } from "../../../../src/core/group/mirrored.ts";
import {
  decodeOffsetValue,
  encodeOffsetValue,
} from "../../../../src/core/group/offsets-topic/records.ts";

test.each([
  ["on the mirror, with a slow clock", "local", { commitTimestampMs: 1, mirrorSinceMs: 50 }],
  ["before the mirror, with a fast clock", "write", { commitTimestampMs: 99 }],
])("a reloaded commit with its own retention time, made %s, is judged %s", (_, verdict, times) => {
  const commit = { offset: 9, leaderEpoch: -1, metadata: "", expireTimestampMs: 500, topicId: "t" };
  const value = decodeOffsetValue(encodeOffsetValue({ ...commit, ...times }));
  expect(value.expireTimestampMs).toBe(500);
  const position = { offset: 4, sinceMs: 50 } as PlacedPosition;
  expect(judgeOffset({ value, pendingCount: 0, transactional: [] }, position)).toBe(verdict);
});

test("a probe replaces neither a missing offset nor one from before the mirror", () => {
  const probe = { offset: 4, sinceMs: 50, readAtMs: 0 } as PlacedPosition;
  const older = { value: { offset: 9 }, pendingCount: 0, transactional: [] } as never;
  expect([judgeOffset(undefined, probe), judgeOffset(older, probe)]).toEqual(["skip", "skip"]);
});
