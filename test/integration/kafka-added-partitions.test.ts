/** kafkajs starts at the end by default, and still reads a partition that is added later in full. */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";

let cluster: Cluster;
let kafka: Kafka;

beforeAll(async () => {
  const properties = { "group.initial.rebalance.delay.ms": "0" };
  cluster = await startCluster({ brokers: 3, properties });
  kafka = new Kafka({ brokers: [...cluster.kafkaBootstrapServers], logLevel: logLevel.NOTHING });
});

afterAll(() => cluster.stop());

async function member(groupId: string, topic: string) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
  const values: string[] = [];
  let fetchesCount = 0;
  consumer.on(consumer.events.FETCH, () => fetchesCount++);
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ message }) => void values.push(String(message.value)),
  });
  await eventually("it has fetched", () => fetchesCount > 0);
  return { consumer, values };
}

it("reads an added partition from its oldest record, although it has committed nothing", async () => {
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await using producer = new Producer({ bootstrapServers });
  const topic = "orders";
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  await producer.send({ topic, value: "before" });
  await (await member("billing", topic)).consumer.disconnect();

  await admin.createPartitions({ topic, partitions: 3 });
  await using later = new Producer({ bootstrapServers });
  for (const value of ["deleted", "kept"]) await later.send({ topic, partition: 1, value });
  await later.send({ topic, partition: 2, value: "first" });
  await admin.deleteRecords([{ topic, partition: 1, beforeOffset: 1 }]);

  const { consumer, values } = await member("billing", topic);
  await eventually("both records arrive", () => values.length >= 2);
  expect(values.sort((a, b) => a.localeCompare(b))).toEqual(["first", "kept"]);
  expect(await admin.listGroupOffsets("billing")).toEqual([]);
  await consumer.disconnect();

  const newcomer = await member("audit", topic);
  await later.send({ topic, partition: 2, value: "second" });
  await eventually("the new record arrives", () => newcomer.values.includes("second"));
  expect(newcomer.values).toEqual(["second"]);
  await newcomer.consumer.disconnect();
});
