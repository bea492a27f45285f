/** Several partitions at once in a group: what is committed, what a rebalance waits for, and how long. */
import { expect, it } from "vitest";
import { bytesOut } from "../../../bench/sweep/costs.ts";
import { writeBacklog } from "../../../bench/sweep/orders.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import {
  fill,
  makeTopic,
  Seen,
  type TextMessage,
  textConsumer,
  Worker,
} from "../../support/consume.ts";
import { admin, bootstrapServers, cluster, producer } from "./cluster.ts";

/** A handler that stands still at one message until it is let go. */
class Gate {
  readonly seen = new Seen();
  held: TextMessage | undefined;
  #open: () => void = () => undefined;
  readonly #opened = new Promise<void>((resolve) => {
    this.#open = resolve;
  });
  readonly #at: { readonly partition: number; readonly offset: number };

  constructor(at: { readonly partition: number; readonly offset: number }) {
    this.#at = at;
  }

  open(): void {
    this.#open();
  }

  readonly handle = async (message: TextMessage): Promise<void> => {
    if (message.partition === this.#at.partition && message.offset === this.#at.offset) {
      this.held = message;
      await this.#opened;
      this.held = undefined;
    }
    this.seen.add("A", message);
  };
}

function noFailure({ error }: { readonly error: unknown }): void {
  throw error;
}

it("commits what handlers are done with, and a rebalance waits for what they are at", async () => {
  await makeTopic(admin, "side", 4);
  await fill(producer, "side", 4, 10);
  const options = { bootstrapServers, groupId: "side" };
  const gate = new Gate({ partition: 1, offset: 3 });
  const a = textConsumer(options);
  await a.subscribe({ topics: ["side"] });
  const running = a.run({
    partitionsConsumedConcurrently: 4,
    eachMessage: gate.handle,
    onError: noFailure,
  });
  await eventually(
    "all others are done",
    () => gate.seen.messages.length === 33 && gate.held !== undefined,
  );
  const committedBy = async () => (await a.committed()).map(({ offset }) => offset);
  await eventually("what is done is committed, and no more", async () => {
    await a.commit();
    return (await committedBy()).join() === "10,3,10,10";
  });
  // With the default assignors everything is given up first.
  const b = textConsumer(options);
  const worker = new Worker("B", b, gate.seen);
  const joined = b.subscribe({ topics: ["side"] });
  await eventually("the group waits for A", async () => {
    const [group] = await admin.describeGroups(["side"]);
    return group?.state === "PreparingRebalance";
  });
  await fill(producer, "side", 4, 10, 10);
  expect(gate.held).toBeDefined();
  expect(b.assignment()).toEqual([]);
  gate.open();
  await joined;
  await eventually("all is handled", () => gate.seen.isComplete("side", 4, 20));
  expect(b.assignment()).toHaveLength(2);
  await Promise.all([worker.stop(), a.close()]);
  await running;
  expect(gate.seen.duplicatesCount).toBe(0);
});

it("a handler that hangs makes its consumer leave, whatever the others do", async () => {
  await makeTopic(admin, "hangs", 2);
  await fill(producer, "hangs", 2, 5);
  const options = { bootstrapServers, groupId: "hangs" };
  const gate = new Gate({ partition: 0, offset: 2 });
  const a = textConsumer({ ...options, maxPollIntervalMs: 6_000 });
  const lost: number[] = [];
  await a.subscribe({
    topics: ["hangs"],
    onLost: (partitions) => {
      lost.push(partitions.length);
    },
  });
  const running = a.run({
    partitionsConsumedConcurrently: 2,
    eachMessage: gate.handle,
    onError: noFailure,
  });
  await eventually("it has lost its partitions", () => lost.length > 0);
  expect(lost).toEqual([2]);
  expect(gate.held).toBeDefined();
  const worker = new Worker("B", textConsumer(options), gate.seen);
  await worker.consumer.subscribe({ topics: ["hangs"] });
  expect(worker.partitions).toHaveLength(2);
  await eventually("B gets what A was at", () =>
    gate.seen.by("B").some(({ offset, partition }) => partition === 0 && offset === 2),
  );
  // A asks for more all the time, and is out as long as its handler hangs.
  expect(a.groupMetadata()).toBeUndefined();
  gate.open();
  await eventually("A is back", () => a.assignment().length === 1);
  await Promise.all([a.close(), worker.stop()]);
  await running;
});

it("closing waits for the handlers, and commits what they did", async () => {
  await makeTopic(admin, "closing", 3);
  await fill(producer, "closing", 3, 4);
  const options = { bootstrapServers, groupId: "closing" };
  const gate = new Gate({ partition: 2, offset: 3 });
  const a = textConsumer(options);
  await a.subscribe({ topics: ["closing"] });
  const running = a.run({
    partitionsConsumedConcurrently: 3,
    eachMessage: gate.handle,
    onError: noFailure,
  });
  await eventually(
    "all but one are done",
    () => gate.seen.messages.length === 11 && gate.held !== undefined,
  );
  const closed = a.close();
  gate.open();
  await Promise.all([closed, running]);
  expect(gate.seen.messages).toHaveLength(12);
  const committed = await admin.listGroupOffsets("closing");
  expect(committed.map(({ offset }) => offset)).toEqual([4, 4, 4]);
});

it.each([
  ["once-by-key", { orderBy: "key", concurrency: 64 }],
  ["once-by-partition", { partitionsConsumedConcurrently: 8 }],
] as const)("fetches each record of a backlog once: %s", async (topic, mode) => {
  const count = 20_000;
  const storedBytes = await writeBacklog(cluster, { topic, partitions: 6, count, lanes: 2 });
  await using consumer = textConsumer({ bootstrapServers, groupId: topic, fetchMaxBytes: 1 << 20 });
  await consumer.subscribe({ topics: [topic] });
  let handledCount = 0;
  const eachMessage = async () => void handledCount++;
  const running = consumer.run({ ...mode, eachMessage, onError: noFailure });
  await eventually("all is handled", () => handledCount === count);
  expect((await bytesOut(cluster, topic)) / storedBytes).toBeCloseTo(1, 1);
  await consumer.close();
  await running;
});

it("feeds a free handler while the others hold partitions whose batches exceed their share", async () => {
  const [partitionsCount, batchesCount, length] = [24, 4, 30];
  await makeTopic(admin, "held", partitionsCount);
  const value = "v".repeat(1000);
  for (let partition = 0; partition < partitionsCount; partition++) {
    for (let batch = 0; batch < batchesCount; batch++)
      await producer.sendBatch("held", Array(length).fill({ partition, value }));
  }
  const consumer = textConsumer({
    bootstrapServers,
    fetchMaxBytes: 65_536,
    maxPartitionFetchBytes: 32_768,
  });
  const partitions = Array.from({ length: partitionsCount }, (_, partition) => partition);
  await consumer.assign(partitions.map((partition) => ({ topic: "held", partition })));
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const heldCount = partitionsCount - 3;
  let handledCount = 0;
  const running = consumer.run({
    partitionsConsumedConcurrently: heldCount + 1,
    eachMessage: ({ partition }) => (partition < heldCount ? released : void handledCount++),
    onError: noFailure,
  });
  try {
    await eventually("the rest is handled", () => handledCount === 3 * batchesCount * length);
  } finally {
    release();
    await consumer.close();
    await running;
  }
});
