/** Transactions against deletion, compaction, restarts and an operator's repairs, on one broker. */

import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { Admin, Consumer, Producer, type Transaction } from "../../src/client/index.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../src/core/model/internal-topics.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";

let cluster: Cluster;
let admin: Admin;
const PATIENCE = { timeout: 30_000, interval: 50 };

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 1,
    properties: {
      "log.cleaner.backoff.ms": "50",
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

function command(...words: string[]) {
  return ottla([...words, "-b", cluster.bootstrapServers.join(",")]);
}

function producerOf(transactionalId: string): Producer {
  const producer = new Producer({ bootstrapServers: cluster.bootstrapServers, transactionalId });
  onTestFinished(() => producer.close());
  return producer;
}

/** Begins a kafkajs transaction, which unlike the SDK's can stay open after it has sent offsets. */
async function begin(transactionalId: string) {
  const brokers = [...cluster.kafkaBootstrapServers];
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { initialRetryTime: 20 } });
  const producer = kafka.producer({ transactionalId });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  return await producer.transaction();
}

async function beginWithOffset(id: string, group: string, topic: string, offset: number) {
  const transaction = await begin(id);
  const topics = [{ topic, partitions: [{ partition: 0, offset: String(offset) }] }];
  await transaction.sendOffsets({ consumerGroupId: group, topics });
  return transaction;
}

/** The values up to the last stable offset. */
async function readCommitted(topic: string): Promise<string[]> {
  const { bootstrapServers } = cluster;
  await using consumer = new Consumer({ bootstrapServers, autoOffsetReset: "earliest" });
  const where = { topic, partition: 0 };
  const [end] = await admin.listOffsets([{ ...where, offset: "end" }], {
    isolationLevel: "read_committed",
  });
  await consumer.assign([where]);
  const values: string[] = [];
  const reading = (async () => {
    for await (const { value } of consumer) values.push(String(value));
  })();
  await vi.waitUntil(() => (consumer.position(where) ?? -1) >= (end?.offset ?? 0), PATIENCE);
  await consumer.close();
  await reading;
  return values;
}

it.each([
  ["commit", ["b", "c", "after"]],
  ["abort", ["after"]],
] as const)("a log may start inside the batch of an open transaction: %s", async (end, values) => {
  const topic = `inside-${end}`;
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  const transaction = await begin(topic);
  await transaction.send({ topic, messages: ["a", "b", "c"].map((value) => ({ value })) });
  await admin.deleteRecords([{ topic, partition: 0, beforeOffset: 1 }]);
  await producerOf(`${topic}-2`).transaction((tx) => tx.send({ topic, value: "after" }));

  const { bootstrapServers } = cluster;
  await using consumer = new Consumer({ bootstrapServers, autoOffsetReset: "earliest" });
  await consumer.assign([{ topic, partition: 0 }]);
  const read: string[] = [];
  const reading = (async () => {
    for await (const { value } of consumer) if (read.push(String(value)) === values.length) break;
  })();
  expect(await readCommitted(topic)).toEqual([]);
  expect(read).toEqual([]);
  await transaction[end]();
  await reading;
  expect(read).toEqual(values);
});

it("group explain names the transaction that has the group's offsets", async () => {
  await admin.createTopics([{ name: "pending", partitions: 1 }]);
  await admin.alterGroupOffsets("pending", [{ topic: "pending", partition: 0, offset: 0 }]);
  const other = await beginWithOffset("a-other", "other", "pending", 1);
  const holder = await beginWithOffset("holder", "pending", "pending", 1);
  await expect(admin.listGroupOffsets("pending", { requireStable: true })).rejects.toMatchObject({
    code: "UNSTABLE_OFFSET_COMMIT",
  });
  const explain = async () => (await command("group", "explain", "pending")).stdout;
  await expect.poll(explain, PATIENCE).toContain("pending in the open transaction of holder,");
  await holder.abort();
  expect(await explain()).not.toContain("transaction");
  await other.abort();
});

it("compaction and a restart change no transactional offset", async () => {
  const topic = "compacted";
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  const at = (offset: number) => [{ topic, partition: 0, offset }];
  const producer = producerOf("compacted");
  const commit = (groupId: string, offset: number) =>
    producer.transaction((tx: Transaction) => tx.sendOffsets(at(offset), { groupId }));
  for (let offset = 1; offset <= 10; offset++) await commit("committed", offset);
  await commit("aborted", 1);
  await (await beginWithOffset("aborts", "aborted", topic, 2)).abort();
  await (await beginWithOffset("aborts", "only-aborted", topic, 2)).abort();
  const overtaken = await beginWithOffset("overtaken", "overtaken", topic, 3);
  await admin.alterGroupOffsets("overtaken", at(4));
  await overtaken.commit();
  await commit("open", 5);

  const before = (await readCommitted(OFFSETS_TOPIC)).length;
  const eager = { "segment.ms": 50, "min.cleanable.dirty.ratio": 0.01, "delete.retention.ms": 0 };
  const changes = Object.entries(eager).map(
    ([key, value]) => ({ key, operation: "set", value }) as const,
  );
  await admin.alterConfigs([{ type: "topic", name: OFFSETS_TOPIC, changes }], { confirm: true });
  const count = async () => (await readCommitted(OFFSETS_TOPIC)).length;
  await expect.poll(count, PATIENCE).toBeLessThanOrEqual(before - 10);
  await beginWithOffset("open", "open", topic, 6);
  await cluster.killBroker(1);
  await cluster.startBroker(1);

  const offsetsOf = async (groupId: string) =>
    (await admin.listGroupOffsets(groupId, { requireStable: true })).map(({ offset }) => offset);
  const groups = ["committed", "aborted", "only-aborted", "overtaken"];
  expect(await Promise.all(groups.map(offsetsOf))).toEqual([[10], [1], [], [4]]);
  await expect(offsetsOf("open")).rejects.toMatchObject({ code: "UNSTABLE_OFFSET_COMMIT" });
  await admin.abortTransaction("open");
  await expect.poll(() => offsetsOf("open"), PATIENCE).toEqual([5]);
});

it("the command finds and aborts a transaction that its coordinator has lost", async () => {
  const topic = "hanging";
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  await (await begin("lost")).send({ topic, messages: [{ value: "stuck" }] });
  await admin.deleteTopics([TRANSACTION_STATE_TOPIC], { internal: true });
  await producerOf("later").transaction((tx) => tx.send({ topic, value: "later" }));
  expect(await readCommitted(topic)).toEqual([]);

  const listed = await command("transaction", "list", "--hanging", "--output", "json");
  expect(jsonLines(listed.stdout)).toMatchObject([{ topic, partition: 0, startOffset: 0 }]);
  const where = ["--partition", "hanging:0", "--start-offset", "0"];
  expect(await command("transaction", "abort", ...where)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Aborted the transaction of producer \d+ in hanging-0\.\n$/),
  });
  expect(await readCommitted(topic)).toEqual(["later"]);
});
