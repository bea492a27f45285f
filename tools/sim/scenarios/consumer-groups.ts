/** The ways in which a consumer group (KIP-848) could give a partition to two members, or to none. */
import { encodeNotes } from "../../../src/client/consumer/group/core/leader-notes.ts";
import { LEAVE_EPOCH } from "../../../src/group/consumer/calls.ts";
import { ZERO_UUID } from "../../../src/kafka-wire/reader.ts";
import { NONE } from "../../../src/model/ids.ts";
import { KafkaConnection } from "../clients/kafka/kafka-connection.ts";
import { SimByteStreams } from "../clients/sim-byte-streams.ts";
import { brokerName, KAFKA_PORT } from "../cluster/cluster-config.ts";
import { membershipRecords } from "../cluster/membership-log.ts";
import { coordinatorLogs } from "../cluster/offsets-log.ts";
import { SimNode } from "../world/sim-node.ts";
import { createIncarnation } from "../world/sim-ports.ts";
import type { Scenario } from "./scenario.ts";
import { type Story, scenario, TOPIC } from "./story.ts";
import {
  CooperativeMember,
  consumerShape,
  SESSION_MS,
  StoryConsumer,
  StoryConsumers,
} from "./story-consumers.ts";

async function foundGroup(story: Story): Promise<StoryConsumers> {
  const group = new StoryConsumers(story);
  await group.found();
  await story.untilAtRest();
  return group;
}

/** The first member has been told to give one of two partitions to the second, and keeps both. */
async function beginHandover(group: StoryConsumers, rebalanceTimeoutMs?: number) {
  const first = await group.join("first", rebalanceTimeoutMs);
  await group.grow(2);
  await group.beatUntil("a new partition is assigned", [first], () => first.partitions.length > 1);
  first.keeps = first.assigned;
  const second = await group.join("second");
  await group.beatFor(400, [first, second]);
  group.story.expectEqual("one partition is revoked", first.partitions.length, 1);
  return { first, second };
}

const handover = scenario(
  "consumer-group-handover",
  "a partition moves and comes back: commits from an earlier epoch count only for the one that stayed",
  consumerShape(),
  async (story) => {
    const group = await foundGroup(story);
    const { first, second } = await beginHandover(group);
    const { epoch } = first;
    first.keeps = undefined;
    await first.beat();
    // That answer is lost.
    first.epoch = epoch;
    await first.beat();
    story.expectEqual("the previous epoch is accepted", first.errorCode, undefined);
    await group.beatUntil("the partition moves", [second], () => second.partitions.length > 0);
    const [stayed = 0, moved = 0] = [first.partitions[0], second.partitions[0]];
    await second.leave();
    await group.beatUntil("it comes back", [first], () => first.partitions.length > 1);
    story.expectEqual("the one that stayed", await first.commit(stayed, epoch), undefined);
    story.expectEqual("the one that moved", await first.commit(moved, epoch), "STALE_MEMBER_EPOCH");
  },
);

const belowMinIsr = scenario(
  "consumer-group-below-min-isr",
  "the coordinator cannot write for longer than a session: its members stay, and then move on",
  consumerShape(),
  async (story) => {
    const group = await foundGroup(story);
    await group.configureOffsetsTopic({ "min.insync.replicas": "3" });
    const { first, second } = await beginHandover(group);
    const follower = story.replicas.find((id) => id !== group.coordinator) as number;
    story.kill(follower);
    const isOut = (): boolean => story.cluster.isFenced(story.broker(follower));
    await group.beatUntil("the follower leaves the ISR", [first, second], isOut);
    await group.beatFor(400, [first, second]);
    first.keeps = undefined;
    await group.beatFor(SESSION_MS + 1_000, [first, second]);
    story.expectEqual("a release must wait", first.errorCode, "COORDINATOR_NOT_AVAILABLE");
    story.expectEqual("a heartbeat that changes nothing works", second.errorCode, undefined);
    story.start(follower);
    await group.beatUntil("it moves", [first, second], () => second.partitions.length > 0);
    story.expectEqual("both are still members", await group.memberIds(), ["first", "second"]);
  },
);

const failover = scenario(
  "consumer-group-failover",
  "a new coordinator loads a compacted group, and removes a silent member and one that never revokes",
  consumerShape({ "log.cleaner.backoff.ms": "100" }),
  async (story) => {
    const group = await foundGroup(story);
    await group.configureOffsetsTopic({ "segment.ms": "200", "min.cleanable.dirty.ratio": "0" });
    const { first, second } = await beginHandover(group, 2 * SESSION_MS);
    const silent = await group.join("silent");
    // The records of the members then come before the one record of their group that is left.
    const isCompacted = (): boolean =>
      coordinatorLogs(story.cluster).every(({ key }) =>
        story.cluster.logs.replicas(key).every(({ batches }) => {
          const withEpochs = batches.filter((batch) =>
            membershipRecords(batch).some(({ type }) => type === "group"),
          );
          return withEpochs.every(({ compacted }) => compacted !== undefined);
        }),
      );
    for (let commits = 0; commits < 15 && !isCompacted(); commits++) {
      await first.commit(0);
      await group.beatFor(200, [first, second, silent]);
    }
    story.expect("the log is compacted", isCompacted());
    const { coordinator } = group;
    story.kill(coordinator);
    await group.until("another broker coordinates", () => group.coordinator !== coordinator);
    story.expectEqual("all are loaded", await group.memberIds(), ["first", "second", "silent"]);
    await group.beatUntil("one is left", [first, second], () => second.partitions.length === 2);
    story.expectEqual("the others are removed", await group.memberIds(), ["second"]);
  },
);

