/**
 * Goal: no argument makes the SDK fail with anything but an OttlaError that names a cause. Method:
 * take a valid call, and replace or remove one part of its arguments, at any depth.
 */
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import type { Transport } from "../../src/client/cluster/transport.ts";
import { serializer } from "../../src/client/cluster/wire.ts";
import { Admin, OttlaError, Producer, serializers } from "../../src/client/index.ts";
import { parseStartOptions, parseStopOptions } from "../../src/testing/options.ts";
import { MemoryCluster } from "../unit/client/memory-cluster.ts";

vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);

const cluster = new MemoryCluster();
cluster.createTopic("t", 1);
/** Encodes each request as the gRPC transport does, so that a value that it cannot encode throws. */
const transport: Transport = {
  connect: (address) => {
    const connection = cluster.connect(address);
    return {
      ...connection,
      call: (name, request, options) => {
        serializer(name)(request);
        return connection.call(name, request, options);
      },
    };
  },
};
const base = { bootstrapServers: cluster.bootstrapServers, environment: { transport } };

const REMOVE = Symbol("remove");
const circular: Record<string, unknown> = {};
circular["self"] = circular;
const wrong = fc.oneof(
  fc.constantFrom<unknown>(
    ...[REMOVE, undefined, null, true, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53, 7n],
    ...["", "text", Symbol("s"), () => undefined, Object.create(null), circular, {}, [], [null]],
    ...[new Array(1), new Map([[1, 2]]), new Set([1]), new Date(0), /x/, Buffer.from("b")],
    Promise.resolve(1),
  ),
  fc.anything({ maxDepth: 1, withBigInt: true, withMap: true, withNullPrototype: true }),
);

type Path = readonly string[];

function pathsOf(value: unknown): Path[] {
  const isPlain = Array.isArray(value) || (value as object)?.constructor === Object;
  if (!isPlain) return [];
  return Object.entries(value as object).flatMap(([key, inner]) => [
    [key],
    // The parts of `environment` are ports, which only a simulation supplies.
    ...(key === "environment" ? [] : pathsOf(inner).map((path) => [key, ...path])),
  ]);
}

function replaced(value: unknown, [key, ...rest]: Path, by: unknown): unknown {
  if (key === undefined) return by;
  const copy = (Array.isArray(value) ? [...value] : { ...(value as object) }) as Record<
    string,
    unknown
  >;
  copy[key] = replaced(copy[key], rest, by);
  if (copy[key] === REMOVE) delete copy[key];
  return copy;
}

async function check(valid: unknown[], call: (...args: never[]) => unknown): Promise<void> {
  const paths = pathsOf(valid);
  let refusedCount = 0;
  const property = fc.asyncProperty(fc.constantFrom(...paths), wrong, async (path, value) => {
    try {
      await call(...(replaced(valid, path, value) as never[]));
    } catch (thrown) {
      expect(thrown).toBeInstanceOf(OttlaError);
      const { code, message } = thrown as OttlaError;
      expect(code, message).not.toBe("UNKNOWN_SERVER_ERROR");
      if (code === "INVALID_ARGUMENT") refusedCount++;
    }
  });
  await fc.assert(property, { seed: 24, numRuns: paths.length * 40 });
  expect(refusedCount).toBeGreaterThan(0);
}

const signal = new AbortController().signal;
const shared = { ...base, clientId: "app", requestTimeoutMs: 50, connectTimeoutMs: 50 };

describe("Producer", () => {
  const record = { key: "k", value: "v", headers: { a: "1" }, timestamp: 1, partition: 0 };
  const listed = { ...record, headers: [{ key: "a", value: "1" }] };

  it("constructor", async () => {
    const options = {
      ...shared,
      ...{ acks: "all", enableIdempotence: true, lingerMs: 0, batchSize: 1_024, maxBlockMs: 10 },
      ...{ compressionType: "none", partitioner: "default", allowAutoTopicCreation: true },
      ...{ keySerializer: serializers.string, valueSerializer: serializers.json },
      ...{ logger: undefined, metrics: undefined, openTelemetry: undefined },
    };
    await check([options], (given) => new Producer(given).close());
  });

  it.each([undefined, serializers.json])("send and sendBatch, with %s", async (valueSerializer) => {
    await using producer = new Producer({ ...base, maxBlockMs: 5, valueSerializer });
    await check([{ topic: "t", ...record }, { signal }], producer.send.bind(producer));
    await check(["t", [listed], { signal }], producer.sendBatch.bind(producer));
  });

  it("status and on", async () => {
    await using producer = new Producer(base);
    await check([{ unhealthyAfterMs: 1 }], producer.status.bind(producer));
    await check(["error", () => undefined], producer.on.bind(producer));
  });
});

it.each([Producer, Admin])("close of %o", async (Client) => {
  await check([{ timeoutMs: 1 }], async (options) => {
    await using client = new Client(base);
    await client.close(options);
  });
});

