/** Unusual values that Kafka accepts in group requests, and how long it keeps offsets and groups. */

import { describe, expect, test } from "vitest";
import { fetchMessage } from "../../../../src/api/grpc/messages/group-messages.ts";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import { encodeSubscription } from "../../../../src/core/group/classic/consumer-protocol.ts";
import type { ApiName } from "../../../../src/core/kafka-wire/api-keys.ts";
import type { RequestInputs, Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { ERRORS, type ErrorCode } from "../../../../src/core/model/errors.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import {
  COMMITTED,
  GroupCluster,
  groupImage,
  TOPIC,
  TOPIC_ID,
} from "../../server/coordinator/group-cluster.ts";
import { CALLER, fakeBroker } from "../listener-fixture.ts";
import { ask } from "./kafka-ask.ts";

const number = (code: ErrorCode): number => ERRORS[code].kafka;
const ONE_MINUTE = {
  "offsets.retention.minutes": "1",
  "offsets.retention.check.interval.ms": "1000",
};

type Commit = RequestInputs["OffsetCommit"];
type Partition = Commit["topics"][number]["partitions"][number];
type Join = RequestInputs["JoinGroup"];

function subscription(...topics: string[]): Join["protocols"][number] {
  const rest = { userData: null, ownedPartitions: [], generationId: -1, rackId: null };
  return { name: "range", metadata: encodeSubscription({ topics, ...rest }) };
}

class Client {
  readonly groupCluster: GroupCluster;
  brokerId = 1;
  clientId = "app";
  groupId = "g";

  private constructor(groupCluster: GroupCluster) {
    this.groupCluster = groupCluster;
  }

  static async start(properties: Readonly<Record<string, string>> = {}): Promise<Client> {
    return new Client(await GroupCluster.start(properties));
  }

  get coordinator() {
    return this.groupCluster.coordinatorOf(this.brokerId);
  }

  ask<Name extends ApiName>(
    api: Name,
    version: number,
    body: RequestInputs[Name],
  ): Promise<Responses[Name]> {
    const { brokerId, clientId, coordinator, groupCluster } = this;
    const broker = fakeBroker({
      image: () => groupCluster.imageOf(brokerId),
      joinGroup: (request) => coordinator.joinGroup(request),
      syncGroup: (request) => coordinator.syncGroup(request),
      heartbeat: (request) => coordinator.heartbeat(request),
      leaveGroup: (request) => coordinator.leaveGroup(request),
      offsetCommit: (request) => coordinator.offsetCommit(request),
      offsetFetch: (request) => coordinator.offsetFetch(request),
      listGroups: (request) => coordinator.listGroups(request),
      describeGroups: (groupIds) => coordinator.describeGroups(groupIds),
      deleteGroups: (groupIds) => coordinator.deleteGroups(groupIds),
      deleteOffsets: (request) => coordinator.deleteOffsets(request),
    });
    const { ports } = groupCluster.cluster.member(brokerId).memory;
    const caller = { ...CALLER, clientId };
    return groupCluster.settle(ask(HANDLERS, { broker, ports, caller }, api, version, body));
  }

  /** Returns the partition's error code. */
  async commit(partition: Partial<Partition>, change: Partial<Commit> = {}, version = 8) {
    const partitions = [
      { partitionIndex: 0, committedOffset: 5, committedMetadata: "", ...partition },
    ];
    const { topics } = await this.ask("OffsetCommit", version, {
      groupId: this.groupId,
      memberId: "",
      topics: [{ name: TOPIC, topicId: TOPIC_ID, partitions }],
      ...change,
    });
    return topics[0]?.partitions[0]?.errorCode;
  }

  async fetch(requireStable = false) {
    const { topics } = await this.ask("OffsetFetch", 7, {
      groupId: this.groupId,
      topics: [{ name: TOPIC, partitionIndexes: [0] }],
      groups: [],
      requireStable,
    });
    return topics[0]?.partitions[0];
  }

  async offset(): Promise<number | bigint | undefined> {
    return (await this.fetch())?.committedOffset;
  }

