/** What a caller sees, and the rules that go beyond one right for one request. */
import { beforeAll, expect, test } from "vitest";
import { internalCaller } from "../../../../../src/server/operations/caller.ts";
import { clientWriter } from "../../../../../tools/sim/clients/client-writer.ts";
import { makeBatch } from "../../../../support/storage.ts";
import { aclOf, GuardedBroker } from "./guard-fixture.ts";

let broker: GuardedBroker;
beforeAll(async () => {
  broker = await GuardedBroker.start(["open", "secret", "_schemas"]);
  await broker.grant("ann", "read topic open", "all group g");
});

const listed = async (user: string) =>
  (await broker.kafka(user, "Metadata", 12, { topics: null })).topics.map(({ name }) => name);

test("a listing has only the topics that the caller may describe, and follows the ACLs", async () => {
  expect(await listed("root")).toContain("secret");
  expect(await listed("ann")).toEqual(["open"]);
  expect(await listed("bob")).toEqual([]);
  await broker.grant("bob", "write topic secret");
  expect(await listed("bob")).toEqual(["secret"]);
  expect(broker.as("ann").image()).toBe(broker.as("ann", "10.0.0.8").image());
  expect(broker.as("ann").image().acls.size).toBe(0);
});

test.each([
  ["Metadata", 9, (name: string) => ({ topics: [{ name }], allowAutoTopicCreation: true })],
  ["DescribeTopicPartitions", 0, (name: string) => ({ topics: [{ name }], cursor: null })],
  ["DeleteTopics", 5, (name: string) => ({ topicNames: [name] })],
  ["DescribeProducers", 0, (name: string) => ({ topics: [{ name, partitionIndexes: [0, 7] }] })],
  [
    "OffsetCommit",
    7,
    (name: string) => ({
      groupId: "g",
      memberId: "",
      topics: [
        { name, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "" }] },
      ],
    }),
  ],
  [
    "OffsetDelete",
    0,
    (name: string) => ({
      groupId: "g",
      topics: [
        { name, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "" }] },
      ],
    }),
  ],
] as const)("%s answers alike for a hidden topic and a missing one", async (api, version, body) => {
  const answer = async (name: string) =>
    JSON.stringify(await broker.kafka("ann", api, version, body(name) as never)).replaceAll(
      name,
      "?",
    );
  expect(await answer("secret")).toBe(await answer("absent"));
  expect(broker.bare.image().topicIds.has("absent")).toBe(false);
});

test("the id of a hidden topic does not reveal its name", async () => {
  const topicId = broker.bare.image().topicIds.get("secret");
  const partitionData = [{ index: 0, records: makeBatch({ baseOffset: 0 }).bytes }];
  for (const answer of [
    await broker.kafka("ann", "Metadata", 12, { topics: [{ name: null, topicId }] }),
    await broker.kafka("ann", "DeleteTopics", 6, { topics: [{ name: null, topicId }] }),
    await broker.kafka("ann", "Produce", 13, {
      transactionalId: null,
      acks: 1,
      topicData: [{ topicId, partitionData }],
    }),
  ]) {
    expect(JSON.stringify(answer)).toContain('"errorCode":29');
    expect(JSON.stringify(answer)).not.toContain("secret");
  }
});

test("a refusal does not name a hidden topic that the request only refers to", async () => {
  await broker.grant("dan", "read group queue", "create topic secret_b");
  await broker.settle(broker.as("root").topics(["secret.b"], true));
  const topicId = broker.bare.image().topicIds.get("secret.b");
  const shared = await broker.kafka("dan", "ShareFetch", 2, {
    groupId: "queue",
    memberId: "m",
    shareSessionEpoch: 0,
    maxRecords: 1,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
    forgottenTopicsData: [],
  });
  const topics = [
    { name: "secret_b", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
  ];
  const created = await broker.kafka("dan", "CreateTopics", 5, { topics, timeoutMs: 5_000 });
  expect(shared.responses).toMatchObject([{ partitions: [{ errorCode: 29 }] }]);
  expect(created.topics).toMatchObject([{ errorCode: 17 }]);
  expect(JSON.stringify([shared, created])).not.toContain("secret.b");
});

test("groups and their offsets are filtered, and a commit is refused topic by topic", async () => {
  const topics = ["secret", "open"].map((name) => ({
    name,
    partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: "" }],
  }));
  for (const groupId of ["g", "hidden"])
    await broker.kafka("root", "OffsetCommit", 7, { groupId, memberId: "", topics });
  const commit = await broker.kafka("ann", "OffsetCommit", 7, {
    groupId: "g",
    memberId: "",
    topics,
  });
  expect(commit.topics.map(({ partitions }) => partitions[0]?.errorCode)).toEqual([29, 0]);
  expect((await broker.kafka("ann", "ListGroups", 0, {})).groups).toMatchObject([{ groupId: "g" }]);
  const offsets = await broker.kafka("ann", "OffsetFetch", 7, { groupId: "g", topics: null });
  expect(offsets.topics).toMatchObject([{ name: "open" }]);
});