describe("Admin", () => {
  const call = { timeoutMs: 5, signal };
  const change = { ...call, validateOnly: true };
  const place = { topic: "t", partition: 0 };
  const resource = { type: "topic", name: "t" };
  const topic = {
    name: "t",
    partitions: 1,
    replicationFactor: 1,
    assignment: [[1]],
    configs: { a: 1 },
  };
  const question = {
    principal: "User:a",
    operation: "read",
    resourceType: "topic",
    resourceName: "t",
    host: "*",
  };
  const acl = { ...question, patternType: "literal", permission: "allow" };
  const entity = { user: "a", clientId: "c" };
  const calls = {
    createAcls: [[acl], call],
    checkAccess: [{ acls: [acl], users: ["a"] }, call],
    describeAcls: [acl, call],
    deleteAcls: [[acl], call],
    whoAmI: [call],
    explainAcl: [question, call],
    createUser: ["a", "secret", call],
    alterUser: ["a", "secret", call],
    deleteUsers: [["a"], call],
    listUsers: [call],
    alterClientQuotas: [[{ entity, values: { producer_byte_rate: 1 } }], change],
    alterTopicLimits: [
      [{ prefix: "a", maxPartitions: 1, maxRetentionMs: 1, deletionProtection: true }],
      change,
    ],
    describeTopicLimits: [call],
    describeClientQuotas: [{ ...entity, strict: true }, call],
    createTopics: [[topic], { ...change, ifNotExists: true }],
    deleteTopics: [["t"], { ...call, ifExists: true }],
    listTopics: [call],
    describeTopics: [["t"], call],
    createPartitions: [{ topic: "t", partitions: 2, assignment: [[1]] }, change],
    describeConfigs: [[resource], call],
    alterConfigs: [[{ ...resource, changes: [{ key: "a", operation: "set", value: 1 }] }], change],
    listOffsets: [[{ ...place, offset: { timestampMs: 1 } }], call],
    deleteRecords: [[{ ...place, beforeOffset: 1 }], call],
    electLeaders: [{ type: "preferred", partitions: [place] }, call],
    unregisterBroker: [1, call],
    changeVoters: [[1, 2], { ...change, expectedIds: [1] }],
    checkStop: [{ machine: "one", brokerIds: [1] }, call],
    planMachineDecommission: ["one", { ...call, allowFewerRacks: true }],
    alterPartitionReassignments: [[{ ...place, replicas: [1] }], call],
    listPartitionReassignments: [call],
    planRebalance: [call],
    planDecommission: [1, { ...call, allowFewerRacks: true }],
    planReassignment: [[{ ...place, replicas: [1] }], call],
    executeReassignment: [
      { kind: "decommission", brokerId: 1, moves: [{ ...place, from: [1], to: [2] }] },
      { ...call, throttleBytesPerSecond: 1, maxMovesPerBroker: 1 },
    ],
    describeReassignment: [call],
    throttleReassignment: [1, call],
    cancelReassignment: [call],
    createBackup: [call],
    startBackup: [call],
    describeBackups: [call],
    describeMirrors: [call],
    describeUncopied: [call],
    listRestorePoints: [call],
    verifyBackup: [{ ...call, point: "p" }],
    upgradeCluster: [{ ...change, metadataVersion: 1 }],
    describeLogDirs: [1, call],
    describeReplicaSizes: [1, { ...call, topics: ["t"] }],
    describeRetentionHolds: [["t"], call],
    endRetentionHold: ["t", "g", call],
    alterReplicaLogDirs: [1, [{ topic: "t", partition: 0, path: "/data" }], call],
    clusterTime: [call],
    describeCluster: [call],
    listGroups: [{ ...call, states: ["Empty"] }],
    listReachableGroups: [{ ...call, states: ["Empty"], patienceMs: 1 }],
    searchGroups: [
      { ...call, type: "classic", text: "g", topic: "t", streams: true, limit: 1, patienceMs: 1 },
    ],
    describeGroups: [["g"], call],
    deleteGroups: [["g"], call],
    describeGroupPositions: ["g", { ...call, type: "share" }],
    listGroupOffsets: ["g", { ...call, partitions: [place] }],
    alterGroupOffsets: ["g", [{ ...place, offset: 1, leaderEpoch: 0, metadata: "" }], call],
    deleteGroupOffsets: ["g", [place], call],
    describeGroupConfigs: ["g", call],
    alterGroupConfigs: ["g", { "share.isolation.level": "read_committed", a: null }, call],
    diagnoseShareGroup: ["g", call],
    listShareGroupOffsets: ["g", call],
    alterShareGroupOffsets: ["g", [{ ...place, startOffset: 1 }], call],
    deleteShareGroupOffsets: ["g", ["t"], call],
    listSchedules: [{ ...call, topic: "t", limit: 1, cursor: "1.0.0" }],
    createSchedule: [{ topic: "t", scheduleId: "id", value: "v", delayMs: 1 }, call],
    cancelSchedule: [{ topic: "t", scheduleId: "id" }, call],
    listTransactions: [{ ...call, states: ["Ongoing"], producerIds: [1] }],
    describeTransactions: [["id"], call],
    abortTransaction: ["id", { ...call, startTimestampMs: 1 }],
    describeProducers: [[place], call],
    abortPartitionTransaction: [
      { ...place, producerId: 1, producerEpoch: 0, coordinatorEpoch: 0 },
      call,
    ],
  };

  it("has no method that this file leaves out", () => {
    const methods = Object.getOwnPropertyNames(Admin.prototype);
    const others = ["constructor", "close", "on", "status"];
    expect(new Set(methods)).toEqual(new Set([...Object.keys(calls), ...others]));
  });

  it("constructor", async () => {
    await check([shared], (options) => new Admin(options).close());
  });

  it.each(Object.entries(calls))("%s", async (name, valid) => {
    await using admin = new Admin({ ...base, requestTimeoutMs: 5 });
    const method = admin[name as keyof typeof calls] as (...args: unknown[]) => unknown;
    await check(valid, method.bind(admin));
  });
});

it("startCluster and stop", async () => {
  const options = {
    ...{ brokers: 1, voters: 1, topics: ["a", { name: "b", partitions: 1 }], directory: "d" },
    ...{ properties: { a: 1 }, brokerProperties: { 1: { a: true } }, autoCreateTopics: true },
    ...{ startTimeoutMs: 1, nodeArguments: ["--a"] },
  };
  await check([options], parseStartOptions);
  await check([{ graceful: true, timeoutMs: 1 }], parseStopOptions);
});
