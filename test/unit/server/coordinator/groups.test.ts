import { describe, expect, test } from "vitest";
import { partitionOfGroup } from "../../../../src/core/group/offsets-topic/partition-of.ts";
import type { MetadataImage, TopicImage } from "../../../../src/core/metadata/image.ts";
import type { PartitionState } from "../../../../src/core/metadata/records.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import type { GroupCoordinatorShard } from "../../../../src/server/coordinator/groups/group-coordinator-shard.ts";
import {
  COMMITTED,
  GroupCluster,
  groupImage,
  joinOf,
  Member,
  OFFSETS_ID,
  TOPIC,
  TOPIC_ID,
  withTopicName,
} from "./group-cluster.ts";

async function committedOn(groups: GroupCluster, id: number): Promise<readonly Offset[]> {
  const { error, partitions } = await groups.coordinatorOf(id).offsetFetch(COMMITTED);
  if (error !== undefined) throw new Error(error.code);
  return partitions.map(({ offset }) => offset);
}

/** The topic to commit for was deleted, and another one has its name. */
function recreated(state: Partial<PartitionState> = {}): MetadataImage {
  const { topics, topicIds } = groupImage(state);
  const former = topics.get(TOPIC_ID) as TopicImage;
  const anew = new Map([...topics].filter(([id]) => id !== TOPIC_ID));
  anew.set("another-id", { ...former, id: "another-id" });
  return groupImage({}, { topics: anew, topicIds: new Map(topicIds).set(TOPIC, "another-id") });
}

test("a group lies where Kafka puts it", () => {
  // "abc".hashCode() is 96354; that of "polygenelubricants" is -2^31, which must not be negated.
  expect(partitionOfGroup("abc", 50)).toBe(96_354 % 50);
  expect(partitionOfGroup("polygenelubricants", 50)).toBe(0);
  expect(partitionOfGroup("console-consumer-12345", 50)).toBeGreaterThanOrEqual(0);
});

