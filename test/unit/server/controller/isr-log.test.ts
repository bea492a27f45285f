import { expect, test, vi } from "vitest";
import { logIsrChanges } from "../../../../src/server/controller/isr-log.ts";

test("equal ISR changes share one line, which has the reason and counts them all", () => {
  const partitions = Array.from({ length: 500 }, () => ({ isr: [1, 2] }));
  const before = { topics: new Map([["id", { name: "orders", partitions }]]) };
  const records = partitions.map((_state, partition) => {
    return {
      type: "partition-change",
      topicId: "id",
      partition,
      isr: partition < 499 ? [1] : [1, 2, 3],
    };
  });
  const info = vi.fn();
  logIsrChanges({ info }, before, records, () => "it is shutting down");
  const names = Array.from({ length: 10 }, (_name, partition) => `orders-${partition}`);
  expect(info.mock.calls).toEqual([
    ["ISR shrank", { broker: 2, reason: "it is shutting down", count: 499, partitions: names }],
    ["ISR expanded", { broker: 3, reason: "it caught up", count: 1, partitions: ["orders-499"] }],
  ]);
});
