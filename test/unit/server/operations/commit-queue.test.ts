import { expect, test } from "vitest";
import {
  CommitQueue,
  type Queued,
} from "../../../../src/server/operations/produce/commit-queue.ts";

test("a sender of small batches gets its share throughout a round of large ones", () => {
  const queue = new CommitQueue<Queued>();
  for (let sender = 0; sender < 100; sender++) queue.add({ sender, bytes: 1_000_000 });
  // Each sender adds a batch for every one that is served.
  const serve = (): Queued => {
    const next = queue.take()!;
    queue.add(next);
    return next;
  };
  serve();
  for (let left = 2; left > 0; left--) queue.add({ sender: "small", bytes: 100_000 });
  for (let step = 0; step < 10; step++) {
    const small = Array.from({ length: 33 }, serve).filter(({ sender }) => sender === "small");
    expect(small.length).toBeOneOf([2, 3, 4]);
  }
  expect([queue.takeAll(() => true).length, queue.isEmpty]).toEqual([102, true]);
});
