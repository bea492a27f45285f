/** A share group on three brokers whose coordinator is killed, driven over the Kafka protocol. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";
import { type GroupCluster, startGroupCluster } from "../support/group-cluster.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

const groupId = "mail";
const memberId = "worker";
const topicName = "emails";
const PARTITIONS = [0, 1, 2];
const ACCEPT = 1;

let brokers: GroupCluster;
beforeAll(async () => {
  brokers = await startGroupCluster({ "offsets.topic.num.partitions": "1" });
});
afterAll(() => brokers.stop());

async function withBroker<Result>(
  brokerId: number,
  use: (client: RawKafkaClient) => Promise<Result>,
): Promise<Result> {
  const client = new RawKafkaClient(brokers.cluster.portsOf(brokerId).kafkaPort);
  try {
    return await use(client);
  } finally {
    client.socket.destroy();
  }
}

const retried = <Result>(attempt: () => Promise<Result>) =>
  vi.waitFor(attempt, { timeout: 120_000, interval: 50 });

const anyBroker = () => brokers.cluster.brokerIds.find((id) => brokers.cluster.isRunning(id)) ?? -1;

async function coordinatorId(): Promise<number> {
  const found = await withBroker(anyBroker(), (client) =>
    client.ask("FindCoordinator", 3, { key: groupId, keyType: 0 }),
  );
  expect(brokers.cluster.isRunning(found.nodeId)).toBe(true);
  return found.nodeId;
}

const heartbeat = (memberEpoch: number) =>
  retried(async () => {
    const request = { groupId, memberId, memberEpoch, subscribedTopicNames: [topicName] };
    const answer = await withBroker(await coordinatorId(), (client) =>
      client.ask("ShareGroupHeartbeat", 1, request),
    );
    expect(answer.errorCode).toBe(0);
    return answer;
  });

const lags = async () => {
  const request = { groups: [{ groupId, topics: null }] };
  const { groups } = await withBroker(await coordinatorId(), (client) =>
    client.ask("DescribeShareGroupOffsets", 1, request),
  );
  return groups[0]?.topics[0]?.partitions.map(({ lag, startOffset }) => [startOffset, lag]);
};

/** Acquires the partition's available records, accepts one of them, and returns their offsets. */
const work = (partitionIndex: number, accepted: number) =>
  retried(async () => {
    const metadata = await withBroker(anyBroker(), (client) =>
      client.ask("Metadata", 12, { topics: [{ name: topicName, topicId: ZERO_UUID }] }),
    );
    const { partitions = [], topicId = "" } = metadata.topics[0] ?? {};
    const leaderId = partitions.find((one) => one.partitionIndex === partitionIndex)?.leaderId;
    return await withBroker(leaderId ?? -1, async (client) => {
      const session = (shareSessionEpoch: number, offsets: readonly number[]) => {
        const acknowledgementBatches = offsets.map((offset) => ({
          firstOffset: offset,
          lastOffset: offset,
          acknowledgeTypes: [ACCEPT],
        }));
        const topics = [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }];
        return { groupId, memberId, shareSessionEpoch, topics };
      };
      const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 10, batchSize: 10 };
      const request = { ...session(0, []), ...limits, forgottenTopicsData: [] };
      const fetched = await client.ask("ShareFetch", 1, request);
      const offsets = (fetched.responses[0]?.partitions[0]?.acquiredRecords ?? []).flatMap(
        ({ firstOffset, lastOffset }) =>
          Array.from({ length: lastOffset - firstOffset + 1 }, (_, index) => firstOffset + index),
      );
      expect(offsets).toContain(accepted);
      const { responses } = await client.ask("ShareAcknowledge", 1, session(-1, [accepted]));
      expect(responses[0]?.partitions[0]?.errorCode).toBe(0);
      return offsets;
    });
  });

test("members and acknowledgements survive the coordinator, and a reset reaches the leaders", async () => {
  const { admin, cluster, producer } = brokers;
  await admin.createTopics([{ name: topicName, partitions: 3, replicationFactor: 3 }]);
  await admin.alterGroupConfigs(groupId, { "share.auto.offset.reset": "earliest" });
  await metadataApplied(cluster);
  const messages = [...PARTITIONS, ...PARTITIONS, ...PARTITIONS].map((partition) => ({
    partition,
    value: "hello",
  }));
  await producer.sendBatch(topicName, messages);
  const { assignment, memberEpoch } = await heartbeat(0);
  for (const partition of PARTITIONS) expect(await work(partition, 1)).toEqual([0, 1, 2]);
  await expect.poll(lags).toEqual(PARTITIONS.map(() => [0, 2]));
  const metrics = async () =>
    await (await fetch(`${cluster.httpUrlOf(await coordinatorId())}/metrics`)).text();
  await expect.poll(metrics).toMatch(/^kafka_consumergroup_lag_sum\{.*"mail".*\} 6$/m);

  await cluster.killBroker(await coordinatorId());
  expect(await heartbeat(memberEpoch)).toMatchObject({ memberEpoch, assignment });
  await metadataApplied(cluster);
  for (const partition of PARTITIONS) expect(await work(partition, 0)).toEqual([0, 2]);
  await expect.poll(lags).toEqual(PARTITIONS.map(() => [2, 1]));

  await heartbeat(-1);
  const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, startOffset: 1 }));
  const altered = await withBroker(await coordinatorId(), (client) =>
    client.ask("AlterShareGroupOffsets", 0, { groupId, topics: [{ topicName, partitions }] }),
  );
  expect(altered.errorCode).toBe(0);
  await heartbeat(0);
  for (const partition of PARTITIONS) expect(await work(partition, 1)).toEqual([1, 2]);
});
