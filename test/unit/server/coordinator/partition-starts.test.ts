/** What an offset fetch answers for partitions that are newer than the group. */
import { expect, test } from "vitest";
import {
  encodeAssignment,
  encodeSubscription,
} from "../../../../src/core/group/classic/consumer-protocol.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { afterLosses } from "../../../../src/server/coordinator/groups/partition-starts.ts";
import { partition } from "../replication/cluster-image.ts";
import { GroupCluster, groupImage, TOPIC, TOPIC_ID } from "./group-cluster.ts";

/** The topic has a partition for each creation time. */
function imageWith(times: readonly number[], state = {}, metadataVersion = 14): MetadataImage {
  const { topics } = groupImage(state);
  const partitions = times.map((createdMs) => partition(createdMs > 0 ? { createdMs } : {}));
  return groupImage(state, {
    metadataVersion,
    lastCreatedMs: Math.max(...times),
    topics: new Map([...topics, [TOPIC_ID, { id: TOPIC_ID, name: TOPIC, partitions }]]),
  });
}

function subscriber(groups: GroupCluster, topics = [TOPIC]) {
  const rest = { userData: null, ownedPartitions: [], generationId: -1, rackId: null };
  const metadata = encodeSubscription({ topics, ...rest });
  return groups.member(1, { protocols: [{ name: "range", metadata }] });
}

async function fetched(groups: GroupCluster, brokerId = 1) {
  const partitions = [0, 1, 2].map((index) => ({ topic: TOPIC, partition: index }));
  const request = { groupId: "g", partitions, requireStable: false, starts: "offsets" } as const;
  const result = await groups.settle(groups.coordinatorOf(brokerId).offsetFetch(request));
  return result.error?.code ?? result.partitions.map(({ offset }) => offset);
}

test("only a partition that was added after the group began has its log start", async () => {
  const groups = await GroupCluster.start({}, imageWith([10, 20]));
  await subscriber(groups);
  expect(await fetched(groups)).toEqual([-1, -1, -1]);
  groups.logStartOffset = 7;
  groups.publish(imageWith([10, 20, 30]));
  expect(await fetched(groups)).toEqual([-1, -1, 7]);
  groups.publish(imageWith([10, 20, 30], { leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
  await groups.cluster.run(1_000);
  expect(await fetched(groups, 2)).toEqual([-1, -1, 7]);
});

test("a group that does not read the topic has no offset in it", async () => {
  const groups = await GroupCluster.start({}, imageWith([10, 10]));
  await subscriber(groups, ["another"]);
  groups.publish(imageWith([10, 10, 30]));
  expect(await fetched(groups)).toEqual([-1, -1, -1]);
});

test("a group from before the level gains too, and keeps its offsets", async () => {
  const groups = await GroupCluster.start({}, imageWith([0, 0], {}, 13));
  const member = await subscriber(groups, []);
  await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
  groups.publish(imageWith([0, 0, 30]));
  expect(await fetched(groups)).toEqual([5, -1, 0]);
});

test("the client must retry while the start is not known", async () => {
  const groups = await GroupCluster.start({}, imageWith([10, 10]));
  await subscriber(groups);
  groups.publish(imageWith([10, 10, 30]));
  groups.logStartOffset = undefined;
  expect(await fetched(groups)).toBe("COORDINATOR_LOAD_IN_PROGRESS");
});

test("so must a member that owns a partition which the coordinator has not heard of", async () => {
  const groups = await GroupCluster.start({}, imageWith([10, 10]));
  const rest = { userData: null, ownedPartitions: [], generationId: -1, rackId: null };
  const protocols = [{ name: "range", metadata: encodeSubscription({ topics: [TOPIC], ...rest }) }];
  const member = await subscriber(groups);
  const { generationId, memberId } = await groups.join(1, { memberId: member.memberId, protocols });
  const partitions = [{ topic: TOPIC, partitions: [0, 1, 2] }];
  const assignments = [{ memberId, assignment: encodeAssignment({ partitions, userData: null }) }];
  const sync = { ...member.sync(""), generationId, assignments };
  await groups.settle(groups.coordinatorOf(1).syncGroup(sync));
  expect(await fetched(groups)).toBe("COORDINATOR_LOAD_IN_PROGRESS");
  groups.publish(imageWith([10, 10, 30]));
  expect(await fetched(groups)).toEqual([-1, -1, 0]);
});

test.each([
  ["the SDK", true, 4],
  ["a Kafka client, which could then commit nothing of an older epoch", false, -1],
])("without a leader, the epoch of an offset for %s", async (_, isSdk, expected) => {
  const image = { topics: new Map([["id", { partitions: [{ leader: -1, leaderEpoch: 4 }] }]]) };
  const partitions = [{ topicId: "id", partition: 0, offset: 9, leaderEpoch: -1 }];
  const fetched = await afterLosses({}, { partitions }, { image, isSdk }, () => ({}));
  expect(fetched.partitions).toMatchObject([{ offset: 9, leaderEpoch: expected }]);
});
