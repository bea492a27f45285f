/** What operators ask for: what is granted, and how it is refused. */
import { beforeEach, describe, expect, it } from "vitest";
import type { CreateTopics, NewTopic } from "../../../../src/core/metadata/commands.ts";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import { decideFenceBrokers } from "../../../../src/core/metadata/decide/brokers/fence-brokers.ts";
import { decideRegisterBroker } from "../../../../src/core/metadata/decide/brokers/register-broker.ts";
import {
  decideAssignDirectories,
  decideReplicasFailed,
} from "../../../../src/core/metadata/decide/brokers/replica-reports.ts";
import { decideUnfenceBroker } from "../../../../src/core/metadata/decide/brokers/unfence-broker.ts";
import { decideUnregisterBroker } from "../../../../src/core/metadata/decide/brokers/unregister-broker.ts";
import { decideAlterPartition } from "../../../../src/core/metadata/decide/partitions/alter-partition.ts";
import { decideElectLeaders } from "../../../../src/core/metadata/decide/partitions/elect-leaders.ts";
import { decideReassignPartitions } from "../../../../src/core/metadata/decide/partitions/reassign-partitions.ts";
import { decideCreatePartitions } from "../../../../src/core/metadata/decide/topics/create-partitions.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { decideDeleteTopics } from "../../../../src/core/metadata/decide/topics/delete-topics.ts";
import { type TopicImage, topicByName } from "../../../../src/core/metadata/image.ts";
import type { PartitionState } from "../../../../src/core/metadata/records.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { SUPPORTED_METADATA_VERSIONS } from "../../../../src/core/model/metadata-version.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

let cluster: MetadataCluster;

beforeEach(() => {
  cluster = new MetadataCluster();
  cluster.start(1, 2, 3);
});

function create(topic: Partial<NewTopic> & { name: string }, options: Partial<CreateTopics> = {}) {
  const { topics } = cluster.run((image, context) =>
    decideCreateTopics(
      image,
      {
        topics: [
          { partitionsCount: -1, replicationFactor: -1, assignment: [], configs: {}, ...topic },
        ],
        validateOnly: false,
        ...options,
      },
      context,
    ),
  );
  return topics[0];
}

function alter(
  name: string,
  key: string,
  value: string | null,
  operation: "set" | "delete" | "append" | "subtract" = "set",
) {
  const { resources } = cluster.run((image) =>
    decideAlterConfigs(
      image,
      {
        resources: [
          {
            resource: name === "" || /^\d+$/.test(name) ? "broker" : "topic",
            name,
            operations: [{ key, operation, value }],
          },
        ],
        validateOnly: false,
      },
      cluster,
    ),
  );
  return resources[0]?.error ?? null;
}

function failStorage(brokerId: number): void {
  const topicId = topicByName(cluster.image, "t")?.id ?? "";
  const brokerEpoch = cluster.image.brokers.get(brokerId)?.epoch ?? -1;
  const partitions = [{ topicId, partition: 0 }];
  cluster.run((image) =>
    decideReplicasFailed(image, { brokerId, brokerEpoch, partitions }, cluster),
  );
}

/** The broker says where its replica of `t` lies. */
function openLog(brokerId: number, partition = 0): void {
  const topicId = topicByName(cluster.image, "t")?.id ?? "";
  const brokerEpoch = cluster.image.brokers.get(brokerId)?.epoch ?? -1;
  const directoryId = `directory-${brokerId}`;
  const partitions = [{ topicId, partition, directoryId, lost: false }];
  cluster.run((image) =>
    decideAssignDirectories(image, { brokerId, brokerEpoch, partitions }, cluster),
  );
}

