/** The reassignment job's decisions. The simulator runs them amid faults. */
import { beforeEach, expect, it } from "vitest";
import { decideFenceBrokers } from "../../../../src/core/metadata/decide/brokers/fence-brokers.ts";
import { withoutPreference } from "../../../../src/core/metadata/decide/brokers/hand-over.ts";
import { decideAlterPartition } from "../../../../src/core/metadata/decide/partitions/alter-partition.ts";
import { decideReassignPartitions } from "../../../../src/core/metadata/decide/partitions/reassign-partitions.ts";
import {
  decideCancelReassignment,
  decideDescribeReassignment,
  decideStartReassignment,
} from "../../../../src/core/metadata/decide/partitions/reassignment-job.ts";
import { decideReassignmentStep } from "../../../../src/core/metadata/decide/partitions/reassignment-step.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { decideDeleteTopics } from "../../../../src/core/metadata/decide/topics/delete-topics.ts";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import type { StartReassignment } from "../../../../src/core/metadata/reassignment-commands.ts";
import { decodeRecords, encodeRecords } from "../../../../src/core/metadata/record-codec.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

let cluster: MetadataCluster;

const MOVES = [0, 1].map((partition) => {
  return { topic: "t", partition, from: [1, 2], to: [3, 2], bytes: 10 };
});
const REQUEST: StartReassignment = {
  id: "job",
  kind: "decommission",
  brokerId: 1,
  throttleBytesPerSecond: null,
  maxMovesPerBroker: 1,
  moves: MOVES,
};

beforeEach(() => {
  cluster = new MetadataCluster();
  cluster.start(1, 2, 3);
  create(
    "t",
    MOVES.map(({ from }) => from),
  );
});

function create(name: string, assignment: number[][], configs: Record<string, string> = {}) {
  const topics = [{ name, partitionsCount: -1, replicationFactor: -1, assignment, configs }];
  const request = { topics, validateOnly: false };
  return cluster.run((image, context) => decideCreateTopics(image, request, context)).topics[0];
}

function start(changes: Partial<StartReassignment> = {}) {
  cluster.run((image, context) =>
    decideStartReassignment(image, { ...REQUEST, ...changes }, context),
  );
  return settle();
}

function settle() {
  for (;;) {
    const records = decideReassignmentStep(cluster.image, 0);
    if (records.length === 0) break;
    cluster.apply(records);
  }
  return decideDescribeReassignment(cluster.image, {}, cluster.context).reply.job;
}

function catchUp(partition: number) {
  const { leader, leaderEpoch, partitionEpoch, replicas } = cluster.partition("t", partition);
  const member = (brokerId: number) => {
    return { brokerId, brokerEpoch: cluster.image.brokers.get(brokerId)!.epoch };
  };
  const topicId = cluster.image.topicIds.get("t")!;
  const item = { topicId, partition, leaderEpoch, partitionEpoch, newIsr: replicas.map(member) };
  cluster.run((image) => decideAlterPartition(image, { ...member(leader), partitions: [item] }));
  return settle();
}

function reassign(partition: number, replicas: number[] | null) {
  const partitions = [{ topic: "t", partition, replicas }];
  const request = { partitions, allowReplicationFactorChange: true };
  return cluster.run((image) => decideReassignPartitions(image, request)).partitions[0]?.error;
}

const fence = (id: number) =>
  cluster.apply(decideFenceBrokers(cluster.image, [id], cluster.properties));

it("moves one partition at a time, and unregisters the broker when it stops", () => {
  expect(start()).toMatchObject({ moving: [{ partition: 0 }], bytesLeft: 20 });
  expect(catchUp(0)).toMatchObject({ moving: [{ partition: 1 }], movesDone: 1, bytesDone: 10 });
  expect(catchUp(1)).toMatchObject({ state: "drained", movesDone: 2 });
  expect(cluster.image.brokers.has(1)).toBe(true);
  fence(1);
  expect(settle()?.state).toBe("completed");
  expect(cluster.image.brokers.has(1)).toBe(false);
});

it("elects the preferred leader after a move", () => {
  start({ kind: "reassign", brokerId: null, moves: [{ ...MOVES[0]!, to: [2, 1] }] });
  expect(cluster.partition("t", 0).leader).toBe(2);
});

it("keeps new replicas off the draining broker", () => {
  start();
  catchUp(0);
  expect(create("placed", [])).toMatchObject({ error: null, replicationFactor: 2 });
  expect(cluster.partition("placed", 0).replicas).not.toContain(1);
  expect(create("assigned", [[1]])?.error?.message).toContain("being decommissioned");
  expect(reassign(0, [1, 2])?.message).toContain("being decommissioned");
});

it("reverts the move in progress when cancelled, and keeps the completed one", () => {
  start();
  catchUp(0);
  cluster.run((image, context) => decideCancelReassignment(image, {}, context));
  expect(settle()).toMatchObject({ state: "cancelled", movesDone: 1, movesSkipped: 1 });
  expect([0, 1].map((index) => cluster.partition("t", index).replicas.join())).toEqual([
    "3,2",
    "1,2",
  ]);
  expect(create("assigned", [[1]])?.error).toBeNull();
});

it("waits for a target that is down, and says so", () => {
  fence(3);
  expect(start()).toMatchObject({ moving: [], message: expect.stringContaining("down: 3") });
  cluster.unfence(3);
  expect(settle()?.moving).toHaveLength(1);
});