describe("one coordinator", () => {
  test("takes a member in, assigns, commits and shows what is committed", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    expect(member.generationId).toBe(1);
    const coordinator = groups.coordinatorOf(1);
    const commit = await groups.settle(coordinator.offsetCommit(member.commit([0, 5], [1, 6])));
    expect(commit.partitions.map(({ error }) => error)).toEqual([undefined, undefined]);
    expect(await committedOn(groups, 1)).toEqual([5]);
    const [described] = await groups.settle(coordinator.describeGroups(["g"]));
    expect(described).toMatchObject({ state: "Stable", generationId: 1, protocolName: "range" });
    expect(coordinator.listGroups({ states: ["Stable"] }).groups).toHaveLength(1);
    expect(coordinator.listGroups({ states: ["Empty"] }).groups).toHaveLength(0);
  });

  test("answers only for what it leads, and says who does", async () => {
    const groups = await GroupCluster.start();
    const refused = await groups.join(2);
    expect(refused.error?.code).toBe("NOT_COORDINATOR");
    const found = await groups.settle(groups.coordinatorOf(2).findCoordinator("g"));
    expect(found.coordinator).toEqual({ brokerId: 1, leaderEpoch: 1 });
  });

  test("takes no offset of another topic of the same name", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    const commit = async (topicId: string) => {
      const { offsets, ...identity } = member.commit([0, 5]);
      const named = { ...identity, offsets: offsets.map((each) => ({ ...each, topicId })) };
      const { partitions } = await groups.settle(groups.coordinatorOf(1).offsetCommit(named));
      return partitions.map(({ error }) => error?.code);
    };
    expect(await commit("of-the-one-before")).toEqual(["UNKNOWN_TOPIC_ID"]);
    expect(await committedOn(groups, 1)).toEqual([-1]);
    expect(await commit(TOPIC_ID)).toEqual([undefined]);
    expect(await committedOn(groups, 1)).toEqual([5]);
  });

  test("does not answer before the in-sync replicas have it", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    const follower = groups.cluster.member(2).logs.get(OFFSETS_ID, 0);
    follower.autoSync = false;
    let answered = false;
    const commit = groups.coordinatorOf(1).offsetCommit(member.commit([0, 7]));
    commit.then(
      () => {
        answered = true;
      },
      () => undefined,
    );
    await groups.cluster.run(500);
    expect(answered).toBe(false);
    expect(await committedOn(groups, 1)).toEqual([-1]);
    const stable = await groups.coordinatorOf(1).offsetFetch({ ...COMMITTED, requireStable: true });
    expect(stable.partitions[0]?.error?.code).toBe("UNSTABLE_OFFSET_COMMIT");
    follower.autoSync = true;
    follower.sync();
    expect((await groups.settle(commit)).error).toBeUndefined();
    expect(await committedOn(groups, 1)).toEqual([7]);
  });

  test("gives an answer up after offsets.commit.timeout.ms, and the commit stands all the same", async () => {
    const groups = await GroupCluster.start({ "offsets.commit.timeout.ms": "1000" });
    const member = await groups.member(1);
    const follower = groups.cluster.member(2).logs.get(OFFSETS_ID, 0);
    follower.autoSync = false;
    const commit = await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 7])));
    expect(commit.error?.code).toBe("COORDINATOR_NOT_AVAILABLE");
    follower.autoSync = true;
    follower.sync();
    await groups.cluster.until(() => groups.cluster.leader(1) !== undefined);
    await groups.cluster.run(100);
    expect(await committedOn(groups, 1)).toEqual([7]);
  });

  test("batches what comes while an append is in flight", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    const log = groups.cluster.member(1).logs.get(OFFSETS_ID, 0);
    const before = log.batches.length;
    const coordinator = groups.coordinatorOf(1);
    const commits = Array.from({ length: 500 }, (_, index) =>
      coordinator.offsetCommit(member.commit([0, index])),
    );
    const results = await groups.settle(Promise.all(commits));
    expect(results.every(({ error }) => error === undefined)).toBe(true);
    expect(log.batches.length - before).toBeLessThan(5);
    expect(await committedOn(groups, 1)).toEqual([499]);
  });

  test("writes again, in order, what the disk would not take", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    const log = groups.cluster.member(1).logs.get(OFFSETS_ID, 0);
    log.full = true;
    const coordinator = groups.coordinatorOf(1);
    const first = coordinator.offsetCommit(member.commit([0, 1]));
    const second = coordinator.offsetCommit(member.commit([0, 2]));
    await groups.cluster.run(300);
    log.full = false;
    expect((await groups.settle(first)).error).toBeUndefined();
    expect((await groups.settle(second)).error).toBeUndefined();
    expect(await committedOn(groups, 1)).toEqual([2]);
  });

  test("refuses to change anything while too few replicas are in sync", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    groups.publish(groupImage({ isr: [1], partitionEpoch: 2 }));
    const coordinator = groups.coordinatorOf(1);
    const commit = await groups.settle(coordinator.offsetCommit(member.commit([0, 1])));
    expect(commit.error?.code).toBe("COORDINATOR_NOT_AVAILABLE");
    expect((await groups.join(1)).error?.code).toBe("COORDINATOR_NOT_AVAILABLE");
    const beat = await groups.settle(coordinator.heartbeat(member.identity));
    expect(beat.error).toBeUndefined();
  });

  test("commits what exists of a request, and names what does not", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    const coordinator = groups.coordinatorOf(1);
    const commit = member.commit([0, 5], [2, 6], [1, 7]);
    const { partitions } = await groups.settle(coordinator.offsetCommit(commit));
    expect(partitions.map(({ partition, error }) => [partition, error?.code])).toEqual([
      [0, undefined],
      [2, "UNKNOWN_TOPIC_OR_PARTITION"],
      [1, undefined],
    ]);
  });

  test("refuses a note that no record can hold, however long they may be", async () => {
    const groups = await GroupCluster.start({ "offset.metadata.max.bytes": "100000" });
    const member = await groups.member(1);
    const codeOf = async (length: number) => {
      const { offsets, ...identity } = member.commit([0, 5]);
      const noted = offsets.map((each) => ({ ...each, metadata: "x".repeat(length) }));
      const commit = groups.coordinatorOf(1).offsetCommit({ ...identity, offsets: noted });
      return (await groups.settle(commit)).partitions[0]?.error?.code;
    };
    expect(await codeOf(32_768)).toBe("OFFSET_METADATA_TOO_LARGE");
    expect(await codeOf(32_767)).toBeUndefined();
  });

  test("expels a silent member and notifies the watchers of the group", async () => {
    const groups = await GroupCluster.start();
    const first = await groups.member(1);
    const coordinator = groups.coordinatorOf(1);
    let woken = 0;
    const unwatch = coordinator.watchGroup("g", () => {
      woken++;
    });
    const given = await groups.join(1);
    const joining = coordinator.joinGroup(joinOf({ memberId: given.memberId }));
    expect(woken).toBe(1);
    const beat = await groups.settle(coordinator.heartbeat(first.identity));
    expect(beat.error?.code).toBe("REBALANCE_IN_PROGRESS");
    // The first one never joins again: its session ends, and the second is alone.
    const joined = await groups.settle(joining);
    expect(joined.error).toBeUndefined();
    expect(joined.members.map(({ memberId }) => memberId)).toEqual([given.memberId]);
    unwatch();
    const late = await groups.settle(coordinator.heartbeat(first.identity));
    expect(late.error?.code).toBe("UNKNOWN_MEMBER_ID");
  });

  test("forgets the offsets of a deleted topic", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
    const { topics, topicIds } = groupImage();
    const without = {
      topics: new Map([...topics].filter(([id]) => id !== TOPIC_ID)),
      topicIds: new Map([...topicIds].filter(([name]) => name !== TOPIC)),
    };
    groups.publish(groupImage({}, without));
    await groups.cluster.run(50);
    expect(await committedOn(groups, 1)).toEqual([-1]);
  });

  test("forgets the offsets of an empty group after their retention", async () => {
    const groups = await GroupCluster.start({
      "offsets.retention.minutes": "1",
      "offsets.retention.check.interval.ms": "1000",
    });
    const member = await groups.member(1);
    const coordinator = groups.coordinatorOf(1);
    await groups.settle(coordinator.offsetCommit(member.commit([0, 5])));
    const { groupId, memberId } = member;
    const leaving = { groupId, members: [{ memberId, groupInstanceId: null }] };
    await groups.settle(coordinator.leaveGroup(leaving));
    await groups.cluster.run(59_000);
    expect(await committedOn(groups, 1)).toEqual([5]);
    await groups.cluster.run(3_000);
    expect(await committedOn(groups, 1)).toEqual([-1]);
    expect(coordinator.listGroups({ states: [] }).groups).toEqual([]);
  });

  test.each([
    ["an empty group id", { groupId: "" }, "INVALID_GROUP_ID"],
    ["a long group id", { groupId: "x".repeat(32_768) }, "INVALID_GROUP_ID"],
    ["a short session", { sessionTimeoutMs: 5_999 }, "INVALID_SESSION_TIMEOUT"],
    ["a long session", { sessionTimeoutMs: 1_800_001 }, "INVALID_SESSION_TIMEOUT"],
    ["no rebalance timeout", { rebalanceTimeoutMs: 0 }, "INVALID_REQUEST"],
    ["a long instance id", { groupInstanceId: "\u20ac".repeat(11_000) }, "INVALID_REQUEST"],
    ["a long client id", { clientId: "x".repeat(32_768) }, "INVALID_REQUEST"],
    ["no protocols", { protocols: [] }, "INCONSISTENT_GROUP_PROTOCOL"],
    [
      "a protocol twice",
      { protocols: [1, 2].map(() => ({ name: "range", metadata: new Uint8Array(1) })) },
      "INVALID_REQUEST",
    ],
    [
      "33 protocols",
      {
        protocols: Array.from({ length: 33 }, (_, index) => ({
          name: `strategy-${index}`,
          metadata: new Uint8Array(1),
        })),
      },
      "LIMIT_EXCEEDED",
    ],
    [
      "a subscription over its limit",
      { protocols: [{ name: "range", metadata: new Uint8Array(3 * 1024 * 1024 + 1) }] },
      "LIMIT_EXCEEDED",
    ],
  ])("refuses %s", async (_, change, code) => {
    const groups = await GroupCluster.start();
    const { error } = await groups.join(1, change);
    expect(error?.code).toBe(code);
    expect(groups.coordinatorOf(1).listGroups({ states: [] }).groups).toEqual([]);
  });

  test("takes 4 MiB of assignments beside the subscriptions, and no more", async () => {
    const groups = await GroupCluster.start();
    const protocols = [{ name: "range", metadata: new Uint8Array(1024) }];
    const { memberId } = await groups.join(1, { protocols });
    const member = new Member(await groups.join(1, { memberId, protocols }), "g");
    const codeOf = async (bytes: number) => {
      const synced = groups.coordinatorOf(1).syncGroup(member.sync("x".repeat(bytes)));
      return (await groups.settle(synced)).error?.code;
    };
    expect(await codeOf(4 * 1024 * 1024 + 1)).toBe("LIMIT_EXCEEDED");
    expect(await codeOf(4 * 1024 * 1024)).toBeUndefined();
  });
});

