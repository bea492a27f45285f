/** Consumer groups, share groups and group settings, through the codec and a whole broker. */
import { beforeAll, describe, expect, it } from "vitest";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import { shownFeatures } from "../../../../src/api/kafka/levels.ts";
import { KafkaRequests } from "../../../../src/api/kafka/requests.ts";
import { concatBytes } from "../../../../src/core/base/bytes.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import { encodeRequest, type RequestInputs } from "../../../../src/core/kafka-wire/messages.ts";
import { ERRORS, type ErrorCode } from "../../../../src/core/model/errors.ts";
import { emptySharePartition } from "../../../../src/server/queues/share/share-api.ts";
import { makeBatch } from "../../../support/storage.ts";
import { GuardedBroker } from "../../server/access/guard/guard-fixture.ts";
import { DENIALS } from "../../server/access/guard/request-cases.ts";

const GROUP_RESOURCE = 32;
const numberOf = (code: ErrorCode): number => ERRORS[code].kafka;

let broker: GuardedBroker;
let topicId: string;
const ask = <Name extends ApiName>(api: Name, version: number, body: RequestInputs[Name]) =>
  broker.kafka("root", api, version, body);

beforeAll(async () => {
  broker = await GuardedBroker.start(["t"]);
  topicId = broker.bare.image().topicIds.get("t")!;
});

async function configure(groupId: string, name: string, value: string, user = "root") {
  const configs = [{ name, configOperation: 0, value }];
  const { responses } = await broker.kafka(user, "IncrementalAlterConfigs", 1, {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: groupId, configs }],
    validateOnly: false,
  });
  await broker.sleep(10);
  return responses[0]!;
}

describe("the features", () => {
  it("have the same levels at every metadata.version", () => {
    for (const level of [13, 14]) {
      expect(shownFeatures(level).slice(0, 4)).toMatchObject([
        { name: "transaction.version", level: 2 },
        { name: "group.version", level: 1 },
        { name: "share.version", level: 2 },
        { name: "eligible.leader.replicas.version", level: 1 },
      ]);
    }
  });

  it.each([
    [2, 0],
    [1, numberOf("INVALID_UPDATE_VERSION")],
  ])("answer share.version=%i with %i", async (maxVersionLevel, code) => {
    const featureUpdates = [{ feature: "share.version", maxVersionLevel, allowDowngrade: false }];
    expect((await ask("UpdateFeatures", 1, { featureUpdates })).errorCode).toBe(code);
  });
});

describe("a closed connection", () => {
  it.each(["ConsumerGroupHeartbeat", "ShareGroupHeartbeat"] as const)(
    "has its %s served only if it leaves",
    (api) => {
      const { ports } = broker.brokers.machine(1);
      const options = { broker: broker.bare, server: {} as never, handlers: HANDLERS };
      const requests = new KafkaRequests(ports, options);
      const served = [-2, -1, 0, 3].map((memberEpoch) => {
        const body = { groupId: "g", memberId: "m", memberEpoch };
        const chunks = encodeRequest({ api, version: 1, correlationId: 1, clientId: "c", body });
        return requests.changes(concatBytes(chunks).subarray(4));
      });
      expect(served).toEqual([true, true, false, false]);
    },
  );
});

describe("group settings", () => {
  it("precede their group, and are described and listed", async () => {
    expect((await configure("later:1", "share.delivery.count.limit", "3")).errorCode).toBe(0);
    const configurationKeys = ["share.delivery.count.limit", "share.auto.offset.reset"];
    const { results } = await ask("DescribeConfigs", 4, {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName: "later:1", configurationKeys }],
    } as never);
    expect(results[0]!.configs).toMatchObject([
      { value: "earliest", configSource: 5 },
      { value: "3", configSource: 8 },
    ]);
    const listed = await ask("ListConfigResources", 1, { resourceTypes: [GROUP_RESOURCE] });
    expect(listed.configResources).toEqual([{ resourceName: "later:1", resourceType: 32 }]);
  });

  it("name a dead-letter topic only with Write on it", async () => {
    const key = "errors.deadletterqueue.topic.name";
    await broker.grant("ann", "alter-configs group mail", "write topic dlq");
    const denied = await configure("mail", key, "t", "ann");
    expect(denied.errorCode).toBe(numberOf("TOPIC_AUTHORIZATION_FAILED"));
    expect((await configure("mail", key, "dlq", "ann")).errorCode).toBe(0);
    const other = await configure("other", key, "dlq", "ann");
    expect(other.errorCode).toBe(numberOf("GROUP_AUTHORIZATION_FAILED"));
  });
});