describe("reassigning partitions", () => {
  beforeEach(() => {
    cluster.start(4, 5);
    create({ name: "t", assignment: [[1, 2, 3]] });
  });

  function reassign(replicas: readonly number[] | null, allowReplicationFactorChange = true) {
    const { partitions } = cluster.run((image) =>
      decideReassignPartitions(image, {
        partitions: [{ topic: "t", partition: 0, replicas }],
        allowReplicationFactorChange,
      }),
    );
    return partitions[0]?.error ?? null;
  }

  /** What the leader asks for once followers have caught up, or lag. */
  function setIsr(...isr: readonly number[]) {
    const { leader, leaderEpoch, partitionEpoch } = cluster.partition("t", 0);
    const topicId = topicByName(cluster.image, "t")?.id ?? "";
    const epochOf = (id: number) => cluster.image.brokers.get(id)?.epoch ?? -1;
    const newIsr = isr.map((brokerId) => ({ brokerId, brokerEpoch: epochOf(brokerId) }));
    const { partitions } = cluster.run((image) =>
      decideAlterPartition(image, {
        brokerId: leader,
        brokerEpoch: epochOf(leader),
        partitions: [{ topicId, partition: 0, leaderEpoch, partitionEpoch, newIsr }],
      }),
    );
    return partitions[0]?.error ?? null;
  }

  it("keeps old and new side by side until all of the new are in sync", () => {
    expect(reassign([4, 2, 5])).toBeNull();
    const begun = cluster.partition("t", 0);
    expect(begun).toMatchObject({
      replicas: [4, 2, 5, 1, 3],
      adding: [4, 5],
      removing: [1, 3],
      isr: [1, 2, 3],
      leader: 1,
      leaderEpoch: 0,
    });
    expect(setIsr(1, 2, 3, 4)).toBeNull();
    expect(cluster.partition("t", 0).replicas).toHaveLength(5);
    expect(setIsr(1, 2, 4, 5)).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({
      replicas: [4, 2, 5],
      directories: ["", "", ""],
      adding: [],
      removing: [],
      isr: [4, 2, 5],
      elr: [],
      leader: 4,
      leaderEpoch: 1,
    });
  });

  it("waits for a replica that stays and is not in sync", () => {
    expect(setIsr(1, 3)).toBeNull();
    expect(reassign([4, 2])).toBeNull();
    expect(setIsr(1, 3, 4)).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ removing: [1, 3], leader: 1 });
    expect(setIsr(1, 2, 4)).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ replicas: [4, 2], leader: 4 });
  });

  it("is over at once where nothing has to be copied", () => {
    expect(reassign([3, 1])).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({
      replicas: [3, 1],
      removing: [],
      isr: [3, 1],
      leader: 1,
      leaderEpoch: 0,
    });
    expect(reassign([1, 3])).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ replicas: [1, 3], adding: [], removing: [] });
    const { partitionEpoch } = cluster.partition("t", 0);
    expect(reassign([1, 3])).toBeNull();
    expect(cluster.partition("t", 0).partitionEpoch).toBe(partitionEpoch);
  });

  it("is given up, and another one takes its place", () => {
    expect(reassign([4, 5, 2])).toBeNull();
    expect(reassign([4, 3, 2])).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({
      replicas: [4, 3, 2, 5, 1],
      adding: [4, 5],
      removing: [5, 1],
    });
    expect(setIsr(1, 2, 3, 5)).toBeNull();
    expect(reassign(null)).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({
      replicas: [3, 2, 1],
      adding: [],
      removing: [],
      isr: [3, 2, 1],
      leader: 1,
    });
    expect(reassign(null)?.code).toBe("NO_REASSIGNMENT_IN_PROGRESS");
  });

  it("does not go back to replicas of which too few are in sync", () => {
    expect(reassign([4, 5, 2])).toBeNull();
    expect(setIsr(1, 4)).toBeNull();
    expect(reassign(null)?.code).toBe("INVALID_REPLICA_ASSIGNMENT");
    expect(cluster.partition("t", 0).adding).toEqual([4, 5]);
    // What the two acknowledged still lies on them alone.
    cluster.apply(decideFenceBrokers(cluster.image, [4], cluster.properties));
    expect(cluster.partition("t", 0)).toMatchObject({ isr: [1], elr: [4] });
    expect(reassign(null)?.code).toBe("INVALID_REPLICA_ASSIGNMENT");
    expect(setIsr(1, 3)).toBeNull();
    expect(reassign(null)).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ replicas: [2, 1, 3], isr: [1, 3] });
  });

  it("goes on when the leader dies, by one of either side", () => {
    expect(reassign([4, 5, 2])).toBeNull();
    expect(setIsr(1, 4, 5)).toBeNull();
    cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties));
    expect(cluster.partition("t", 0)).toMatchObject({ leader: 4, isr: [4, 5], removing: [1, 3] });
    expect(setIsr(4, 5, 2)).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ replicas: [4, 5, 2], isr: [4, 5, 2] });
  });

  it("elects uncleanly whom it had before, and not a replica that may be empty", () => {
    alter("t", "min.insync.replicas", "1");
    alter("t", "unclean.leader.election.enable", "true");
    expect(setIsr(1)).toBeNull();
    expect(reassign([4, 5, 1])).toBeNull();
    for (const id of [2, 4]) openLog(id);
    cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties));
    expect(cluster.partition("t", 0)).toMatchObject({ leader: 2, isr: [2] });
    const { leaderEpoch, lossEpoch } = cluster.partition("t", 0);
    expect(lossEpoch).toBe(leaderEpoch);
  });

  // The old ones may only be restarting, and would give up all that they have to it.
  it("elects one that is only being added if an operator names the partition", () => {
    alter("t", "min.insync.replicas", "1");
    alter("t", "unclean.leader.election.enable", "true");
    expect(reassign([4])).toBeNull();
    openLog(4);
    cluster.apply(decideFenceBrokers(cluster.image, [1, 2, 3], cluster.properties));
    expect(cluster.partition("t", 0)).toMatchObject({ leader: NONE });
    cluster.electsUncleanly = true;
    const type = "unclean";
    cluster.run((image) => decideElectLeaders(image, { type, partitions: null }));
    expect(cluster.partition("t", 0)).toMatchObject({ leader: NONE });
    const partitions = [{ topic: "t", partition: 0 }];
    cluster.run((image) => decideElectLeaders(image, { type, partitions }));
    expect(cluster.partition("t", 0)).toMatchObject({ leader: 4, isr: [4] });
  });

  // If it was given the partition again later, it would have counted as whole.
  it("remembers nobody who has left, also if it ends as the leader's storage fails", () => {
    expect(setIsr(1)).toBeNull();
    expect(reassign([2])).toBeNull();
    failStorage(1);
    expect(cluster.partition("t", 0)).toMatchObject({ replicas: [2], leader: 2, isr: [2] });
    expect(cluster.partition("t", 0).failed).toBeUndefined();
  });

  it("refuses what is no assignment", () => {
    expect(reassign([])?.code).toBe("INVALID_REPLICA_ASSIGNMENT");
    expect(reassign([1, 1])?.code).toBe("INVALID_REPLICA_ASSIGNMENT");
    expect(reassign([1, 9])?.message).toContain("broker 9 is not registered");
    expect(reassign([4], false)?.code).toBe("INVALID_REPLICATION_FACTOR");
    expect(reassign([4, 2, 1], false)).toBeNull();
  });
});

