/** The consumer group of a fixture from format 5 on, and its share group from format 6 on. */
import assert from "node:assert/strict";
import type { Admin } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { RawKafkaClient } from "../../../tools/support/raw-kafka-client.ts";
import type { Build } from "../builds.ts";

export const CONSUMER_GROUP = "modern";
export const CONSUMER_SETTINGS = { "consumer.session.timeout.ms": "60000" };
export const SHARE_GROUP = "workers";
export const SHARE_SETTINGS = {
  "share.auto.offset.reset": "earliest",
  "share.delivery.count.limit": "7",
};
export const JOBS_TOPIC = "jobs";
const JOBS_COUNT = 8;
/** For offsets 0 to 4: accept, accept, release, accept, reject. */
const ACKNOWLEDGEMENTS = [1, 1, 2, 1, 3];

/** Speaks Kafka's protocol, because such a member can disconnect without leaving its group. */
export async function withKafka<Result>(
  [address]: readonly string[],
  use: (client: RawKafkaClient) => Promise<Result>,
): Promise<Result> {
  const [host, port] = address!.split(":");
  const client = new RawKafkaClient(Number(port), host);
  try {
    return await use(client);
  } finally {
    client.socket.destroy();
  }
}

export async function storedGroupSettings(admin: Admin, groupId: string) {
  const entries = await admin.describeGroupConfigs(groupId);
  const stored = entries.filter(({ source }) => source === "DYNAMIC_GROUP_CONFIG");
  return Object.fromEntries(stored.map(({ key, value }) => [key, value]));
}

/** Leaves two members with their partitions: a static one, and one that subscribes by a pattern. */
export async function writeConsumerGroup(admin: Admin, client: RawKafkaClient): Promise<void> {
  await admin.alterGroupConfigs(CONSUMER_GROUP, CONSUMER_SETTINGS);
  const members = [
    { memberId: "static", instanceId: "first", subscribedTopicNames: ["plain"] },
    { memberId: "pattern", subscribedTopicNames: [], subscribedTopicRegex: "la.ge" },
  ].map((member) => ({ ...member, groupId: CONSUMER_GROUP, memberEpoch: 0 }));
  await eventually("both members have their partitions", async () => {
    for (const member of members) {
      const request = { ...member, rebalanceTimeoutMs: 60_000, topicPartitions: [] };
      const response = await client.ask("ConsumerGroupHeartbeat", 1, request);
      assert.equal(response.errorCode, 0, response.errorMessage ?? "");
      member.memberEpoch = response.memberEpoch;
    }
    const group = await describeConsumerGroup(client);
    const isAssigned = group.members.every(
      ({ assignment }) => assignment.topicPartitions.length > 0,
    );
    return group.groupState === "Stable" && isAssigned;
  });
}

export async function describeConsumerGroup(client: RawKafkaClient) {
  const request = { groupIds: [CONSUMER_GROUP], includeAuthorizedOperations: false };
  return (await client.ask("ConsumerGroupDescribe", 1, request)).groups[0]!;
}

/** Leaves a member, and a partition with finished records on both sides of a released one. */
export async function writeShareGroup(
  build: Build,
  bootstrapServers: readonly string[],
  client: RawKafkaClient,
): Promise<void> {
  await using admin = new build.sdk.Admin({ bootstrapServers });
  await using producer = new build.sdk.Producer({ bootstrapServers });
  await admin.alterGroupConfigs(SHARE_GROUP, SHARE_SETTINGS);
  await admin.createTopics([{ name: JOBS_TOPIC, partitions: 1 }]);
  const jobs = Array.from({ length: JOBS_COUNT }, (_, index) => ({ value: `job ${index}` }));
  await producer.sendBatch(JOBS_TOPIC, jobs);
  const member = { groupId: SHARE_GROUP, memberId: "worker" };
  const join = { ...member, memberEpoch: 0, subscribedTopicNames: [JOBS_TOPIC] };
  const { assignment } = await client.ask("ShareGroupHeartbeat", 1, join);
  const { topicId } = assignment!.topicPartitions[0]!;
  const lastOffset = ACKNOWLEDGEMENTS.length - 1;
  const acquired = await acquireJobs(client, topicId, ACKNOWLEDGEMENTS.length);
  assert.deepEqual(acquired, [{ firstOffset: 0, lastOffset, deliveryCount: 1 }]);
  const acknowledgementBatches = [
    { firstOffset: 0, lastOffset, acknowledgeTypes: ACKNOWLEDGEMENTS },
  ];
  const { responses } = await client.ask("ShareAcknowledge", 2, {
    ...member,
    shareSessionEpoch: 1,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
  });
  assert.equal(responses[0]?.partitions[0]?.errorCode, 0);
}

/** Opens a share session, and returns the ranges that its first fetch acquires. */
export async function acquireJobs(
  client: RawKafkaClient,
  topicId: string,
  maxRecords: number,
  groupId = SHARE_GROUP,
) {
  const { responses } = await client.ask("ShareFetch", 2, {
    groupId,
    memberId: "worker",
    shareSessionEpoch: 0,
    maxWaitMs: 10_000,
    minBytes: 1,
    maxRecords,
    batchSize: maxRecords,
    shareAcquireMode: 1,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
    forgottenTopicsData: [],
  });
  return responses[0]?.partitions[0]?.acquiredRecords;
}
