/** Kafka 4's consumer groups and share groups: mostly requests that must be refused. */
import type { RequestInputs } from "../../../src/core/kafka-wire/messages.ts";
import { eventually } from "../../support/eventually.ts";
import type { Target } from "../target.ts";

/** Members choose their ids, which must be UUIDs in a share session. */
const MEMBER = "bWVtYmVyLW9mLWEtZ3JvdQ";
const STRANGER = "c3RyYW5nZXItdG8tYS1ncg";
const GROUP_RESOURCE = 32;
const ACCEPT = 1;

interface Group {
  readonly id: string;
  readonly broker: number;
}

interface Groups {
  readonly consumer: Group;
  readonly share: Group;
  readonly unknown: Group;
  /** No member of these groups gets a partition, because the time of an assignment varies. */
  readonly missingTopic: string;
}

export async function newGroupsScript(target: Target): Promise<void> {
  const groupOf = async (plain: string): Promise<Group> => {
    const id = target.name(plain);
    return { id, broker: await target.coordinatorOf(id) };
  };
  const groups = {
    consumer: await groupOf("consumer-group"),
    share: await groupOf("share-group"),
    unknown: await groupOf("unknown-group"),
    missingTopic: target.name("missing"),
  };
  await settings(target, groups.share);
  await heartbeats(target, groups);
  await otherTypes(target, groups);
  await sessions(target, groups.share);
}

async function settings(target: Target, group: Group): Promise<void> {
  await target.observe("all of a group", 1, "DescribeConfigs", 4, {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: group.id, configurationKeys: null }],
  });
  for (const [name, value] of [
    ["share.auto.offset.reset", "earliest"],
    ["share.auto.offset.reset", "sometimes"],
    ["share.isolation.level", "serializable"],
    ["share.record.lock.duration.ms", "1"],
    ["share.delivery.count.limit", "1000"],
    ["consumer.session.timeout.ms", "1"],
    ["errors.deadletterqueue.topic.name", "__letters"],
    ["errors.deadletterqueue.topic.name", "no-prefix"],
    ["errors.deadletterqueue.topic.name", ""],
    ["errors.deadletterqueue.copy.record.enable", "maybe"],
    ["no.such.setting", "1"],
  ] as const) {
    const configs = [{ name, value, configOperation: 0 }];
    await target.observe(`a group's ${name} = ${value}`, 1, "IncrementalAlterConfigs", 1, {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName: group.id, configs }],
      validateOnly: false,
    });
  }
}

function consumerJoin(group: Group, topic: string): RequestInputs["ConsumerGroupHeartbeat"] {
  return { ...shareJoin(group, topic), rebalanceTimeoutMs: 30_000, topicPartitions: [] };
}

function shareJoin(group: Group, topic: string): RequestInputs["ShareGroupHeartbeat"] {
  return { groupId: group.id, memberId: MEMBER, memberEpoch: 0, subscribedTopicNames: [topic] };
}

async function heartbeats(target: Target, groups: Groups): Promise<void> {
  const { consumer, share, unknown, missingTopic } = groups;
  const consumerBeat = (label: string, change: object, group = consumer) =>
    target.observe(label, group.broker, "ConsumerGroupHeartbeat", 1, {
      ...consumerJoin(group, missingTopic),
      ...change,
    });
  const shareBeat = (label: string, change: object, group = share) =>
    target.observe(label, group.broker, "ShareGroupHeartbeat", 1, {
      ...shareJoin(group, missingTopic),
      ...change,
    });
  for (const beat of [consumerBeat, shareBeat]) {
    await beat("a join", {});
    await beat("no member id", { memberId: "" });
    await beat("no group id", { groupId: "" });
    await beat("an empty rack", { rackId: "" });
    await beat("a join without a subscription", { subscribedTopicNames: null });
    await beat("an epoch below -2", { memberEpoch: -3 });
    await beat("an epoch that the member never had", { memberEpoch: 99 });
    await beat("an unknown member", { memberId: STRANGER, memberEpoch: 1 });
    await beat("an unknown member leaves", { memberId: STRANGER, memberEpoch: -1 });
    await beat("an unknown group", { memberEpoch: 1 }, unknown);
  }
  await consumerBeat("an unknown assignor", { serverAssignor: "fair" });
  await consumerBeat("an invalid pattern", { subscribedTopicRegex: "(" });
  await consumerBeat("a pattern with a backreference", { subscribedTopicRegex: "(a)\\1" });
  await consumerBeat("a join without a rebalance timeout", { rebalanceTimeoutMs: -1 });
  await consumerBeat("a join without owned partitions", { topicPartitions: null });
  await consumerBeat("a static leave without an instance id", { memberEpoch: -2 });
  await consumerBeat("a share group's id", {}, share);
  await shareBeat("a consumer group's id", {}, consumer);
}

