/** How `transform` ends its transactions, on one broker. */

import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { Admin, Consumer, Producer, type ProducerOptions } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

let cluster: Cluster;
let admin: Admin;
const PATIENCE = { timeout: 120_000, interval: 20 };

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 1,
    properties: {
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
    },
  });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
});
afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

/** Starts to copy one message, with an interval that no test waits for. Resolves when it is sent. */
async function copying(name: string, how: string, options: Partial<ProducerOptions> = {}) {
  const { bootstrapServers } = cluster;
  await admin.createTopics([name, `${name}-out`].map((each) => ({ name: each, partitions: 1 })));
  await using source = new Producer({ bootstrapServers });
  await source.send({ topic: name, value: "a" });
  const producer = new Producer({ bootstrapServers, transactionalId: name, ...options });
  const consumer = new Consumer({ bootstrapServers, groupId: name, autoOffsetReset: "earliest" });
  onTestFinished(async () => {
    await consumer.close();
    await producer.close();
  });
  if (how === "assign") await consumer.assign([{ topic: name, partition: 0 }]);
  else await consumer.subscribe({ topics: [name] });
  const outcomes: string[] = [];
  producer.on("transaction", ({ outcome }) => outcomes.push(outcome));
  let sentCount = 0;
  const running = consumer.transform({
    producer,
    commitIntervalMs: 600_000,
    eachMessage: async ({ value }, tx) => {
      await tx.send({ topic: `${name}-out`, value });
      sentCount++;
      // The handler is still running when the test goes on.
      await sleep(100);
    },
  });
  await vi.waitUntil(() => sentCount > 0, PATIENCE);
  return { consumer, producer, outcomes, running };
}

function committed(groupId: string): Promise<number[]> {
  return admin
    .listGroupOffsets(groupId, { requireStable: true })
    .then((offsets) => offsets.map(({ offset }) => offset));
}

it.each(["subscribe", "assign"])("close commits the open transaction after %s", async (how) => {
  const { consumer, outcomes, running } = await copying(`close-${how}`, how);
  await consumer.close();
  expect(outcomes).toEqual(["committed"]);
  await running;
  await expect.poll(() => committed(`close-${how}`), PATIENCE).toEqual([1]);
});

it("unsubscribe commits, and the transform continues with the next subscription", async () => {
  const { consumer, outcomes, running } = await copying("again", "subscribe");
  await consumer.unsubscribe();
  expect(outcomes).toEqual(["committed"]);
  await consumer.subscribe({ topics: ["again"] });
  expect(consumer.position({ topic: "again", partition: 0 })).toBe(1);
  await Promise.all([consumer.close(), running]);
});

it("a transaction commits before its timeout, whatever the interval is", async () => {
  const { outcomes } = await copying("interval", "subscribe", { transactionTimeoutMs: 2_000 });
  await expect.poll(() => outcomes, PATIENCE).toContain("committed");
});

it("closing the producer ends the transform, and the consumer is back at its last commit", async () => {
  const { consumer, producer, outcomes, running } = await copying("gone", "subscribe");
  const ended = expect(running).rejects.toMatchObject({ cause: { code: "CLOSED" } });
  await producer.close();
  await ended;
  expect([outcomes, consumer.position({ topic: "gone", partition: 0 })]).toEqual([["aborted"], 0]);
});