test("auto-creation needs Create, and a new topic's settings need DescribeConfigs", async () => {
  await broker.grant("cat", "describe topic *", "create topic made", "create topic plain");
  const found = await broker.settle(broker.as("cat").topics(["refused", "made"], true));
  expect(found).toMatchObject([{ code: "TOPIC_AUTHORIZATION_FAILED" }, { partitions: [{}] }]);
  const topics = [
    { name: "plain", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
  ];
  const created = await broker.kafka("cat", "CreateTopics", 5, { topics, timeoutMs: 5_000 });
  expect(created.topics).toMatchObject([{ errorCode: 0, topicConfigErrorCode: 29, configs: [] }]);
});

test("authorized operations are the caller's", async () => {
  const request = {
    topics: null,
    includeTopicAuthorizedOperations: true,
    includeClusterAuthorizedOperations: true,
  };
  expect(await broker.kafka("ann", "Metadata", 9, request)).toMatchObject({
    clusterAuthorizedOperations: 0,
    topics: [{ topicAuthorizedOperations: (1 << 3) | (1 << 8) }],
  });
});

test("Write on a topic is enough for a producer id, but not for a transaction", async () => {
  await broker.grant("dan", "write topic open");
  const dan = broker.as("dan");
  expect(await broker.settle(dan.initProducerId())).toMatchObject({ producerEpoch: 0 });
  const one = {
    topic: "open",
    partition: 0,
    batch: new Uint8Array(0),
    acks: 1,
    timeoutMs: 1,
  } as const;
  const { error } = await dan.produce({
    ...one,
    transaction: { transactionalId: "x", version: 2 },
    writer: clientWriter(),
  });
  expect(error?.code).toBe("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
});

test("an ACL for one host applies to no other, and none applies to the broker itself", async () => {
  await broker.add([aclOf("eve", "read topic open", "10.0.0.9")]);
  expect(broker.as("eve", "::ffff:10.0.0.9").allows("read", "topic", "open")).toBe(true);
  expect(broker.as("eve", "10.0.0.7").allows("read", "topic", "open")).toBe(false);
  expect(broker.bare.as(internalCaller("INTERNAL", "")).allows("read", "topic", "open")).toBe(true);
});

test("rights on every topic do not change _schemas, but an ACL that names it does", async () => {
  await broker.grant("fay", "all topic *", "delete cluster");
  const fay = broker.as("fay");
  const { topics } = await broker.settle(
    fay.controller("delete-topics", { topics: [{ name: "_schemas" }] }, 5_000),
  );
  expect(topics[0]?.error?.message).toContain("needs an ACL that names the topic");
  const operations = ["read", "write", "alter", "alter-configs"] as const;
  expect(operations.filter((operation) => fay.allows(operation, "topic", "_schemas"))).toEqual([
    "read",
  ]);
  await broker.grant("fay", "write topic _schemas");
  expect(fay.allows("write", "topic", "_schemas")).toBe(true);
});

test("a subject inherits from its topic unless an ACL of its own decides", async () => {
  await broker.grant("gil", "write topic open", "deny write subject open-key");
  const may = (user: string, subject: string) =>
    (["read", "write", "delete"] as const).filter((operation) =>
      broker.as(user).allows(operation, "subject", subject),
    );
  expect(may("ann", "open-value")).toEqual(["read"]);
  expect(may("gil", "open-value")).toEqual(["read", "write"]);
  expect(may("gil", "open-key")).toEqual(["read"]);
  expect(may("gil", "secret-value")).toEqual([]);
});

test("explain names the deciding rule, and only about oneself without Describe on the cluster", () => {
  const question = {
    principal: "User:ann",
    host: "10.0.0.7",
    operation: "describe",
    resourceType: "topic",
    resourceName: "open",
  } as const;
  expect(broker.as("ann").explainAcl(question)).toMatchObject({
    allowed: true,
    rule: "allow User:ann from * to read topic open",
  });
  expect(() => broker.as("bob").explainAcl(question)).toThrow(
    "lacks the right to describe on the cluster",
  );
});
