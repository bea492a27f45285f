/** The ways in which a consumer group (KIP-848) could give a partition to two members, or to none. */
import { encodeNotes } from "../../../../src/client/consumer/group/core/leader-notes.ts";
import { LEAVE_EPOCH } from "../../../../src/core/group/consumer/calls.ts";
import { ZERO_UUID } from "../../../../src/core/kafka-wire/reader.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { KafkaConnection } from "../../../../src/mirror/source/kafka-connection.ts";
import { brokerName } from "../../../../src/simulation/cluster/broker-settings.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import { SimByteStreams } from "../../clients/transport/sim-byte-streams.ts";
import { KAFKA_PORT } from "../../cluster/cluster-config.ts";
import { membershipRecords } from "../../observers/logs/membership-log.ts";
import { coordinatorLogs } from "../../observers/logs/offsets-log.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";
import {
  CooperativeMember,
  consumerShape,
  ScriptedConsumer,
  ScriptedConsumers,
  SESSION_MS,
} from "../script/scripted-consumers.ts";
import { DELETED_GROUP_SCENARIOS } from "./deleted-groups.ts";

async function foundGroup(script: Script): Promise<ScriptedConsumers> {
  const group = new ScriptedConsumers(script);
  await group.found();
  await script.untilAtRest();
  return group;
}

/** The first member has been told to give one of two partitions to the second, and keeps both. */
async function beginHandover(group: ScriptedConsumers, rebalanceTimeoutMs?: number) {
  const first = await group.join("first", rebalanceTimeoutMs);
  await group.grow(2);
  await group.beatUntil("a new partition is assigned", [first], () => first.partitions.length > 1);
  first.keeps = first.assigned;
  const second = await group.join("second");
  await group.beatFor(400, [first, second]);
  group.script.expectEqual("one partition is revoked", first.partitions.length, 1);
  return { first, second };
}

const handover = scenario(
  "consumer-group-handover",
  "a partition moves and comes back: commits from an earlier epoch count only for the one that stayed",
  consumerShape(),
  async (script) => {
    const group = await foundGroup(script);
    const { first, second } = await beginHandover(group);
    const { epoch } = first;
    first.keeps = undefined;
    await first.beat();
    // That answer is lost.
    first.epoch = epoch;
    await first.beat();
    script.expectEqual("the previous epoch is accepted", first.errorCode, undefined);
    await group.beatUntil("the partition moves", [second], () => second.partitions.length > 0);
    const [stayed = 0, moved = 0] = [first.partitions[0], second.partitions[0]];
    await second.leave();
    await group.beatUntil("it comes back", [first], () => first.partitions.length > 1);
    script.expectEqual("the one that stayed", await first.commit(stayed, epoch), undefined);
    script.expectEqual(
      "the one that moved",
      await first.commit(moved, epoch),
      "STALE_MEMBER_EPOCH",
    );
  },
);

const belowMinIsr = scenario(
  "consumer-group-below-min-isr",
  "the coordinator cannot write for longer than a session: its members stay, and then move on",
  consumerShape(),
  async (script) => {
    const group = await foundGroup(script);
    await group.configureOffsetsTopic({ "min.insync.replicas": "3" });
    const { first, second } = await beginHandover(group);
    const follower = script.replicas.find((id) => id !== group.coordinator) as number;
    script.kill(follower);
    const isOut = (): boolean => script.cluster.isFenced(script.broker(follower));
    await group.beatUntil("the follower leaves the ISR", [first, second], isOut);
    await group.beatFor(400, [first, second]);
    first.keeps = undefined;
    await group.beatFor(SESSION_MS + 1_000, [first, second]);
    script.expectEqual("a release must wait", first.errorCode, "COORDINATOR_NOT_AVAILABLE");
    script.expectEqual("a heartbeat that changes nothing works", second.errorCode, undefined);
    script.start(follower);
    await group.beatUntil("it moves", [first, second], () => second.partitions.length > 0);
    script.expectEqual("both are still members", await group.memberIds(), ["first", "second"]);
  },
);

