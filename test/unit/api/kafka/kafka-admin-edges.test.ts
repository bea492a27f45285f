/** Admin requests with odd timeouts, duplicates and impossible names are answered as Kafka does. */

import { describe, expect, test } from "vitest";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import { ZERO_UUID } from "../../../../src/core/kafka-wire/reader.ts";
import { REQUESTS } from "../../../../src/core/metadata/requests.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import { IMAGE } from "../listener-fixture.ts";
import { clientOf } from "./kafka-ask.ts";

const ID = "AAECAwQFBgcICQoLDA0ODw";
const LONG_NAME = "n".repeat(2_000);

/** A client of a controller that checks each request's shape and grants every item. */
function granting(broker: Partial<ListenerApi> = {}) {
  const asked: unknown[] = [];
  const waits: number[] = [];
  const controller: ListenerApi["controller"] = async (name, request, timeoutMs) => {
    REQUESTS[name].shape(request, "request");
    asked.push(request);
    waits.push(timeoutMs);
    const granted = Object.entries(request).map(([field, items]) => [
      field,
      Array.isArray(items) ? items.map((item) => ({ ...item, error: null })) : [],
    ]);
    return Object.fromEntries(granted) as never;
  };
  return { asked, waits, call: clientOf(HANDLERS, { controller, ...broker }) };
}

function codes(results: readonly { readonly errorCode: number }[] = []): number[] {
  return results.map(({ errorCode }) => errorCode);
}

test.each([0, -1, -(2 ** 31)])("a timeout of %i leaves time for the change", async (timeoutMs) => {
  const { call, waits } = granting();
  await call("DeleteTopics", 3, { topicNames: ["a"], topics: [], timeoutMs });
  const topics = [{ name: "a", count: 2, assignments: null }];
  await call("CreatePartitions", 1, { topics, timeoutMs, validateOnly: false });
  await call("ElectLeaders", 2, { electionType: 0, topicPartitions: null, timeoutMs });
  expect(waits).toEqual([5_000, 5_000, 5_000]);
});

describe("DeleteTopics", () => {
  const image = () => ({ ...IMAGE, topicIds: new Map([["a", ID]]) });

  test.each([
    ["by id", [{ topicId: ID }, { topicId: ID }]],
    ["by name and by id", [{ topicId: ID }, { name: "a", topicId: ZERO_UUID }]],
  ])("keeps a topic that is named twice, %s", async (_, topics) => {
    const { call, asked } = granting({ image });
    const { responses } = await call("DeleteTopics", 6, { topics, topicNames: [], timeoutMs: 9 });
    expect(responses).toMatchObject([{ topicId: ID, errorCode: 42 }]);
    expect(asked).toEqual([]);
  });

  test("refuses a very long name alone", async () => {
    const request = { topicNames: ["a", LONG_NAME], topics: [], timeoutMs: 9 };
    expect(codes((await granting().call("DeleteTopics", 3, request)).responses)).toEqual([0, 3]);
  });
});

test("DeleteRecords takes the last offset of a partition that is named twice", async () => {
  const asked: number[] = [];
  const { call } = granting({
    deleteRecords: async (items) =>
      items.map((item) => {
        asked.push(item.beforeOffset);
        return { ...item, lowWatermark: item.beforeOffset, error: undefined, leader: undefined };
      }),
  });
  const topics = [5, 3].map((offset) => ({
    name: "a",
    partitions: [{ partitionIndex: 0, offset }],
  }));
  const answer = await call("DeleteRecords", 2, { topics, timeoutMs: 9 });
  expect(asked).toEqual([3]);
  expect(answer.topics).toMatchObject([{ partitions: [{ lowWatermark: 3 }] }]);
});

describe("ElectLeaders", () => {
  const topicPartitions = [{ topic: "a", partitions: [0, -1, 0, 2 ** 31 - 1] }];
  const request = { electionType: 0, topicPartitions, timeoutMs: 9 };

  test("answers each partition by itself", async () => {
    const { call, asked } = granting();
    const { replicaElectionResults } = await call("ElectLeaders", 2, request);
    expect(codes(replicaElectionResults[0]?.partitionResult)).toEqual([0, 3, 0, 3]);
    expect(asked).toEqual([{ type: "preferred", partitions: [{ topic: "a", partition: 0 }] }]);
  });

  test("reports a timeout in version 0, which has no top-level error", async () => {
    const controller = () => Promise.reject(new OttlaError("REQUEST_TIMED_OUT", "late"));
    const answer = await granting({ controller }).call("ElectLeaders", 0, request);
    expect(codes(answer.replicaElectionResults[0]?.partitionResult)).toEqual([7, 7, 7, 7]);
  });
});

describe("AlterPartitionReassignments", () => {
  const move = (partitionIndex: number, ...replicas: number[]) => ({ partitionIndex, replicas });

  test("answers each partition by itself, and takes the last of two", async () => {
    const { call, asked } = granting();
    const partitions = [move(0, 1), move(-1, 1), move(1, -1), move(0, 2)];
    const answer = await call("AlterPartitionReassignments", 0, {
      topics: [{ name: "a", partitions }],
      timeoutMs: 9,
    });
    expect(codes(answer.responses[0]?.partitions)).toEqual([0, 3, 39, 0]);
    expect(asked).toMatchObject([{ partitions: [{ partition: 0, replicas: [2] }] }]);
  });

  test("splits more partitions than the controller takes at once", async () => {
    const { call, asked } = granting();
    const partitions = Array.from({ length: 10_001 }, (_, index) => move(index, 1));
    const answer = await call("AlterPartitionReassignments", 0, {
      topics: [{ name: "a", partitions }],
      timeoutMs: 9,
    });
    expect(answer.responses[0]?.partitions).toHaveLength(10_001);
    expect(asked).toHaveLength(2);
  });
});

