// kafkajs never recovers from UNKNOWN_PRODUCER_ID, so a log must accept a producer that it has forgotten.
import { type Admin, Kafka, logLevel, type Producer } from "kafkajs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { RawClient, rawBatch } from "../../tools/support/raw-client.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";

const TIMEOUT_MS = 90_000;

let cluster: Awaited<ReturnType<typeof startCluster>>;
let admin: Admin;
let producer: Producer;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3 });
  const kafka = new Kafka({
    brokers: cluster.kafkaBootstrapServers.slice(0, 1),
    logLevel: logLevel.NOTHING,
  });
  admin = kafka.admin();
  producer = kafka.producer({ idempotent: true, retry: { retries: 30, maxRetryTime: 500 } });
  await Promise.all([admin.connect(), producer.connect()]);
}, TIMEOUT_MS);

afterAll(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await cluster.stop();
}, TIMEOUT_MS);

async function createTopic(topic: string, replicas: number[]): Promise<void> {
  const configEntries = [
    { name: "min.insync.replicas", value: "1" },
    { name: "unclean.leader.election.enable", value: "true" },
  ];
  const replicaAssignment = [{ partition: 0, replicas }];
  await admin.createTopics({ topics: [{ topic, replicaAssignment, configEntries }] });
}

/** Returns the record's offset. */
async function send(topic: string): Promise<string | undefined> {
  return (await producer.send({ topic, messages: [{ value: "x" }] }))[0]?.baseOffset;
}

it("a producer continues after its topic was created again", { timeout: TIMEOUT_MS }, async () => {
  const topic = "recreated";
  await createTopic(topic, [2]);
  expect([await send(topic), await send(topic)]).toEqual(["0", "1"]);
  await admin.deleteTopics({ topics: [topic] });
  await createTopic(topic, [1]);
  expect([await send(topic), await send(topic)]).toEqual(["0", "1"]);
});

it("the gRPC listener tells a producer that it is forgotten", { timeout: TIMEOUT_MS }, async () => {
  const topic = "strict";
  const raw = new RawClient(cluster.portsOf(1).grpcPort);
  const produce = (baseSequence: number): ReturnType<RawClient["produceOnceLed"]> => {
    const batch = rawBatch([{ value: "x" }], { producerId: 999, producerEpoch: 0, baseSequence });
    return raw.produceOnceLed({ topic, batch });
  };
  try {
    await createTopic(topic, [1]);
    expect((await produce(0)).error).toBeNull();
    await admin.deleteTopics({ topics: [topic] });
    await createTopic(topic, [1]);
    expect((await produce(1)).error?.code).toBe("UNKNOWN_PRODUCER_ID");
  } finally {
    raw.close();
  }
});

it("a producer continues after an unclean election", { timeout: TIMEOUT_MS }, async () => {
  const topic = "unclean";
  await createTopic(topic, [2, 3]);
  await cluster.stopBroker(3);
  expect([await send(topic), await send(topic)]).toEqual(["0", "1"]);
  await cluster.killBroker(2);
  await cluster.startBroker(3);
  await eventually("broker 3 leads", async () => {
    const metadata = await admin.fetchTopicMetadata({ topics: [topic] }).catch(() => undefined);
    return metadata?.topics[0]?.partitions[0]?.leader === 3;
  });
  expect([await send(topic), await send(topic)]).toEqual(["0", "1"]);
});

it("a producer continues after its cluster was wiped", { timeout: TIMEOUT_MS }, async () => {
  await using own = await startCluster({ brokers: 1 });
  const kafka = new Kafka({ brokers: [...own.kafkaBootstrapServers], logLevel: logLevel.NOTHING });
  const old = kafka.producer({ idempotent: true, retry: { retries: 30, maxRetryTime: 500 } });
  const write = async () =>
    (await old.send({ topic: "wiped", messages: [{ value: "x" }] }))[0]?.baseOffset;
  const create = async () => {
    const ownAdmin = kafka.admin();
    await ownAdmin.createTopics({ topics: [{ topic: "wiped", numPartitions: 1 }] });
    await ownAdmin.disconnect();
  };
  await create();
  await old.connect();
  try {
    expect([await write(), await write()]).toEqual(["0", "1"]);
    await own.killBroker(1);
    await own.wipeBroker(1);
    await own.startBroker(1);
    await create();
    expect([await write(), await write()]).toEqual(["0", "1"]);
  } finally {
    await old.disconnect();
  }
});

it("other records under a used sequence are no retry", { timeout: TIMEOUT_MS }, async () => {
  const name = "reused";
  await createTopic(name, [1]);
  await send(name);
  const raw = new RawKafkaClient(cluster.portsOf(1).kafkaPort);
  /** Returns the error code, or else the offset. Each batch has new timestamps. */
  const produce = async (baseSequence: number, value: string) => {
    const began = Date.now();
    await eventually("the clock moves", () => Date.now() > began);
    const records = rawBatch([{ value }], { producerId: 999, producerEpoch: 0, baseSequence });
    const topicData = [{ name, partitionData: [{ index: 0, records }] }];
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData };
    const [answer] = (await raw.ask("Produce", 9, request)).responses[0].partitionResponses;
    return answer.errorCode === 0 ? answer.baseOffset : `error ${answer.errorCode}`;
  };
  try {
    expect([await produce(32, "b"), await produce(32, "b")]).toEqual([1, 1]);
    expect(await produce(32, "a")).toBe("error 45");
    for (let sequence = 33; sequence < 40; sequence++) await produce(sequence, "later");
    expect([await produce(33, "a"), await produce(39, "later")]).toEqual(["error 45", 8]);
  } finally {
    raw.socket.destroy();
  }
});