describe("replacing a configuration", () => {
  it("takes what is named, and the default of everything else", () => {
    create({ name: "t", configs: { "retention.ms": "1", "segment.ms": "60000" } });
    const { resources } = cluster.run((image) =>
      decideAlterConfigs(
        image,
        {
          resources: [
            {
              resource: "topic",
              name: "t",
              operations: [{ key: "max.message.bytes", operation: "set", value: "7" }],
              replace: true,
            },
          ],
          validateOnly: false,
        },
        cluster,
      ),
    );
    expect(resources[0]?.error).toBeNull();
    expect([...(cluster.image.configs.get("topic:t") ?? [])]).toEqual([["max.message.bytes", "7"]]);
  });
});

describe("create topics", () => {
  it("takes the defaults: one partition, three replicas, all of them in sync", () => {
    expect(create({ name: "t" })).toMatchObject({
      error: null,
      partitionsCount: 1,
      replicationFactor: 3,
    });
    const { isr, leader, replicas } = cluster.partition("t", 0);
    expect(isr).toEqual(replicas);
    expect(leader).toBe(replicas[0]);
  });

  it.each<[Partial<NewTopic> & { name: string }, string, string]>([
    [{ name: "" }, "INVALID_TOPIC_EXCEPTION", "is empty"],
    [{ name: ".." }, "INVALID_TOPIC_EXCEPTION", "is reserved"],
    [{ name: "a/b" }, "INVALID_TOPIC_EXCEPTION", "a-z A-Z 0-9 . _ -"],
    [{ name: "x".repeat(250) }, "INVALID_TOPIC_EXCEPTION", "has 250 characters"],
    [{ name: "t", partitionsCount: 0 }, "INVALID_PARTITIONS", "partitions is 0"],
    [{ name: "t", partitionsCount: -2 }, "INVALID_PARTITIONS", "partitions is -2"],
    [{ name: "t", partitionsCount: 2_000_000 }, "INVALID_PARTITIONS", "must be from 1 to"],
    [{ name: "t", replicationFactor: 4 }, "INVALID_REPLICATION_FACTOR", "must be from 1 to 3"],
    [{ name: "t", replicationFactor: 0 }, "INVALID_REPLICATION_FACTOR", "factor is 0"],
    [{ name: "t", assignment: [[1, 1]] }, "INVALID_REPLICA_ASSIGNMENT", "is listed more than once"],
    [{ name: "t", assignment: [[1, 7]] }, "INVALID_REPLICA_ASSIGNMENT", "7 is not registered"],
    [{ name: "t", assignment: [[1, 2], [3]] }, "INVALID_REPLICA_ASSIGNMENT", "expected 2"],
    [{ name: "t", assignment: [[]] }, "INVALID_REPLICA_ASSIGNMENT", "expected 1"],
    [{ name: "t", assignment: [[1]], partitionsCount: 2 }, "INVALID_REQUEST", "leave it out"],
    [{ name: "t", configs: { retention: "1" } }, "INVALID_CONFIG", "unknown topic"],
    [{ name: "t", configs: { "retention.ms": "week" } }, "INVALID_CONFIG", "at least -1"],
  ])("refuses %j", (topic, code, message) => {
    const error = create(topic)?.error;
    expect(error?.code).toBe(code);
    expect(error?.message).toContain(message);
    expect(cluster.image.topics.size).toBe(0);
  });

  it("refuses names that metrics cannot tell apart, and a name that exists", () => {
    create({ name: "a.b" });
    expect(create({ name: "a_b" })?.error?.code).toBe("INVALID_TOPIC_EXCEPTION");
    expect(create({ name: "a.b" })?.error?.code).toBe("TOPIC_ALREADY_EXISTS");
  });

  it("counts a broker that is down, for a requested factor and for the default", () => {
    cluster.apply(decideFenceBrokers(cluster.image, [3], cluster.properties));
    expect(create({ name: "t", replicationFactor: 3 })?.error).toBeNull();
    expect(create({ name: "u" })).toMatchObject({ error: null, replicationFactor: 3 });
    const { isr, leader, replicas } = cluster.partition("u", 0);
    expect(replicas).toContain(3);
    expect(isr).not.toContain(3);
    expect(leader).not.toBe(3);
  });

  it("takes fewer replicas than asked for, and fenced brokers, where it is told to", () => {
    const internal = { partitionsCount: 2, replicationFactor: 5, clampReplicationFactor: true };
    cluster.apply(decideFenceBrokers(cluster.image, [3], cluster.properties));
    expect(create({ name: "t", ...internal })).toMatchObject({ error: null, replicationFactor: 3 });
    expect(cluster.partition("t", 0).replicas).toContain(3);
    expect(cluster.partition("t", 0).isr).not.toContain(3);
  });

  it("decides no default factor while a new cluster's brokers are still coming", () => {
    const young = new MetadataCluster();
    young.start(1);
    const { topics } = young.run((image, context) =>
      decideCreateTopics(
        image,
        {
          topics: [
            {
              name: "t",
              partitionsCount: 1,
              replicationFactor: -1,
              assignment: [],
              configs: {},
            },
          ],
          validateOnly: false,
        },
        { ...context, votersCount: 3 },
      ),
    );
    expect(topics[0]?.error?.code).toBe("BROKER_NOT_AVAILABLE");
  });

  it("changes nothing where it is only to be validated", () => {
    expect(create({ name: "t" }, { validateOnly: true })).toMatchObject({
      error: null,
      topicId: "",
      replicationFactor: 3,
    });
    expect(cluster.image.topics.size).toBe(0);
  });

  it("gives a topic of an old name a new id, and none of the old configuration", () => {
    const first = create({ name: "t", configs: { "retention.ms": "5" } });
    cluster.run((image) => decideDeleteTopics(image, { topics: [{ name: "t" }] }, cluster));
    expect(cluster.image.configs.has("topic:t")).toBe(false);
    const second = create({ name: "t" });
    expect(second?.topicId).not.toBe(first?.topicId);
  });
});