const failover = scenario(
  "consumer-group-failover",
  "a new coordinator loads a compacted group, and removes a silent member and one that never revokes",
  consumerShape({ "log.cleaner.backoff.ms": "100" }),
  async (script) => {
    const group = await foundGroup(script);
    await group.configureOffsetsTopic({ "segment.ms": "200", "min.cleanable.dirty.ratio": "0" });
    const { first, second } = await beginHandover(group, 2 * SESSION_MS);
    const silent = await group.join("silent");
    // The records of the members then come before the one record of their group that is left.
    const isCompacted = (): boolean =>
      coordinatorLogs(script.cluster).every(({ key }) =>
        script.cluster.logs.replicas(key).every(({ batches }) => {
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
    script.expect("the log is compacted", isCompacted());
    const { coordinator } = group;
    script.kill(coordinator);
    await group.until("another broker coordinates", () => group.coordinator !== coordinator);
    script.expectEqual("all are loaded", await group.memberIds(), ["first", "second", "silent"]);
    await group.beatUntil("one is left", [first, second], () => second.partitions.length === 2);
    script.expectEqual("the others are removed", await group.memberIds(), ["second"]);
  },
);

const staleCoordinator = scenario(
  "consumer-group-stale-coordinator",
  "a member that missed its assignment asks a partitioned coordinator, which must not repeat it",
  consumerShape(),
  async (script) => {
    const group = await foundGroup(script);
    const first = await group.join("first");
    await group.beatUntil("it has the partition", [first], () => first.partitions.length > 0);
    const old = group.coordinator;
    script.cut(
      [old],
      script.replicas.filter((id) => id !== old),
    );
    first.assigned = [];
    await first.beat(old);
    script.expectEqual("it is given nothing", first.partitions, []);
  },
);

const recreatedTopic = scenario(
  "consumer-group-recreated-topic",
  "a topic is deleted and created again while the group has no coordinator: the new one is assigned",
  consumerShape({ "offsets.topic.replication.factor": "1" }),
  async (script) => {
    const group = await foundGroup(script);
    const member = await group.join("member");
    await group.beatUntil("it has the partition", [member], () => member.partitions.length > 0);
    const { coordinator } = group;
    const other = script.replicas.find((id) => id !== coordinator) as number;
    await script.stop(coordinator);
    const topics = [{ name: TOPIC }];
    await script.until(
      "another broker is the controller",
      () => ![NONE, coordinator].includes(script.controller),
    );
    await group.once("delete", (api) => api.controller("delete-topics", { topics }, 5_000), other);
    await script.until("the topic is deleted", () => script.topicId === "");
    script.clients.forget();
    await script.createTopic({ "min.insync.replicas": "2" });
    script.start(coordinator);
    await script.untilAtRest();
    const hasNewTopic = (): boolean => member.assigned[0]?.topicId === script.topicId;
    await group.beatUntil("it has the new topic", [member], hasNewTopic);
  },
);

const migration = scenario(
  "consumer-group-migration",
  "a classic group that the SDK leads converts while a cooperative member revokes, and converts back",
  consumerShape(),
  async (script) => {
    const group = await foundGroup(script);
    const notes = encodeNotes({ partial: true, counts: new Map([[TOPIC, 2]]) });
    await group.grow(2);
    const classic = new CooperativeMember(group);
    await classic.join();
    classic.owned = await classic.sync([0, 1], notes);
    await classic.join();
    const early = new ScriptedConsumer(group, "new");
    await early.beat();
    script.expectEqual(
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
    await script.wait(100);
    await classic.join();
    script.expectEqual("the classic member has both", (await classic.sync()).toSorted(), [0, 1]);
    const described = await group.once("describe", (api) => api.describeGroups([group.groupId]));
    script.expectEqual("the group is classic again", described?.[0]?.error, undefined);
  },
);

const closedConnection = scenario(
  "consumer-group-closed-connection",
  "a leave and a join wait behind a fetch when their connection closes: only the leave is served",
  { ...consumerShape(), kafkaListener: true },
  async (script) => {
    const group = await foundGroup(script);
    const { cluster, world } = script;
    const node = new SimNode({ world, name: "client", prng: world.prng.fork("client") });
    cluster.network.attach(node);
    const { ports } = createIncarnation(node, cluster.network);
    const leaving = await group.join("leaving");
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 500 }];
    const topics = [{ topic: TOPIC, topicId: ZERO_UUID, partitions }];
    const fetch = { maxWaitMs: 2_000, minBytes: 1, topics, forgottenTopicsData: [] };
    const ghost = new ScriptedConsumer(group, "ghost");
    for (const request of [{ ...leaving.request, memberEpoch: LEAVE_EPOCH }, ghost.request]) {
      const address = { host: brokerName(group.coordinator), port: KAFKA_PORT };
      const stream = new SimByteStreams(ports.network).connect(address);
      const connection = new KafkaConnection(stream, ports.timers, "sim");
      const answers = Promise.allSettled([
        connection.ask("Fetch", 11, fetch),
        connection.ask("ConsumerGroupHeartbeat", 1, { ...request, topicPartitions: [] }),
      ]);
      await script.wait(200);
      connection.close();
      await answers;
    }
    await script.wait(200);
    script.expectEqual("the group is empty", await group.memberIds(), []);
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
  ...DELETED_GROUP_SCENARIOS,
];