describe("a consumer group", () => {
  const join = { groupId: "new", memberEpoch: 0, rebalanceTimeoutMs: 10_000, topicPartitions: [] };
  const subscription = { subscribedTopicNames: ["t"] };

  it("needs a member id from version 1", async () => {
    const refused = await ask("ConsumerGroupHeartbeat", 1, {
      ...join,
      ...subscription,
      memberId: "",
    });
    expect(refused.errorCode).toBe(numberOf("INVALID_REQUEST"));
  });

  it("assigns, describes and lists its member, and checks the epoch of offsets", async () => {
    await configure("new", "consumer.heartbeat.interval.ms", "700");
    const member = { groupId: "new", memberId: "m" };
    const joined = await ask("ConsumerGroupHeartbeat", 1, { ...join, ...subscription, ...member });
    const other = await ask("ConsumerGroupHeartbeat", 1, {
      ...join,
      subscribedTopicRegex: "t.*",
      groupId: "waits",
      memberId: "m",
    });
    expect(other.heartbeatIntervalMs).toBe(5_000);
    await ask("ConsumerGroupHeartbeat", 1, {
      ...join,
      groupId: "waits",
      memberId: "m",
      memberEpoch: -1,
    });
    await broker.sleep(1_100);
    const again = { ...join, ...subscription, ...member, memberEpoch: joined.memberEpoch };
    const beat = await ask("ConsumerGroupHeartbeat", 1, again);
    const assignment = { topicPartitions: [{ topicId, partitions: [0] }] };
    expect(beat).toMatchObject({ errorCode: 0, heartbeatIntervalMs: 700, assignment });

    const request = { groupIds: ["new"], includeAuthorizedOperations: false };
    expect((await ask("ConsumerGroupDescribe", 1, request)).groups).toMatchObject([
      { groupState: "Stable", assignorName: "uniform", members: [{ memberType: 1, assignment }] },
    ]);
    const list = async (type: string) =>
      (await ask("ListGroups", 5, { statesFilter: ["stable"], typesFilter: [type] })).groups;
    expect(await list("Consumer")).toMatchObject([{ groupId: "new", groupType: "consumer" }]);
    expect([await list("classic"), await list("streams")]).toEqual([[], []]);

    const stale = beat.memberEpoch + 1;
    const fetched = await ask("OffsetFetch", 9, {
      groups: [{ ...member, memberEpoch: stale, topics: null }],
    } as never);
    expect(fetched.groups[0]!.errorCode).toBe(numberOf("STALE_MEMBER_EPOCH"));
    expect(await commit(8, member, stale)).toBe(numberOf("UNSUPPORTED_VERSION"));
    expect(await commit(8, member, beat.memberEpoch)).toBe(numberOf("UNSUPPORTED_VERSION"));
    expect(await commit(9, member, beat.memberEpoch)).toBe(0);
  });

  it("that does not exist refuses a member's commit, and says so from version 9", async () => {
    const member = { groupId: "unknown", memberId: "m" };
    expect(await commit(8, member, 1)).toBe(numberOf("ILLEGAL_GENERATION"));
    expect(await commit(9, member, 1)).toBe(numberOf("GROUP_ID_NOT_FOUND"));
  });

  it("reports a missing right before a missing member id", async () => {
    await broker.grant("bob", "read group new");
    const request = { ...join, ...subscription, memberId: "" };
    const { errorCode } = await broker.kafka("bob", "ConsumerGroupHeartbeat", 1, request);
    expect(errorCode).toBe(numberOf("TOPIC_AUTHORIZATION_FAILED"));
  });

  it("describes a partition as assigned until its member has given it up", async () => {
    const member = { ...join, ...subscription, groupId: "revokes", memberId: "m" };
    const { memberEpoch } = await ask("ConsumerGroupHeartbeat", 1, member);
    await broker.sleep(1_100);
    const topicPartitions = [{ topicId, partitions: [0] }];
    const change = { memberEpoch, topicPartitions, subscribedTopicNames: ["missing"] };
    const told = await ask("ConsumerGroupHeartbeat", 1, { ...member, ...change });
    expect(told.assignment).toMatchObject({ topicPartitions: [] });
    const request = { groupIds: ["revokes"], includeAuthorizedOperations: false };
    expect((await ask("ConsumerGroupDescribe", 1, request)).groups[0]!.members).toMatchObject([
      {
        subscribedTopicRegex: "",
        assignment: { topicPartitions },
        targetAssignment: { topicPartitions: [] },
      },
    ]);
  });

  it.each(["ConsumerGroupDescribe", "ShareGroupDescribe"] as const)(
    "cannot have an empty id in %s",
    async (api) => {
      const { groups } = await ask(api, 1, { groupIds: [""], includeAuthorizedOperations: false });
      expect(groups[0]!.errorCode).toBe(numberOf("INVALID_GROUP_ID"));
    },
  );

  it("is not found under the id of a classic group", async () => {
    await ask("OffsetCommit", 8, commitOf({ groupId: "classic", memberId: "" }));
    const request = { groupIds: ["classic"], includeAuthorizedOperations: false };
    const { groups } = await ask("ConsumerGroupDescribe", 1, request);
    expect(groups[0]!.errorCode).toBe(numberOf("GROUP_ID_NOT_FOUND"));
  });

  async function commit(version: number, member: object, generationIdOrMemberEpoch: number) {
    const request = commitOf({ ...member, generationIdOrMemberEpoch });
    return (await ask("OffsetCommit", version, request)).topics[0]!.partitions[0]!.errorCode;
  }

  function commitOf(member: object): never {
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "" }];
    return { ...member, topics: [{ name: "t", partitions }] } as never;
  }
});