describe("create partitions", () => {
  const grow = (partitionsCount: number, assignment: readonly number[][] = []) =>
    cluster.run((image, context) =>
      decideCreatePartitions(
        image,
        { topic: "t", partitionsCount, assignment, validateOnly: false },
        context,
      ),
    );

  it("only adds", () => {
    expect(() => grow(2)).toThrow("does not exist");
    create({ name: "t", partitionsCount: 2 });
    grow(4);
    expect(topicByName(cluster.image, "t")?.partitions).toHaveLength(4);
    expect(() => grow(4)).toThrow("can only be added");
    expect(() => grow(3)).toThrow("can only be added");
    expect(() => grow(LIMITS.partitionsPerTopicCount + 1)).toThrow("must be from 1 to");
    expect(() => grow(6, [[1, 2, 3]])).toThrow("2 are being added");
    grow(5, [[2, 3, 1]]);
    expect(cluster.partition("t", 4).leader).toBe(2);
  });

  it("leaves the offsets topic as it is: groups would be parted from their offsets", () => {
    create({ name: OFFSETS_TOPIC, partitionsCount: 2 });
    const request = { topic: OFFSETS_TOPIC, partitionsCount: 4, assignment: [] };
    const more = () =>
      cluster.run((image, context) =>
        decideCreatePartitions(image, { ...request, validateOnly: false }, context),
      );
    expect(more).toThrow("must keep its 2");
    expect(topicByName(cluster.image, OFFSETS_TOPIC)?.partitions).toHaveLength(2);
  });
});