it("fails a decommission whose move an operator cancelled", () => {
  start();
  reassign(0, null);
  settle();
  expect(catchUp(1)).toMatchObject({ state: "failed", movesSkipped: 1 });
});

it("skips the moves of a deleted topic", () => {
  start();
  cluster.run((image, context) => decideDeleteTopics(image, { topics: [{ name: "t" }] }, context));
  expect(settle()).toMatchObject({ state: "drained", movesSkipped: 2 });
});

it("accepts a retry, and refuses a second job", () => {
  expect(start()).toEqual(start());
  expect(() => start({ id: "other" })).toThrow("a decommission job is running");
});

it.each<[Partial<StartReassignment>, string]>([
  [{ moves: MOVES.slice(1) }, "leaves 1 replicas on broker 1"],
  [{ moves: [{ ...MOVES[0]!, from: [2, 1] }] }, "plan again"],
  [{ moves: [{ ...MOVES[0]!, to: [9] }] }, "broker 9"],
  [{ moves: [...MOVES, ...MOVES] }, "more than once"],
  [{ brokerId: 9 }, "broker 9 is not registered"],
])("refuses a bad plan (%#)", (changes, reason) => {
  expect(() => start(changes)).toThrow(reason);
  expect(cluster.image.reassignmentJob).toBeUndefined();
});

function startOnRacks(from: number[], to: number[], changes: Partial<StartReassignment> = {}) {
  for (const [index, rack] of ["a", "a", "b", "c"].entries()) {
    cluster.register(4 + index, { rack });
    cluster.unfence(4 + index);
  }
  create("racked", [from], { "min.insync.replicas": "2" });
  const moves = [{ topic: "racked", partition: 0, from, to, bytes: 0 }];
  return start({ kind: "reassign", brokerId: null, moves, ...changes });
}

it.each([
  [[4, 6], [4, 5], false, "racked-0 would go from 2 racks to 1"],
  [[4, 1], [1, 2], false, "racked-0 would go from 2 racks to 1"],
  [[4, 6], [4], true, "racked-0 would go from 2 replicas to 1, below its min.insync.replicas of 2"],
])("refuses to move from %j to %j", (from, to, allowFewerRacks, reason) => {
  expect(() => startOnRacks(from, to, { allowFewerRacks })).toThrow(reason);
  expect(cluster.image.reassignmentJob).toBeUndefined();
});

it.each([
  [[4, 6], [4, 5], true],
  [[4, 6], [5, 7], false],
  [[4, 6, 7], [4, 6], false],
  [[4], [5], false],
])("moves from %j to %j, with allowFewerRacks %s", (from, to, allowFewerRacks) => {
  expect(startOnRacks(from, to, { allowFewerRacks })?.movesTotal).toBe(1);
});

it("leaves a reassignment outside a job unchecked, as Kafka does", () => {
  create("strict", [[1, 2]], { "min.insync.replicas": "2" });
  const partitions = [{ topic: "strict", partition: 0, replicas: [1] }];
  const request = { partitions, allowReplicationFactorChange: true };
  const reply = cluster.run((image) => decideReassignPartitions(image, request));
  expect(reply.partitions).toMatchObject([{ error: null }]);
});

it("is the same after a replay of the log and of a snapshot", () => {
  start();
  for (const records of [cluster.records, [...imageToRecords(cluster.image)]]) {
    const { reassignmentJob } = recordsToImage(decodeRecords(encodeRecords(records)), 1, 1);
    expect(reassignmentJob).toEqual(cluster.image.reassignmentJob);
  }
});

it("a reassignment that ends at once passes over a broker that is set aside", () => {
  create("wide", [[1, 2, 3]]);
  const partitions = [{ topic: "wide", partition: 0, replicas: [3, 2] }];
  const request = { partitions, allowReplicationFactorChange: true };
  cluster.run((image) =>
    decideReassignPartitions(image, request, {
      forElections: (given) => withoutPreference(given, [{ brokerId: 3 }]),
    }),
  );
  expect(cluster.partition("wide", 0)).toMatchObject({ replicas: [3, 2], leader: 2 });
});

it("a job that replaces a repair passes over a broker that is set aside", () => {
  const moves = [{ topic: "t", partition: 0, from: [1, 2], to: [2, 1], bytes: 0 }];
  const repair = { ...REQUEST, id: "repair", kind: "repair", brokerId: null, moves } as const;
  cluster.run((image, context) => decideStartReassignment(image, repair, context));
  cluster.apply(decideReassignmentStep(cluster.image, 0));
  const request = { ...REQUEST, kind: "reassign", brokerId: null, moves: MOVES.slice(1) } as const;
  cluster.run((image) =>
    decideStartReassignment(image, request, {
      wallMs: 0,
      forElections: (given) => withoutPreference(given, [{ brokerId: 2 }]),
    }),
  );
  expect(cluster.image.reassignmentJob?.id).toBe("job");
  expect(cluster.partition("t", 0)).toMatchObject({ replicas: [2, 1], leader: 1 });
});

it("skips a move that keeps the replicas if the preferred leader cannot be elected", () => {
  const moves = [{ topic: "t", partition: 0, from: [1, 2], to: [1, 2], bytes: 0 }];
  const rebalance = (id: string) => start({ id, kind: "rebalance", brokerId: null, moves });
  expect(rebalance("led")).toMatchObject({ state: "completed", movesDone: 1 });
  cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties));
  cluster.start(1);
  expect(rebalance("behind")).toMatchObject({ state: "completed", movesDone: 0, movesSkipped: 1 });
});