test("OffsetForLeaderEpoch answers a client whose replica id is 0", async () => {
  const { call } = granting({
    leaderEpochEnds: () => [{ error: undefined, leaderEpoch: 4, endOffset: 9 }],
  });
  const topics = [{ topic: "orders", partitions: [{ partition: 0, leaderEpoch: 4 }] }];
  const answer = await call("OffsetForLeaderEpoch", 4, { replicaId: 0, topics });
  expect(answer.topics[0]?.partitions).toMatchObject([{ errorCode: 0, endOffset: 9 }]);
});

describe("configuration", () => {
  test("a password is not forwarded to the controller", async () => {
    const { call, asked } = granting();
    const configs = [{ name: "ssl.key.password", configOperation: 0, value: "hunter2" }];
    const request = {
      resources: [{ resourceType: 4, resourceName: "1", configs }],
      validateOnly: false,
    };
    await call("IncrementalAlterConfigs", 1, request);
    await call("AlterConfigs", 2, request);
    expect(asked).toHaveLength(2);
    expect(JSON.stringify(asked)).not.toContain("hunter2");
  });

  test.each([
    [4, "1", "node.id", 0, "INVALID_CONFIG", 42],
    [4, "", "min.insync.replicas", 0, "INVALID_CONFIG", 42],
    [4, "9", "log.retention.ms", 0, "BROKER_ID_NOT_REGISTERED", 42],
    [4, "1", "min.insync.replicas", 0, "INVALID_CONFIG", 40],
    [4, "1", "log.retention.ms", 2, "INVALID_CONFIG", 40],
    [4, "1", "log.retention.ms", 0, "CLUSTER_AUTHORIZATION_FAILED", 31],
    [2, "a", "retention.ms", 0, "INVALID_CONFIG", 40],
  ] as const)(
    "on resource %i %j, %s with operation %i and %s gets code %i",
    async (resourceType, resourceName, name, configOperation, code, expected) => {
      const error = { code, message: "refused", field: name };
      const { call } = granting({ controller: async () => ({ resources: [{ error }] }) as never });
      const configs = [{ name, configOperation, value: "x" }];
      const { responses } = await call("IncrementalAlterConfigs", 1, {
        resources: [{ resourceType, resourceName, configs }],
        validateOnly: false,
      });
      expect(responses).toMatchObject([{ errorCode: expected, errorMessage: "refused" }]);
    },
  );

  test.each([
    ["1", "ssl.truststore.type", 42],
    ["", "listener.name.outside.ssl.truststore.type", 42],
    ["1", "listener.name.outside.ssl.truststore.type", 0],
  ])("on broker %j, setting %s gets code %i", async (resourceName, name, expected) => {
    const { responses } = await granting().call("AlterConfigs", 2, {
      resources: [{ resourceType: 4, resourceName, configs: [{ name, value: "PKCS12" }] }],
      validateOnly: false,
    });
    expect(codes(responses)).toEqual([expected]);
  });

  test("deleting an unknown key does not fail the other changes", async () => {
    const { call, asked } = granting();
    const configs = ["message.format.version", "retention.ms"].map((name) => ({
      name,
      configOperation: 1,
      value: null,
    }));
    await call("IncrementalAlterConfigs", 1, {
      resources: [{ resourceType: 2, resourceName: "a", configs }],
      validateOnly: false,
    });
    expect(asked).toMatchObject([{ resources: [{ operations: [{ key: "retention.ms" }] }] }]);
  });

  test("an unknown broker key is accepted and dropped, unless it demands protection", async () => {
    const { call, asked } = granting();
    const keys = ["vendor.token", "log.retention.ms", "allow.everyone.if.no.acl.found"];
    const configs = keys.map((name) => ({ name, value: "1" }));
    await call("AlterConfigs", 2, {
      resources: [{ resourceType: 4, resourceName: "", configs }],
      validateOnly: false,
    });
    expect(asked).toMatchObject([
      { resources: [{ operations: keys.slice(1).map((key) => ({ key })) }] },
    ]);
  });

  test.each([8, 16])("resource type %i is described as empty", async (resourceType) => {
    const resources = [{ resourceType, resourceName: "1", configurationKeys: null }];
    const { results } = await granting().call("DescribeConfigs", 4, { resources });
    expect(results).toMatchObject([{ errorCode: 0, configs: [] }]);
  });
});

test("a user who is changed twice gets the fault of either change before DUPLICATE_RESOURCE", async () => {
  const controller = async (_, { users }) => ({
    errors: users.map(({ name }) =>
      name === "" ? { code: "UNACCEPTABLE_CREDENTIAL", message: "" } : null,
    ),
  });
  const deletions = [
    ...[0, 1].map((mechanism) => ({ name: "unknown-mechanism", mechanism })),
    ...[1, 2].map((mechanism) => ({ name: "twice", mechanism })),
    ...[1, 1].map((mechanism) => ({ name: "", mechanism })),
    { name: "once", mechanism: 1 },
  ];
  const call = clientOf(HANDLERS, { controller } as never);
  const { results } = await call("AlterUserScramCredentials", 0, { deletions, upsertions: [] });
  expect(codes(results)).toEqual([33, 92, 93, 0]);
});