describe("delete topics", () => {
  it("finds them by name or id, and refuses what is unknown or named twice", () => {
    const topicId = create({ name: "t" })?.topicId ?? "";
    const { topics } = cluster.run((image) =>
      decideDeleteTopics(
        image,
        { topics: [{ topicId }, { name: "t" }, { name: "u" }, { topicId: "none" }, {}] },
        cluster,
      ),
    );
    expect(topics.map(({ error }) => error?.code ?? null)).toEqual([
      null,
      "DUPLICATE_RESOURCE",
      "UNKNOWN_TOPIC_OR_PARTITION",
      "UNKNOWN_TOPIC_ID",
      "INVALID_REQUEST",
    ]);
    expect(cluster.image.topics.size).toBe(0);
  });

  it("is guarded by delete.topic.enable", () => {
    const properties = new Map([["delete.topic.enable", "false"]]);
    expect(() =>
      decideDeleteTopics(cluster.image, { topics: [{ name: "t" }] }, { properties }),
    ).toThrow("delete.topic.enable is false");
  });
});

describe("alter configs", () => {
  beforeEach(() => {
    create({ name: "t" });
  });

  it("sets, appends to and subtracts from a list, and deletes", () => {
    expect(alter("t", "cleanup.policy", "compact", "append")).toBeNull();
    expect(cluster.image.configs.get("topic:t")?.get("cleanup.policy")).toBe("delete,compact");
    expect(alter("t", "cleanup.policy", "delete", "subtract")).toBeNull();
    expect(cluster.image.configs.get("topic:t")?.get("cleanup.policy")).toBe("compact");
    expect(alter("t", "cleanup.policy", null, "delete")).toBeNull();
    expect(cluster.image.configs.has("topic:t")).toBe(false);
  });

  it.each([
    ["t", "retention.ms", "-5", "INVALID_CONFIG"],
    ["t", "retension.ms", "5", "INVALID_CONFIG"],
    ["t", "retention.ms", null, "INVALID_CONFIG"],
    ["u", "retention.ms", "5", "UNKNOWN_TOPIC_OR_PARTITION"],
    ["7", "log.retention.ms", "5", "BROKER_ID_NOT_REGISTERED"],
    ["", "node.id", "5", "INVALID_CONFIG"],
    ["", "ssl.keystore.type", "PEM", "INVALID_CONFIG"],
    ["1", "min.insync.replicas", "1", "INVALID_CONFIG"],
  ])("refuses %s %s=%s", (name, key, value, code) => {
    const before = cluster.image;
    expect(alter(name, key, value)?.code).toBe(code);
    expect(cluster.image).toBe(before);
  });

  // Kafka changes these while it runs; here they would be shown as in force and do nothing.
  it.each([
    ["listeners", "GRPC://:1"],
    ["listener.security.protocol.map", "GRPC:GRPC"],
    ["max.connections", "5"],
    ["max.connections.per.ip", "5"],
    ["max.connections.per.ip.overrides", "192.0.2.1:5"],
    ["producer.id.expiration.ms", "5"],
  ])("refuses %s, which only a start reads", (key, value) => {
    expect(alter("1", key, value)?.message).toBe(
      `${key} cannot be changed dynamically: set it in the broker's properties and restart the broker`,
    );
  });

  it("takes back what was stored while it was allowed", () => {
    const stored = { type: "config", resource: "broker", name: "1", key: "listeners" } as const;
    cluster.apply([{ ...stored, value: "GRPC://:1" }]);
    expect(alter("1", "listeners", null, "delete")).toBeNull();
    expect(cluster.image.configs.has("broker:1")).toBe(false);
  });

  // As one does to go on with the brokers that are left.
  it("lowers min.insync.replicas for as many partitions as a cluster may have", () => {
    create({ name: "t" });
    const state = { ...cluster.partition("t", 0), isr: [1], elr: [2, 3] };
    const topics = Array.from({ length: 20 }, (_, index) => {
      const partitions = Array.from({ length: LIMITS.partitionsPerTopicCount }, () => state);
      return { id: `id-${index}`, name: `topic-${index}`, partitions };
    });
    const image = { ...cluster.image, topics: new Map(topics.map((topic) => [topic.id, topic])) };
    const operations = [{ key: "min.insync.replicas", operation: "set", value: "1" }] as const;
    const resources = [{ resource: "broker", name: "", operations }] as const;
    const { records } = decideAlterConfigs(image, { resources, validateOnly: false }, cluster);
    expect(records).toHaveLength(LIMITS.partitionsPerClusterCount + 1);
  });

  // The controller may not stand still for as long as all of them take.
  it("lowers it once all partitions are ready for it, some at a time", () => {
    create({ name: "u", partitionsCount: 3, replicationFactor: 3 });
    cluster.apply(decideFenceBrokers(cluster.image, [2, 3], cluster.properties));
    const operations = [{ key: "min.insync.replicas", operation: "set", value: "1" }] as const;
    const resources = [{ resource: "topic", name: "u", operations }] as const;
    const context = { properties: cluster.properties, limit: 2 };
    const seen: unknown[] = [];
    for (let isPart: boolean | undefined = true; isPart === true;) {
      const decision = decideAlterConfigs(
        cluster.image,
        { resources, validateOnly: false },
        context,
      );
      ({ isPart } = decision);
      cluster.apply(decision.records);
      const eligible = topicByName(cluster.image, "u")?.partitions.flatMap(({ elr }) => elr);
      const value = cluster.image.configs.get("topic:u")?.get("min.insync.replicas");
      seen.push([eligible?.length, value]);
    }
    expect(seen).toEqual([
      [2, undefined],
      [0, "1"],
    ]);
  });

  it("keeps min.insync.replicas of all brokers written down", () => {
    expect(alter("", "min.insync.replicas", "1")).toBeNull();
    expect(alter("", "min.insync.replicas", null, "delete")).toBeNull();
    expect(cluster.image.configs.get("broker:")?.get("min.insync.replicas")).toBe("2");
  });
});