async function otherTypes(target: Target, groups: Groups): Promise<void> {
  for (const type of ["consumer", "share", "unknown"] as const) {
    const { id: groupId, broker } = groups[type];
    const label = `group type ${type}`;
    const request = { groupIds: [groupId], includeAuthorizedOperations: false };
    await target.observe(label, broker, "ConsumerGroupDescribe", 1, request);
    await target.observe(label, broker, "ShareGroupDescribe", 1, request);
    await target.observe(label, broker, "DeleteShareGroupOffsets", 0, {
      groupId,
      topics: [{ topicName: groups.missingTopic }],
    });
    for (const version of [2, 3]) {
      await target.observe(label, broker, "DeleteGroups", version, { groupsNames: [groupId] });
    }
    await target.observe(`a stale epoch, ${label}`, broker, "OffsetFetch", 9, {
      groupId: "",
      topics: null,
      groups: [{ groupId, memberId: MEMBER, memberEpoch: 99, topics: null }],
      requireStable: false,
    });
  }
}

async function sessions(target: Target, group: Group): Promise<void> {
  const topicId = await target.topic("shared");
  const session = { groupId: group.id, memberId: MEMBER };
  // Kafka creates the partition's state when the topic is first assigned.
  let memberEpoch = 0;
  await eventually("the member has its partition", async () => {
    const request = { ...shareJoin(group, target.name("shared")), memberEpoch };
    const response = await target.ask(group.broker, "ShareGroupHeartbeat", 1, request);
    memberEpoch = response.memberEpoch;
    return (response.assignment?.topicPartitions.length ?? 0) > 0;
  });
  const topicsOf = (acknowledgementBatches: readonly Batch[]) => [
    { topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
  ];
  const fetch = (label: string, shareSessionEpoch: number, batches: readonly Batch[] = []) =>
    target.observe(label, 1, "ShareFetch", 2, {
      ...session,
      shareSessionEpoch,
      maxWaitMs: 1_000,
      minBytes: 1,
      maxRecords: 10,
      batchSize: 10,
      topics: topicsOf(batches),
      forgottenTopicsData: [],
    });
  const acknowledge = (label: string, shareSessionEpoch: number, ...batches: readonly Batch[]) =>
    target.observe(label, 1, "ShareAcknowledge", 2, {
      ...session,
      shareSessionEpoch,
      topics: topicsOf(batches),
    });
  await fetch("without a session", 1);
  await acknowledge("without a session", 1, batch(0, 0));
  await acknowledge("epoch 0", 0, batch(0, 0));
  await fetch("acknowledgements in a new session", 0, [batch(0, 0)]);
  await fetch("a new session", 0);
  await acknowledge("a record that is not held", 1, batch(0, 0));
  await acknowledge("offsets in reverse", 2, batch(5, 1));
  await acknowledge("an unknown type", 3, batch(0, 0, 9));
  await acknowledge("overlapping ranges", 4, batch(0, 5), batch(3, 8));
  await fetch("a wrong session epoch", 99);
  await acknowledge("a wrong session epoch", 99, batch(0, 0));
}

type Batch = ReturnType<typeof batch>;

function batch(firstOffset: number, lastOffset: number, type = ACCEPT) {
  return { firstOffset, lastOffset, acknowledgeTypes: [type] };
}
