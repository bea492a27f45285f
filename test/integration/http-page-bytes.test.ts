/** The bytes that leaders send for a paged read, against the bytes that the topic stores. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { bytesOut } from "../../bench/sweep/costs.ts";
import { readGrpc, readPages, readRestProxy } from "../../bench/sweep/gateway/readers.ts";
import { orderOf } from "../../bench/sweep/orders.ts";
import { LeaderClient, Overtaken } from "../../src/api/services/gateway/read/leader-client.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 2, voters: 1 });
});
afterAll(() => cluster.stop());

describe.each([
  { topic: "large", partitions: 3, count: 6_000, perSend: 3_000, compressionType: "none" },
  { topic: "compressed", partitions: 3, count: 6_000, perSend: 3_000, compressionType: "zstd" },
  { topic: "small", partitions: 12, count: 1_200, perSend: 20, compressionType: "none" },
] as const)("$topic batches", ({ compressionType, count, partitions, perSend, topic }) => {
  let storedBytes = 0;
  beforeAll(async () => {
    await using admin = new Admin(cluster.clientOptions);
    await admin.createTopics([{ name: topic, partitions, replicationFactor: 1 }]);
    await using producer = new Producer({ ...cluster.clientOptions, compressionType });
    for (let from = 0; from < count; from += perSend) {
      const orders = Array.from({ length: perSend }, (_, at) => orderOf(from + at));
      const records = orders.map((each) => ({ key: each.customer, value: JSON.stringify(each) }));
      await producer.sendBatch(topic, records);
    }
    const sizes = await Promise.all(cluster.brokerIds.map((id) => admin.describeReplicaSizes(id)));
    for (const each of sizes.flat()) if (each.topic === topic) storedBytes += each.sizeBytes;
  });

  const pages = (query: Record<string, string>) => async () =>
    (await readPages(cluster, topic, query)).returned;

  test.each([
    ["pages", pages({})],
    ["backward pages", pages({ order: "newest" })],
    ["pages of a search", pages({ filter: "value.total >= 0", limit: "250" })],
    ["the REST Proxy", () => readRestProxy(cluster, { topic, partitions }, 10_000)],
    ["Read", () => readGrpc(cluster, topic)],
  ])("are fetched about once by %s", async (_name, read) => {
    const before = await bytesOut(cluster, topic);
    expect(await read()).toBe(count);
    const ratio = ((await bytesOut(cluster, topic)) - before) / storedBytes;
    expect(ratio).toBeGreaterThan(0.9);
    expect(ratio).toBeLessThan(1.2);
  });
});

test("a fetch brings only the batches that it asks for, and tells when their offsets are gone", async () => {
  const topic = "exact";
  await using admin = new Admin(cluster.clientOptions);
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  await using producer = new Producer(cluster.clientOptions);
  for (let count = 0; count < 5; count++) await producer.send({ topic, value: "v" });
  const topicId = (await admin.listTopics()).find(({ name }) => name === topic)?.id ?? "";
  const leaders = new LeaderClient(cluster.clientOptions);
  onTestFinished(() => leaders.close());
  const call = { isolation: "read_committed", signal: new AbortController().signal } as const;
  const request = { topic, topicId, partition: 0, from: 1, to: 3, moreBytes: () => 1 };
  const { batches } = await leaders.batches(request, call);
  expect(batches.map(({ header }) => header.baseOffset)).toEqual([1, 2]);
  const recreated = { ...request, topicId: "AAAAAAAAAAAAAAAAAAAAAg" };
  await expect(leaders.batches(recreated, call)).rejects.toBeInstanceOf(Overtaken);
  await admin.deleteRecords([{ topic, partition: 0, beforeOffset: 2 }]);
  await expect(leaders.batches(request, call)).rejects.toBeInstanceOf(Overtaken);
});