describe("alter partition", () => {
  const ask = (overrides: {
    readonly brokerId?: number;
    readonly leaderEpoch?: number;
    readonly partitionEpoch?: number;
    readonly isr?: readonly (readonly [number, number])[];
    readonly lost?: readonly number[];
  }) => {
    const { topicId } = { topicId: topicByName(cluster.image, "t")?.id ?? "" };
    const brokerId = overrides.brokerId ?? 1;
    const { partitions } = cluster.run((image) =>
      decideAlterPartition(image, {
        brokerId,
        brokerEpoch: brokerId,
        partitions: [
          {
            topicId,
            partition: 0,
            leaderEpoch: overrides.leaderEpoch ?? 0,
            partitionEpoch: overrides.partitionEpoch ?? cluster.partition("t", 0).partitionEpoch,
            newIsr: (overrides.isr ?? [[1, 1]]).map(([id, epoch]) => ({
              brokerId: id,
              brokerEpoch: epoch,
            })),
            ...(overrides.lost === undefined ? {} : { lost: overrides.lost }),
          },
        ],
      }),
    );
    return partitions[0]?.error?.code ?? null;
  };

  beforeEach(() => {
    create({ name: "t", assignment: [[1, 2, 3]] });
  });

  it("is granted to the leader alone, in its epoch, knowing the partition epoch", () => {
    expect(ask({ brokerId: 2 })).toBe("INVALID_REQUEST");
    expect(ask({ leaderEpoch: -1 })).toBe("FENCED_LEADER_EPOCH");
    expect(ask({ leaderEpoch: 1 })).toBe("NOT_CONTROLLER");
    expect(ask({ partitionEpoch: 7 })).toBe("INVALID_UPDATE_VERSION");
    expect(ask({ isr: [[2, 2]] })).toBe("INVALID_REQUEST");
    expect(
      ask({
        isr: [
          [1, 1],
          [4, 4],
        ],
      }),
    ).toBe("INVALID_REQUEST");
    expect(
      ask({
        isr: [
          [1, 1],
          [2, 9],
        ],
      }),
    ).toBe("INELIGIBLE_REPLICA");
    expect(
      ask({
        isr: [
          [1, 1],
          [2, 2],
        ],
      }),
    ).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ isr: [1, 2], elr: [] });
  });

  it("takes nobody who is fenced", () => {
    cluster.apply(decideFenceBrokers(cluster.image, [3], cluster.properties));
    expect(
      ask({
        isr: [
          [1, 1],
          [2, 2],
          [3, 3],
        ],
      }),
    ).toBe("INELIGIBLE_REPLICA");
  });

  it("takes nobody whose storage has failed since it was asked", () => {
    expect(ask({ isr: [[1, 1]] })).toBeNull();
    const { partitionEpoch } = cluster.partition("t", 0);
    failStorage(3);
    const isr = [
      [1, 1],
      [3, 3],
    ] as const;
    expect(ask({ partitionEpoch, isr })).toBe("INVALID_UPDATE_VERSION");
    const again = cluster.partition("t", 0);
    failStorage(3);
    expect(ask({ partitionEpoch: again.partitionEpoch, isr })).toBe("INVALID_UPDATE_VERSION");
  });

  it("keeps in the ELR whoever left a small ISR, but not one that lost its tail", () => {
    expect(ask({ isr: [[1, 1]], lost: [3] })).toBeNull();
    expect(cluster.partition("t", 0)).toMatchObject({ isr: [1], elr: [2] });
  });

  // A broker that is told of a newer life ends itself: nobody may say so who only knows an older one.
  it("refuses a broker's earlier life as a whole, and judges none that it does not know", () => {
    cluster.register(1);
    const { epoch = NONE } = cluster.image.brokers.get(1) ?? {};
    const asLife = (brokerEpoch: number) => () =>
      decideAlterPartition(cluster.image, { brokerId: 1, brokerEpoch, partitions: [] });
    expect(asLife(epoch - 1)).toThrow(expect.objectContaining({ code: "STALE_BROKER_EPOCH" }));
    expect(asLife(epoch + 1)).toThrow(expect.objectContaining({ code: "NOT_CONTROLLER" }));
  });
});