  async join(change: Partial<Join> = {}): Promise<Responses["JoinGroup"]> {
    const joined = await this.ask("JoinGroup", 5, {
      groupId: this.groupId,
      sessionTimeoutMs: 600_000,
      rebalanceTimeoutMs: 600_000,
      memberId: "",
      protocolType: "consumer",
      protocols: [subscription(TOPIC)],
      ...change,
    });
    if (joined.errorCode !== number("MEMBER_ID_REQUIRED")) return joined;
    return await this.join({ ...change, memberId: joined.memberId });
  }

  /** Joins and syncs. */
  async member(change: Partial<Join> = {}) {
    const { errorCode, generationId, memberId } = await this.join(change);
    expect(errorCode).toBe(0);
    const { groupInstanceId = null } = change;
    const identity = { groupId: this.groupId, generationId, memberId, groupInstanceId };
    expect((await this.ask("SyncGroup", 3, { ...identity, assignments: [] })).errorCode).toBe(0);
    return identity;
  }

  async describe() {
    const request = { groups: [this.groupId], includeAuthorizedOperations: false };
    return (await this.ask("DescribeGroups", 5, request)).groups[0];
  }

  async deleteGroup(): Promise<number | undefined> {
    return (await this.ask("DeleteGroups", 2, { groupsNames: [this.groupId] })).results[0]
      ?.errorCode;
  }

  async deleteOffsets(count = 1): Promise<number> {
    const partitions = Array.from({ length: count }, () => ({ partitionIndex: 0 }));
    const request = { groupId: this.groupId, topics: [{ name: TOPIC, partitions }] };
    return (await this.ask("OffsetDelete", 0, request)).errorCode;
  }

  /** Broker 2 becomes the coordinator and loads the groups from the log. */
  async failOver(): Promise<void> {
    this.groupCluster.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
    this.brokerId = 2;
    await this.groupCluster.cluster.until(
      () => this.coordinator.listGroups({ states: [] }).groups.length > 0,
    );
  }
}

describe("a committed offset", () => {
  test.each([-1, -2, -(2n ** 63n), 2 ** 53 - 1, 2n ** 53n + 1n, 2n ** 63n - 2n, 2n ** 63n - 1n])(
    "of %s comes back unchanged, also from the next coordinator",
    async (committedOffset) => {
      const client = await Client.start();
      expect(await client.commit({ committedOffset })).toBe(0);
      expect(await client.offset()).toBe(committedOffset);
      await client.failOver();
      expect(await client.offset()).toBe(committedOffset);
    },
  );

  test("that is negative counts as nothing committed for gRPC clients and metrics", async () => {
    const client = await Client.start();
    await client.commit({ committedOffset: -2, committedLeaderEpoch: 3 });
    await client.commit({ partitionIndex: 1 });
    expect(fetchMessage(await client.coordinator.offsetFetch(COMMITTED)).partitions).toMatchObject([
      { offset: -1, leaderEpoch: -1, commitTimestampMs: -1 },
    ]);
    const [shard] = client.coordinator.shards();
    expect([...(shard?.measure("g")?.offsets() ?? [])]).toEqual([
      { topic: TOPIC, partition: 1, offset: 5 },
    ]);
  });

  test("beyond 2^53 is the largest safe integer for gRPC clients", async () => {
    const client = await Client.start();
    await client.commit({ committedOffset: 2n ** 63n - 1n });
    const { partitions } = fetchMessage(await client.coordinator.offsetFetch(COMMITTED));
    expect(partitions).toMatchObject([{ offset: Number.MAX_SAFE_INTEGER }]);
  });

  test("may have any leader epoch, and 4,096 characters of metadata of any size", async () => {
    const client = await Client.start();
    const metadata = "\u20ac".repeat(4_096);
    expect(await client.commit({ committedLeaderEpoch: -2, committedMetadata: metadata })).toBe(0);
    expect(await client.fetch()).toMatchObject({ committedLeaderEpoch: -2, metadata });
    expect(await client.commit({ committedMetadata: `${metadata}x` })).toBe(
      number("OFFSET_METADATA_TOO_LARGE"),
    );
  });

  test("of a negative partition is refused as unknown", async () => {
    const client = await Client.start();
    expect(await client.commit({ partitionIndex: -1 })).toBe(number("UNKNOWN_TOPIC_OR_PARTITION"));
  });

  test("with a member id but no generation creates the group", async () => {
    const client = await Client.start();
    expect(await client.commit({}, { memberId: "consumer-1" })).toBe(0);
    expect(await client.offset()).toBe(5);
  });

  test.each([
    [2 ** 63, 5],
    [-2, -1],
  ])("with a retention of %d is %d after the broker's retention", async (retentionTimeMs, left) => {
    const client = await Client.start(ONE_MINUTE);
    await client.commit({ partitionIndex: 1 });
    expect(await client.commit({}, { retentionTimeMs }, 2)).toBe(0);
    await client.failOver();
    await client.groupCluster.cluster.run(62_000);
    expect(await client.offset()).toBe(left);
  });

  test("that is in flight is waited for by a fetch of stable offsets", async () => {
    const client = await Client.start();
    await client.commit({});
    const offset = {
      topic: TOPIC,
      partition: 0,
      offset: 6,
      leaderEpoch: -1,
      metadata: "",
      retentionMs: -1,
    };
    const outside = { groupId: "g", generationId: -1, memberId: "", groupInstanceId: null };
    const committing = client.coordinator.offsetCommit({ ...outside, offsets: [offset] });
    expect(await client.fetch(true)).toMatchObject({ errorCode: 0, committedOffset: 6 });
    await client.groupCluster.settle(committing);
  });
});