const staleCoordinator = scenario(
  "consumer-group-stale-coordinator",
  "a member that missed its assignment asks a partitioned coordinator, which must not repeat it",
  consumerShape(),
  async (story) => {
    const group = await foundGroup(story);
    const first = await group.join("first");
    await group.beatUntil("it has the partition", [first], () => first.partitions.length > 0);
    const old = group.coordinator;
    story.cut(
      [old],
      story.replicas.filter((id) => id !== old),
    );
    first.assigned = [];
    await first.beat(old);
    story.expectEqual("it is given nothing", first.partitions, []);
  },
);

const recreatedTopic = scenario(
  "consumer-group-recreated-topic",
  "a topic is deleted and created again while the group has no coordinator: the new one is assigned",
  consumerShape({ "offsets.topic.replication.factor": "1" }),
  async (story) => {
    const group = await foundGroup(story);
    const member = await group.join("member");
    await group.beatUntil("it has the partition", [member], () => member.partitions.length > 0);
    const { coordinator } = group;
    const other = story.replicas.find((id) => id !== coordinator) as number;
    await story.stop(coordinator);
    const topics = [{ name: TOPIC }];
    await story.until(
      "another broker is the controller",
      () => ![NONE, coordinator].includes(story.controller),
    );
    await group.once("delete", (api) => api.controller("delete-topics", { topics }, 5_000), other);
    await story.until("the topic is deleted", () => story.topicId === "");
    story.clients.forget();
    await story.createTopic({ "min.insync.replicas": "2" });
    story.start(coordinator);
    await story.untilAtRest();
    const hasNewTopic = (): boolean => member.assigned[0]?.topicId === story.topicId;
    await group.beatUntil("it has the new topic", [member], hasNewTopic);
  },
);

const migration = scenario(
  "consumer-group-migration",
  "a classic group that the SDK leads converts while a cooperative member revokes, and converts back",
  consumerShape(),
  async (story) => {
    const group = await foundGroup(story);
    const notes = encodeNotes({ partial: true, counts: new Map([[TOPIC, 2]]) });
    await group.grow(2);
    const classic = new CooperativeMember(group);
    await classic.join();
    classic.owned = await classic.sync([0, 1], notes);
    await classic.join();
    const early = new StoryConsumer(group, "new");
    await early.beat();
    story.expectEqual(
      "no conversion in a rebalance",
      early.errorCode,
      "COORDINATOR_LOAD_IN_PROGRESS",
    );
    // The leader withdraws both partitions, and the member has not yet revoked them.
    await classic.sync([], notes);
    const member = await group.join("new");
    await group.beatFor(400, [member]);
    classic.owned = [];
    await classic.join();
    classic.owned = await classic.sync();
    await group.beatUntil("the new member gets one", [member], () => member.partitions.length > 0);
    await member.leave();
    await story.wait(100);
    await classic.join();
    story.expectEqual("the classic member has both", (await classic.sync()).toSorted(), [0, 1]);
    const described = await group.once("describe", (api) => api.describeGroups([group.groupId]));
    story.expectEqual("the group is classic again", described?.[0]?.error, undefined);
  },
);

const closedConnection = scenario(
  "consumer-group-closed-connection",
  "a leave and a join wait behind a fetch when their connection closes: only the leave is served",
  { ...consumerShape(), kafkaListener: true },
  async (story) => {
    const group = await foundGroup(story);
    const { cluster, world } = story;
    const node = new SimNode({ world, name: "client", prng: world.prng.fork("client") });
    cluster.network.attach(node);
    const { ports } = createIncarnation(node, cluster.network);
    const leaving = await group.join("leaving");
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 500 }];
    const topics = [{ topic: TOPIC, topicId: ZERO_UUID, partitions }];
    const fetch = { maxWaitMs: 2_000, minBytes: 1, topics, forgottenTopicsData: [] };
    const ghost = new StoryConsumer(group, "ghost");
    for (const request of [{ ...leaving.request, memberEpoch: LEAVE_EPOCH }, ghost.request]) {
      const address = { host: brokerName(group.coordinator), port: KAFKA_PORT };
      const stream = new SimByteStreams(ports.network).connect(address);
      const connection = new KafkaConnection(stream, ports.timers);
      const answers = Promise.allSettled([
        connection.ask("Fetch", 11, fetch),
        connection.ask("ConsumerGroupHeartbeat", 1, { ...request, topicPartitions: [] }),
      ]);
      await story.wait(200);
      connection.close();
      await answers;
    }
    await story.wait(200);
    story.expectEqual("the group is empty", await group.memberIds(), []);
  },
);

export const CONSUMER_GROUP_SCENARIOS: readonly Scenario[] = [
  handover,
  belowMinIsr,
  failover,
  staleCoordinator,
  recreatedTopic,
  migration,
  closedConnection,
];