describe("an election of preferred leaders everywhere", () => {
  // All results of a large cluster fit no message, and take the controller too long.
  it("is held for as many partitions as may be, first where the leader is there", () => {
    create({ name: "t" });
    const partitionsCount = LIMITS.partitionsPerReportCount;
    const led = { ...cluster.partition("t", 0), replicas: [1, 2, 3], leader: 2 };
    const topics = [
      [2, 3],
      [1, 2, 3],
    ].map((isr, index) => {
      const partitions = Array.from({ length: partitionsCount }, () => ({ ...led, isr }));
      return { id: `id-${index}`, name: `topic-${index}`, partitions };
    });
    const image = {
      ...cluster.image,
      topics: new Map(topics.map((topic) => [topic.id, topic])),
      topicIds: new Map(topics.map((topic) => [topic.name, topic.id])),
    };
    const { reply } = decideElectLeaders(image, { type: "preferred", partitions: null });
    expect(reply.partitions).toHaveLength(partitionsCount);
    expect(reply.partitions.find(({ leader }) => leader !== 1)).toBeUndefined();
  });
});

describe("unregister", () => {
  it("forgets only a broker that is down", () => {
    const unregister = (brokerId: number) =>
      cluster.run((image) => decideUnregisterBroker(image, { brokerId }));
    expect(() => unregister(7)).toThrow("not registered");
    expect(() => unregister(3)).toThrow("is alive");
    cluster.apply(decideFenceBrokers(cluster.image, [3], cluster.properties));
    unregister(3);
    expect(cluster.image.brokers.has(3)).toBe(false);
    cluster.register(3);
    expect(cluster.image.brokers.get(3)?.epoch).toBe(4);
  });
});