describe("another coordinator", () => {
  test("goes on with the same generation and offsets", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
    groups.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    const old = await groups.settle(groups.coordinatorOf(1).heartbeat(member.identity));
    expect(old.error?.code).toBe("NOT_COORDINATOR");
    await groups.cluster.until(
      () => groups.coordinatorOf(2).listGroups({ states: [] }).groups.length > 0,
    );
    const beat = await groups.settle(groups.coordinatorOf(2).heartbeat(member.identity));
    expect(beat.error).toBeUndefined();
    expect(await committedOn(groups, 2)).toEqual([5]);
    const commit = await groups.settle(groups.coordinatorOf(2).offsetCommit(member.commit([0, 6])));
    expect(commit.partitions[0]?.error).toBeUndefined();
    expect(await committedOn(groups, 2)).toEqual([6]);
  });

  // The metadata of the old one may be late for as long as its disk hangs.
  test("is looked for as soon as the old one has resigned", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    const error = { code: "FENCED_LEADER_EPOCH", message: "" } as const;
    groups.cluster.answer = ({ partitions }) => ({
      partitions: partitions.map((item) => ({ ...item, error })),
    });
    groups.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }), 2, 3);
    const { manager } = groups.cluster.member(1);
    await groups.cluster.until(() => manager.get(OFFSETS_ID, 0)?.leader === undefined);
    const old = groups.coordinatorOf(1);
    expect((await groups.settle(old.heartbeat(member.identity))).error?.code).toBe(
      "NOT_COORDINATOR",
    );
    const found = await groups.settle(old.findCoordinator("g"));
    expect(found).toMatchObject({ error: { code: "COORDINATOR_NOT_AVAILABLE" } });
    expect(old.listGroups({ states: [] })).toEqual({ error: undefined, groups: [] });
    groups.publish(groupImage({ leaderEpoch: 3, partitionEpoch: 3 }));
    const again = await groups.settle(old.findCoordinator("g"));
    expect(again.coordinator).toEqual({ brokerId: 1, leaderEpoch: 3 });
  });

  test("tells those who waited for the old one to look for it", async () => {
    const groups = await GroupCluster.start();
    await groups.member(1);
    const given = await groups.join(1);
    // It waits for the first member to join again.
    const joining = groups.coordinatorOf(1).joinGroup(joinOf({ memberId: given.memberId }));
    await groups.cluster.run(10);
    groups.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    expect((await groups.settle(joining)).error?.code).toBe("NOT_COORDINATOR");
  });

  test("is loading until what its log held is committed", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
    // Broker 3 is in the ISR and its disk hangs: the next commit reaches all logs and is answered by
    // nobody. The new leader has it, and may not show it before it is certain.
    const hanging = groups.cluster.member(3).logs.get(OFFSETS_ID, 0);
    hanging.autoSync = false;
    const commit = groups.coordinatorOf(1).offsetCommit(member.commit([0, 6]));
    await groups.cluster.run(100);
    groups.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    expect((await groups.settle(commit)).error?.code).toBe("NOT_COORDINATOR");
    await groups.cluster.run(500);
    const coordinator = groups.coordinatorOf(2);
    const early = await coordinator.offsetFetch(COMMITTED);
    expect(early.error?.code).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    expect(coordinator.listGroups({ states: [] }).error?.code).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    hanging.autoSync = true;
    hanging.sync();
    await groups.cluster.until(() => coordinator.listGroups({ states: [] }).groups.length > 0);
    expect(await committedOn(groups, 2)).toEqual([6]);
  });

  test("reads a long log in slices", async () => {
    const groups = await GroupCluster.start({ "offsets.load.buffer.size": "10000" });
    const member = await groups.member(1);
    const coordinator = groups.coordinatorOf(1);
    for (let round = 0; round < 50; round++) {
      const commits = Array.from({ length: 100 }, (_, index) =>
        coordinator.offsetCommit(member.commit([0, round * 100 + index])),
      );
      await groups.settle(Promise.all(commits));
    }
    groups.publish(groupImage({ leader: 3, leaderEpoch: 2, partitionEpoch: 2 }));
    await groups.cluster.until(
      () => groups.coordinatorOf(3).listGroups({ states: [] }).groups.length > 0,
    );
    expect(await committedOn(groups, 3)).toEqual([4_999]);
  });

  test("drops offsets of topics that were deleted while nobody coordinated", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
    const { topics, topicIds } = groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 });
    groups.publish(
      groupImage(
        {},
        {
          topics: new Map([...topics].filter(([id]) => id !== TOPIC_ID)),
          topicIds: new Map([...topicIds].filter(([name]) => name !== TOPIC)),
        },
      ),
    );
    await groups.cluster.until(
      () => groups.coordinatorOf(2).listGroups({ states: [] }).groups.length > 0,
    );
    await groups.cluster.run(100);
    expect(await committedOn(groups, 2)).toEqual([-1]);
  });

  test("drops offsets of a topic that was deleted and that was recreated while nobody coordinated", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
    groups.publish(recreated({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    await groups.cluster.until(
      () => groups.coordinatorOf(2).listGroups({ states: [] }).groups.length > 0,
    );
    await groups.cluster.run(100);
    expect(await committedOn(groups, 2)).toEqual([-1]);
    const commit = await groups.settle(groups.coordinatorOf(2).offsetCommit(member.commit([0, 6])));
    expect(commit.partitions).toMatchObject([{ error: undefined }]);
    expect(await committedOn(groups, 2)).toEqual([6]);
  });

  test("moves an offset without a topic id to the name that the migration gave its topic", async () => {
    const groups = await GroupCluster.start({}, withTopicName("__scheduled"));
    const request = (await groups.member(1)).commit([0, 5]);
    const offsets = request.offsets.map((one) => ({ ...one, topic: "__scheduled" }));
    // Only the coordinator adds the id, so this stores what an older release did.
    const shard = groups.coordinatorOf(1).shardFor("g") as GroupCoordinatorShard;
    await groups.settle(
      shard.call("commit", (machine, token, now) =>
        machine.commit(token, { ...request, offsets }, now),
      ),
    );
    const topic = "__scheduled-renamed";
    groups.publish(withTopicName(topic, { leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    await groups.cluster.until(() => groups.coordinatorOf(2).shardAt(0) !== undefined);
    const fetch = () =>
      groups.settle(groups.coordinatorOf(2).offsetFetch({ ...COMMITTED, partitions: null }));
    expect((await fetch()).partitions).toContainEqual(
      expect.objectContaining({ topic, offset: 5 }),
    );
    await groups.cluster.run(100);
    expect((await fetch()).partitions).toMatchObject([{ topic, offset: 5 }]);
  });

  test("keeps what was committed of a topic that was recreated, though it hears late of the deletion", async () => {
    const groups = await GroupCluster.start();
    const member = await groups.member(1);
    groups.publish(recreated(), 1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 6])));
    groups.publish(recreated({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    await groups.cluster.until(
      () => groups.coordinatorOf(2).listGroups({ states: [] }).groups.length > 0,
    );
    await groups.cluster.run(100);
    expect(await committedOn(groups, 2)).toEqual([6]);
  });

  test("reads compressed batches", async () => {
    const groups = await GroupCluster.start({ "offsets.topic.compression.codec": "4" });
    const member = await groups.member(1);
    await groups.settle(groups.coordinatorOf(1).offsetCommit(member.commit([0, 5])));
    groups.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    await groups.cluster.until(
      () => groups.coordinatorOf(2).listGroups({ states: [] }).groups.length > 0,
    );
    expect(await committedOn(groups, 2)).toEqual([5]);
  });
});