describe("a group id", () => {
  test.each([
    ["that is empty", ""],
    ["with control characters", "a\tb\n"],
    ["of 32,767 bytes", "g".repeat(32_767)],
  ])("%s is found, keeps offsets, and is listed, described and deleted", async (_, groupId) => {
    const client = await Client.start();
    client.groupId = groupId;
    const found = await client.groupCluster.settle(client.coordinator.findCoordinator(groupId));
    expect(found.coordinator?.brokerId).toBe(1);
    expect(await client.commit({})).toBe(0);
    await client.failOver();
    expect(await client.offset()).toBe(5);
    const listed = await client.ask("ListGroups", 4, {
      statesFilter: [" empty "],
      typesFilter: [],
    });
    expect(listed.groups).toMatchObject([{ groupId }]);
    expect(await client.describe()).toMatchObject({ errorCode: 0, groupState: "Empty" });
    expect(await client.deleteGroup()).toBe(0);
    expect(await client.offset()).toBe(-1);
  });

  test("that is empty is refused for members and in OffsetDelete", async () => {
    const client = await Client.start();
    client.groupId = "";
    await client.commit({});
    const identity = { groupId: "", generationId: 1, memberId: "m" };
    expect([
      (await client.join()).errorCode,
      (await client.ask("SyncGroup", 3, { ...identity, assignments: [] })).errorCode,
      (await client.ask("Heartbeat", 3, identity)).errorCode,
      (await client.ask("LeaveGroup", 2, { ...identity, members: [] })).errorCode,
      await client.deleteOffsets(),
    ]).toEqual(Array(5).fill(number("INVALID_GROUP_ID")));
  });

  test("that is empty takes gRPC commits only after a Kafka client has created the group", async () => {
    const client = await Client.start();
    client.groupId = "";
    const request = {
      groupId: "",
      generationId: -1,
      memberId: "",
      groupInstanceId: null,
      offsets: [],
    };
    const commit = () => client.groupCluster.settle(client.coordinator.offsetCommit(request));
    expect((await commit()).error?.code).toBe("INVALID_GROUP_ID");
    await client.commit({});
    expect((await commit()).error).toBeUndefined();
  });

  test("that is long cannot turn one commit into hundreds of megabytes", async () => {
    const client = await Client.start();
    client.groupId = "g".repeat(32_767);
    const one = { partitionIndex: 0, committedOffset: 5, committedMetadata: "" };
    const topics = [{ name: TOPIC, topicId: TOPIC_ID, partitions: Array(2_000).fill(one) }];
    expect(await client.commit({}, { topics })).toBe(number("POLICY_VIOLATION"));
    expect(await client.offset()).toBe(-1);
  });
});