describe("a broker that died", () => {
  // All partitions of a large cluster at once would take longer than the controller may stand still.
  it("leaves some partitions at a time, and is fenced with the last of them", () => {
    create({ name: "t", partitionsCount: 5, replicationFactor: 3 });
    const isIn = () => cluster.image.topics.values().next().value?.partitions ?? [];
    const left: number[] = [];
    while (cluster.image.brokers.get(1)?.fenced === false) {
      cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties, 2));
      left.push(isIn().filter(({ isr }) => isr.includes(1)).length);
    }
    expect(left).toEqual([3, 1, 0]);
  });

  it("and comes back without its disk leaves some at a time, too, before it is registered", () => {
    create({ name: "t", partitionsCount: 5, replicationFactor: 3 });
    const partitionsOf = () => cluster.image.topics.values().next().value?.partitions ?? [];
    for (let partition = 0; partition < 5; partition++) openLog(1, partition);
    cluster.apply(decideFenceBrokers(cluster.image, [1, 2], cluster.properties));
    const request = {
      brokerId: 1,
      incarnationId: "wiped",
      clusterId: "cluster",
      endpoints: [],
      rack: null,
      directories: ["new-directory-1"],
      features: SUPPORTED_METADATA_VERSIONS,
      cleanShutdownEpoch: NONE,
      lostReplicas: [],
    } as const;
    const context = { properties: cluster.properties, liveIncarnation: undefined, limit: 2 };
    const left: number[] = [];
    while (cluster.image.brokers.get(1)?.incarnationId !== "wiped" && left.length < 9) {
      cluster.run((image) => decideRegisterBroker(image, request, context));
      left.push(partitionsOf().filter(({ elr }) => elr.includes(1)).length);
    }
    expect(left).toEqual([3, 1, 0]);
  });

  // Its replicas may live: leaders would take it in again as fast as it leaves, and it would never be fenced.
  it("comes back into no ISR until it is fenced, and into all of them afterwards", () => {
    create({ name: "t", partitionsCount: 5, replicationFactor: 3 });
    const fence = () => {
      cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties, 2));
    };
    const takeIn = () => {
      const topic = cluster.image.topics.values().next().value as TopicImage;
      const { leader, leaderEpoch, partitionEpoch } = topic.partitions[0] as PartitionState;
      const epochOf = (id: number) => cluster.image.brokers.get(id)?.epoch ?? 0;
      const newIsr = [1, 2, 3].map((id) => ({ brokerId: id, brokerEpoch: epochOf(id) }));
      const item = { topicId: topic.id, partition: 0, leaderEpoch, partitionEpoch, newIsr };
      const request = {
        brokerId: leader,
        brokerEpoch: epochOf(leader),
        partitions: [item],
      };
      const { partitions } = cluster.run((image) => decideAlterPartition(image, request));
      return partitions[0]?.error?.code;
    };
    fence();
    expect(takeIn()).toBe("INELIGIBLE_REPLICA");
    fence();
    fence();
    expect(cluster.image.brokers.get(1)?.fenced).toBe(true);
    cluster.apply(decideUnfenceBroker(cluster.image, 1, cluster.properties));
    expect(takeIn()).toBeUndefined();
  });
});