describe("a share group", () => {
  const member = { groupId: "queue", memberId: "m" };
  const fetchOf = (fields: object = {}) => ({
    ...member,
    shareSessionEpoch: 0,
    maxWaitMs: 1_000,
    minBytes: 1,
    maxBytes: 1_000_000,
    maxRecords: 10,
    batchSize: 10,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
    forgottenTopicsData: [],
    ...fields,
  });

  it.each([
    [{ groupId: null }, /group_id/],
    [{ memberId: "m".repeat(37) }, /member_id has 37/],
    [{ shareAcquireMode: 2 }, /share_acquire_mode is 2/],
    [{ isRenewAck: true }, /must be 0/],
  ])("refuses a fetch with %o", async (fields, message) => {
    const { errorCode, errorMessage } = await ask("ShareFetch", 2, fetchOf(fields));
    expect(errorCode).toBe(numberOf("INVALID_REQUEST"));
    expect(errorMessage).toMatch(message);
  });

  it("names no leader in a refused fetch, because the client may know a newer one", async () => {
    const refused = {
      ...emptySharePartition({ topicId, partition: 0 }),
      error: { code: "NOT_LEADER_OR_FOLLOWER", message: "not the leader" },
      leader: { brokerId: 1, leaderEpoch: 0 },
    };
    const done = Promise.resolve({ lockDurationMs: 30_000, partitions: [refused] });
    const context = {
      broker: { ...broker.as("root"), shareFetch: () => ({ done }) },
      connection: { whenClosed: () => undefined },
      server: { config: { fetchMaxBytes: 1_000 } },
      onWaiting: () => {},
    };
    const request = fetchOf({ shareAcquireMode: 0 });
    const errorCode = numberOf("NOT_LEADER_OR_FOLLOWER");
    expect(await HANDLERS.ShareFetch(request as never, context as never)).toMatchObject({
      responses: [{ partitions: [{ errorCode, currentLeader: { leaderId: -1 } }] }],
      nodeEndpoints: [],
    });
  });

  it("delivers a record, and moves the start offset when it is accepted", async () => {
    await configure("queue", "share.auto.offset.reset", "earliest");
    const partitionData = [{ index: 0, records: makeBatch({ baseOffset: 0 }).bytes }];
    const topicData = [{ name: "t", partitionData }];
    await ask("Produce", 9, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 5_000,
      topicData,
    } as never);
    await ask("ShareGroupHeartbeat", 1, { ...member, memberEpoch: 0, subscribedTopicNames: ["t"] });
    const described = await ask("ShareGroupDescribe", 1, {
      groupIds: ["queue"],
      includeAuthorizedOperations: false,
    });
    expect(described.groups[0]!.members[0]!.assignment.topicPartitions).toEqual([
      { topicId, topicName: "t", partitions: [0] },
    ]);

    const [range] = (await ask("ShareFetch", 2, fetchOf())).responses[0]!.partitions[0]!
      .acquiredRecords;
    expect(range).toMatchObject({ firstOffset: 0, deliveryCount: 1 });
    const acknowledgementBatches = [{ ...range!, acknowledgeTypes: [1] }];
    const acknowledged = await ask("ShareAcknowledge", 2, {
      ...member,
      shareSessionEpoch: 1,
      topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
    });
    expect(acknowledged).toMatchObject({
      errorCode: 0,
      responses: [{ partitions: [{ errorCode: 0 }] }],
    });
    const offsets = async () =>
      (await ask("DescribeShareGroupOffsets", 1, { groups: [{ groupId: "queue", topics: null }] }))
        .groups[0]!.topics;
    expect(await offsets()).toMatchObject([
      { topicName: "t", topicId, partitions: [{ startOffset: range!.lastOffset + 1, lag: 0 }] },
    ]);

    const reset = {
      groupId: "queue",
      topics: [{ topicName: "t", partitions: [{ partitionIndex: 0, startOffset: 0 }] }],
    };
    expect((await ask("AlterShareGroupOffsets", 0, reset)).errorCode).toBe(
      numberOf("NON_EMPTY_GROUP"),
    );
    await ask("ShareGroupHeartbeat", 1, { ...member, memberEpoch: -1 });
    expect((await ask("AlterShareGroupOffsets", 0, reset)).errorCode).toBe(0);
    expect(await offsets()).toMatchObject([{ partitions: [{ startOffset: 0 }] }]);
    expect((await ask("DeleteShareGroupOffsets", 0, reset)).responses).toMatchObject([
      { topicId, errorCode: 0 },
    ]);
    expect(await offsets()).toEqual([]);
  });
});

it.each([
  ["TxnOffsetCommit", 6, ["write transactional-id x", "read group g", "read topic t"]],
  ["OffsetCommit", 10, ["read group g", "read topic t"]],
] as const)(
  "%s %i reports an unknown topic id only to a user who may commit",
  async (api, version, rights) => {
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "" }];
    const topics = ["abcdefghijklmnopqrstuA", topicId].map((id) => ({
      name: "",
      topicId: id,
      partitions,
    }));
    const body = {
      transactionalId: "x",
      producerId: 1,
      producerEpoch: 0,
      groupId: "g",
      memberId: "",
      topics,
    };
    for (const right of rights) {
      const type = right.split(" ")[1]!;
      const denied = DENIALS[type]!;
      const response = await broker.kafka(api, api, version, body);
      expect(response.topics.map((one) => one.partitions[0]!.errorCode)).toEqual([
        numberOf(type === "topic" ? "UNKNOWN_TOPIC_ID" : denied),
        numberOf(denied),
      ]);
      await broker.grant(api, right);
    }
  },
);