describe("a member", () => {
  const range = subscription(TOPIC);

  test.each<[string, Partial<Join>]>([
    ["a colon in its instance id", { groupInstanceId: "worker:8080" }],
    ["an empty instance id", { groupInstanceId: "" }],
    ["an instance id of 32,767 bytes", { groupInstanceId: `xxx${"\u{1f600}".repeat(8_191)}` }],
    ["no rebalance timeout", { rebalanceTimeoutMs: -1 }],
    ["a rebalance timeout of 0", { rebalanceTimeoutMs: 0 }],
    ["the same protocol twice", { protocols: [range, range] }],
    ["an empty protocol name", { protocols: [{ ...range, name: "" }] }],
    ["a long protocol type", { protocolType: "t".repeat(5_000) }],
    [
      "two subscriptions of 900 kB",
      {
        protocols: ["range", "sticky"].map((name) => ({ name, metadata: new Uint8Array(900_000) })),
      },
    ],
  ])("with %s joins, and stays with the next coordinator", async (_, change) => {
    const client = await Client.start();
    const identity = await client.member(change);
    await client.failOver();
    expect((await client.ask("Heartbeat", 3, identity)).errorCode).toBe(0);
    expect(await client.describe()).toMatchObject({ groupState: "Stable" });
  });

  test("with a client id of 32,767 bytes joins", async () => {
    const client = await Client.start();
    client.clientId = "c".repeat(32_767);
    await client.member();
    expect((await client.describe())?.members).toMatchObject([{ clientId: client.clientId }]);
  });

  test("without an instance id is not taken for the one with the empty instance id", async () => {
    const client = await Client.start({ "group.max.size": "1" });
    await client.member({ groupInstanceId: "" });
    expect((await client.join()).errorCode).toBe(number("GROUP_MAX_SIZE_REACHED"));
  });

  test("with a very long id is unknown", async () => {
    const client = await Client.start();
    const identity = { ...(await client.member()), memberId: "m".repeat(5_000) };
    expect((await client.ask("Heartbeat", 3, identity)).errorCode).toBe(
      number("UNKNOWN_MEMBER_ID"),
    );
  });

  test("is described without protocol and metadata until the group is stable", async () => {
    const client = await Client.start();
    await client.join();
    const group = await client.describe();
    expect(group).toMatchObject({ groupState: "CompletingRebalance", protocolData: "" });
    expect(group?.members[0]?.memberMetadata).toHaveLength(0);
  });
});

describe("an offset of a group with members", () => {
  test("expires one retention after its commit if no member subscribes to the topic", async () => {
    const client = await Client.start(ONE_MINUTE);
    await client.commit({});
    await client.groupCluster.cluster.run(30_000);
    const identity = await client.member({ protocols: [subscription("other")] });
    await client.groupCluster.cluster.run(25_000);
    expect(await client.offset()).toBe(5);
    await client.groupCluster.cluster.run(7_000);
    expect(await client.offset()).toBe(-1);
    await client.failOver();
    expect(await client.offset()).toBe(-1);
    expect((await client.ask("Heartbeat", 3, identity)).errorCode).toBe(0);
  });

  test.each<[string, Partial<Join>]>([
    ["a member subscribes to the topic", {}],
    ["the members are no consumers", { protocolType: "connect", protocols: [subscription()] }],
    ["a subscription is malformed", { protocols: [{ name: "own", metadata: new Uint8Array(6) }] }],
  ])("stays if %s", async (_, change) => {
    const client = await Client.start(ONE_MINUTE);
    await client.commit({});
    await client.member(change);
    await client.groupCluster.cluster.run(62_000);
    expect(await client.offset()).toBe(5);
  });

  test("stays during a rebalance", async () => {
    const client = await Client.start(ONE_MINUTE);
    await client.commit({});
    await client.join({ protocols: [subscription("other")] });
    await client.groupCluster.cluster.run(62_000);
    expect(await client.offset()).toBe(5);
  });
});

describe("a group that has lost its last offset", () => {
  test("can still be deleted", async () => {
    const client = await Client.start();
    await client.commit({});
    expect(await client.deleteOffsets(LIMITS.offsetsPerRequestCount + 1)).toBe(0);
    expect(await client.deleteOffsets()).toBe(0);
    expect(await client.deleteGroup()).toBe(0);
  });

  test("is removed by the next retention check", async () => {
    const client = await Client.start(ONE_MINUTE);
    await client.commit({});
    await client.deleteOffsets();
    await client.groupCluster.cluster.run(2_000);
    expect(await client.deleteGroup()).toBe(number("GROUP_ID_NOT_FOUND"));
  });
});
