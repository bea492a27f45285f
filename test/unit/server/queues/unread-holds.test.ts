import { expect, test } from "vitest";
import { UnreadHolds } from "../../../../src/server/queues/monitor/unread-holds.ts";

test("old records that arrive with their group, as in a restore, are not judged by an earlier answer", async () => {
  let nowMs = 0;
  const links = { ask: async () => new Map([[0, {}]]) };
  const holds = new UnreadHolds({ monotonicMs: () => nowMs }, links, 300_000);
  await holds.ask([1]);
  nowMs += 1_000;
  const restored = { topicId: "restored", partition: 0 };
  expect(holds.needs(restored, 10, 1)).toBe(true);
  await holds.ask([1]);
  expect(holds.needs(restored, 10, 1)).toBe(false);
});
