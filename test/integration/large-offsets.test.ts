/** Offsets beyond 32 bits. A mirror is the only way to reach them without writing that many records. */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import { systemClock } from "../../src/adapters/system/system-clock.ts";
import { GrpcTransport } from "../../src/client/cluster/grpc-transport.ts";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { filler } from "../../src/mirror/core/batches.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

let cluster: Cluster;
const PATIENCE = { timeout: 30_000, interval: 50 };

beforeAll(async () => {
  const properties = {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
  };
  cluster = await startCluster({ brokers: 1, properties });
});
afterAll(() => cluster.stop());

async function createAt(admin: Admin, topic: string, startOffset: number): Promise<void> {
  const { hostname: host, port } = new URL(`grpc://${cluster.bootstrapServers[0]}`);
  const connection = new GrpcTransport(systemClock).connect({ host, port: Number(port) });
  onTestFinished(() => connection.close());
  const options = { timeoutMs: PATIENCE.timeout };
  const followed = {
    name: topic,
    topicId: "",
    state: "",
    source: { clusterId: "source", topicId: topic },
    partitionsCount: 1,
    sourceEpoch: 0,
    settings: {},
    replicationFactor: 1,
    overrides: {},
  };
  const created = await connection.call(
    "FollowTopics",
    { topics: [followed], validateOnly: false },
    options,
  );
  expect(created.topics[0]?.error).toBeNull();
  const topicId = (await admin.describeTopics([topic]))[0]?.id as string;
  const batches = filler(0, startOffset, 0, nativeCodecs.crc32c);
  const partitions = [{ topic, topicId, partition: 0, baseOffset: 0, batches, startOffset }];
  await vi.waitFor(async () => {
    const appended = await connection.call("MirrorBatches", { partitions }, options);
    expect(appended.partitions[0]?.error).toBeNull();
  }, PATIENCE);
  await connection.call("SwitchMirrors", { action: "failover", topicIds: [topicId] }, options);
}

it.each([31, 32])("transactions, recovery, groups and queues cross offset 2^%i", async (bits) => {
  const [topic, start] = [`bits-${bits}`, 2 ** bits - 2];
  const options = { bootstrapServers: cluster.bootstrapServers };
  await using admin = new Admin(options);
  await createAt(admin, topic, start);
  await using producer = new Producer({ ...options, transactionalId: topic });
  const records = [{ value: "a" }, { value: "b" }, { value: "c" }];
  await producer.transaction((tx) => tx.sendBatch(topic, records));
  const aborted = producer.transaction(async (tx) => {
    await tx.sendBatch(topic, records);
    throw new Error("abort");
  });
  await expect(aborted).rejects.toThrow("abort");
  await producer.transaction((tx) => tx.sendBatch(topic, records));
  await cluster.killBroker(1);
  await cluster.startBroker(1);
  const committed = [0, 1, 2, 8, 9, 10].map((delta) => start + delta);

  const reading = { ...options, autoOffsetReset: "earliest" } as const;
  await using consumer = new Consumer({ ...reading, groupId: topic });
  await consumer.subscribe({ topics: [topic] });
  const read: number[] = [];
  for await (const { offset } of consumer) if (read.push(offset) === committed.length) break;
  expect(read).toEqual(committed);
  await consumer.close();
  expect((await admin.listGroupOffsets(topic))[0]?.offset).toBeGreaterThanOrEqual(start + 10);

  const jobs: number[] = [];
  await using queue = new QueueConsumer({ ...reading, groupId: `queue-${bits}`, topics: [topic] });
  void queue.run({ eachMessage: ({ offset }) => void jobs.push(offset) });
  await vi.waitFor(() => expect(jobs).toEqual(expect.arrayContaining(committed)), PATIENCE);

  const brokers = [...cluster.kafkaBootstrapServers];
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING }).consumer({
    groupId: `kafka-${bits}`,
    maxWaitTimeInMs: 100,
  });
  onTestFinished(() => kafka.disconnect());
  const fetched: number[] = [];
  await kafka.subscribe({ topic, fromBeginning: true });
  await kafka.run({
    eachMessage: async ({ message }) => void fetched.push(Number(message.offset)),
  });
  await vi.waitFor(() => expect(fetched).toEqual(committed), PATIENCE);
});
