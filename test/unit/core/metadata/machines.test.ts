/** The controller's decisions in a cluster of three machines with four brokers each. */

import { beforeEach, describe, expect, it } from "vitest";
import { clusterProblems } from "../../../../src/api/services/inspect/cluster-problems.ts";
import { partitionFaults } from "../../../../src/api/services/inspect/partition-faults.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import {
  awaitsSpread,
  badlySpreadTopics,
  badlySpreadVoters,
} from "../../../../src/core/metadata/bad-spread.ts";
import { clusterLoadOf } from "../../../../src/core/metadata/cluster-load.ts";
import { decideFenceBrokers } from "../../../../src/core/metadata/decide/brokers/fence-brokers.ts";
import { decideLabels } from "../../../../src/core/metadata/decide/brokers/heartbeat-facts.ts";
import { decideAlterPartition } from "../../../../src/core/metadata/decide/partitions/alter-partition.ts";
import {
  decideCancelReassignment,
  decideStartReassignment,
} from "../../../../src/core/metadata/decide/partitions/reassignment-job.ts";
import { decideReassignmentStep } from "../../../../src/core/metadata/decide/partitions/reassignment-step.ts";
import { decideRepair } from "../../../../src/core/metadata/decide/repair/decide-repair.ts";
import type { RepairFacts } from "../../../../src/core/metadata/decide/repair/facts.ts";
import { isGone } from "../../../../src/core/metadata/decide/repair/outage.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { machineOf } from "../../../../src/core/metadata/machines.ts";
import { awaitsVoter } from "../../../../src/server/controller/awaited-voters.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

const GIB = 2 ** 30;
const on = (machine: number) => [1, 2, 3, 4].map((index) => 10 * machine + index);
const tens = (id: number) => Math.floor(id / 10);
let cluster: MetadataCluster;

function start(...ids: number[]) {
  for (const id of ids) {
    cluster.register(id, { machine: `m${tens(id)}` });
    cluster.unfence(id);
  }
}

function create(name: string, partitionsCount: number, replicationFactor = 3, awaits = false) {
  const topics = [{ name, partitionsCount, replicationFactor, assignment: [], configs: {} }];
  return cluster.run((image, context) =>
    decideCreateTopics(image, { topics, validateOnly: false }, { ...context, awaitsVoter: awaits }),
  ).topics[0]?.error;
}

const fence = (...ids: number[]) =>
  cluster.apply(decideFenceBrokers(cluster.image, ids, cluster.properties));
const unregister = (...ids: number[]) =>
  cluster.apply(ids.map((brokerId) => ({ type: "unregister-broker", brokerId })));
const replicas = () =>
  [...cluster.image.topics.values()].flatMap(({ partitions }) =>
    partitions.map((each) => each.replicas),
  );
const machineSets = () => [
  ...new Set(replicas().map((ids) => [...new Set(ids.map(tens))].sort(compareText).join())),
];
const step = () => cluster.apply(decideReassignmentStep(cluster.image, 0));

/** Each partition has 1 GiB, and 5 GiB of a disk are its reserve. */
function storage(freeGib: number): RepairFacts["storage"] {
  const sizes = replicas().map((_, partition) => ({ topic: "t", partition, sizeBytes: GIB }));
  const directories = [
    { totalBytes: 100 * GIB, usableBytes: freeGib * GIB, replicas: sizes },
    // A repair must not count on a second, emptier disk.
    { totalBytes: 900 * GIB, usableBytes: 800 * GIB, replicas: [] },
  ];
  return new Map(
    [...cluster.image.brokers.keys()].map((brokerId) => [brokerId, { brokerId, directories }]),
  );
}

function repair(facts: Partial<RepairFacts> = {}) {
  const { image } = cluster;
  const { change, wait } = decideRepair(image, {
    afterMs: 60_000,
    throttleBytesPerSecond: 7,
    wallMs: image.index,
    unchangedMs: () => 60_000,
    storage: storage(90),
    ...facts,
  });
  cluster.apply(change?.records ?? []);
  return change?.why ?? wait?.reason;
}

const member = (brokerId: number) => ({
  brokerId,
  brokerEpoch: cluster.image.brokers.get(brokerId)!.epoch,
});

function finishJob() {
  for (let round = 0; round < 9; round++) {
    for (const { topicId, partition, to } of cluster.image.reassignmentJob!.moving) {
      const { isr, leader, leaderEpoch, partitionEpoch } = cluster.partition("t", partition);
      const newIsr = [...new Set([...isr, ...to])].map(member);
      const partitions = [{ topicId, partition, leaderEpoch, partitionEpoch, newIsr }];
      cluster.run((image) => decideAlterPartition(image, { ...member(leader), partitions }));
    }
    step();
  }
  expect(cluster.image.reassignmentJob).toMatchObject({
    state: "completed",
    throttleBytesPerSecond: 7,
  });
}

beforeEach(() => {
  cluster = new MetadataCluster();
  start(...on(1), ...on(2), ...on(3));
  create("t", 8);
});

it("stores a machine that a heartbeat reports, without a restart", () => {
  start(41);
  const broker = () => cluster.image.brokers.get(41)!;
  const heartbeat = { brokerId: 41, brokerEpoch: broker().epoch, machine: "m4" };
  cluster.apply(decideLabels(cluster.image, heartbeat));
  expect([machineOf(broker()), decideLabels(cluster.image, heartbeat)]).toEqual(["m4", []]);
});

it("lets only internal topics wait for a voter's machine, and never in a cluster on one machine", () => {
  const config = { voters: [11, 21, 31].map((id) => ({ id, host: "host", port: id })) };
  expect(awaitsVoter(cluster.image, config, [])).toBe(false);
  cluster = new MetadataCluster();
  start(...on(1));
  expect(awaitsVoter(cluster.image, config, [])).toBe(false);
  start(...on(2));
  expect(awaitsVoter(cluster.image, config, [])).toBe(true);
  expect(create("__consumer_offsets", 1, 3, true)?.code).toBe("BROKER_NOT_AVAILABLE");
  expect([create("t", 1, 3, true), create("__consumer_offsets", 1)]).toEqual([null, null]);
});

it("keeps the cluster's load through creations, moves and deletions", () => {
  fence(11);
  repair();
  finishJob();
  create("u", 5);
  create("v", 3);
  cluster.apply([{ type: "remove-topic", topicId: cluster.image.topicIds.get("u")! }]);
  const load = clusterLoadOf(cluster.image);
  for (const id of cluster.image.brokers.keys()) {
    expect(load.replicasOn(id)).toBe(replicas().filter((ids) => ids.includes(id)).length);
    expect(load.leadersOn(id)).toBe(replicas().filter((ids) => ids[0] === id).length);
  }
});

it("names badly spread topics and voters, and a waiting repair", () => {
  cluster = new MetadataCluster();
  start(...on(1));
  create("t", 2);
  const sentences = (repairWait?: string) =>
    clusterProblems({
      hasController: true,
      brokers: [],
      faults: partitionFaults([], () => 2, badlySpreadTopics(cluster.image)),
      repairWait,
      badlySpreadVoters: badlySpreadVoters(cluster.image, [11, 12, 21]),
    })
      .map(({ sentence }) => sentence)
      .join("\n");
  expect(sentences()).toBe("");
  start(21, 31);
  expect(sentences("why")).toMatch(
    /^2 partitions of t have .*\nVoters 11, 12 share .*\n.*waiting: why$/,
  );
});

describe("a repair", () => {
  it("replaces a lost machine's replicas, and spreads them again when another arrives", () => {
    expect(repair()).toBeUndefined();
    fence(...on(3));
    expect(repair({ afterMs: -1 })).toBeUndefined();
    expect(repair({ unchangedMs: (id) => (id > 30 ? 59_999 : 60_000) })).toBe("delay");
    expect(repair({ storage: new Map() })).toBe("measuring");
    expect(repair()).toBe("brokers 31, 32, 33, 34 did not return");
    finishJob();
    expect([machineSets(), replicas().flat().length, repair()]).toEqual([["1,2"], 24, undefined]);
    start(...on(4));
    expect(repair({ unchangedMs: (id) => (id === 44 ? 0 : 60_000) })).toBe("delay");
    expect([repair(), repair()]).toEqual(["replicas share a rack or a machine", undefined]);
    const awaited = () => [11, 21, 41].filter((id) => awaitsSpread(cluster.image, id));
    step();
    expect(awaited()).toEqual([41]);
    const reassignmentJob = { ...cluster.image.reassignmentJob!, kind: "rebalance" } as const;
    expect(awaitsSpread({ ...cluster.image, reassignmentJob }, 41)).toBe(true);
    finishJob();
    expect(awaited()).toEqual([]);
    expect(machineSets()).toEqual(["1,2,4"]);
    fence(...on(1));
    expect(repair()).toContain("did not return");
  });

  it.each([
    [60_000, 60_000, false, 3, 0],
    [60_000, 0, true, 3, 1],
    [60_000, 0, false, 3, 1],
    [-1, 60_000, true, 3, 1],
    [60_000, 60_000, true, 9, 1],
  ])(
    "keeps new partitions off a machine that is gone: after %i ms, down %i ms, repaired %s, factor %i",
    (afterMs, downMs, isRepaired, replicationFactor, expected) => {
      fence(...on(3));
      if (isRepaired) {
        repair();
        finishJob();
      }
      const topics = [
        { name: "u", partitionsCount: 1, replicationFactor, assignment: [], configs: {} },
      ];
      const facts = { afterMs, unchangedMs: () => downMs };
      cluster.run((image, context) =>
        decideCreateTopics(
          image,
          { topics, validateOnly: false },
          { ...context, isGone: (now, id) => isGone(now, id, facts) },
        ),
      );
      expect(cluster.partition("u", 0).replicas.filter((id) => id > 30)).toHaveLength(expected);
    },
  );

  it("waits while two machines miss brokers, unless one is unregistered", () => {
    fence(11, 21);
    expect(repair()).toBe("many-missing");
    unregister(11);
    repair();
    finishJob();
    expect(machineSets()).toEqual(["1,2,3"]);
  });

  it("starts no more moves once a second machine fails", () => {
    fence(11);
    repair();
    fence(24);
    expect([repair(), decideReassignmentStep(cluster.image, 0)]).toEqual(["many-missing", []]);
  });

  it("does not copy every partition to the only broker that has a rack", () => {
    cluster.register(41, { machine: "m4", rack: "new" });
    cluster.unfence(41);
    expect(repair()).toBe("missing-racks");
    fence(11);
    expect(repair()).toContain("did not return");
  });

  it("takes a worse spread if the best machine is full", () => {
    fence(11);
    const full = [...storage(5)].filter(([id]) => tens(id) === 1);
    expect(repair({ storage: new Map([...storage(90), ...full]) })).toContain("did not return");
    finishJob();
    expect(machineSets().sort(compareText)).toEqual(["1,2,3", "2,3"]);
  });

  it("copies only as much as each machine's disk can take", () => {
    fence(...on(3));
    expect(repair({ storage: storage(5.5) })).toBe("disk-space");
    repair({ storage: storage(6) });
    expect(cluster.image.reassignmentJob?.bytesTotal).toBe(2 * GIB);
    expect(repair({ storage: storage(5) })).toContain("nearly full");
  });

  it.each([
    [1, "no-source"],
    [3, "too-few-brokers"],
  ])("cannot help a factor of %i on three brokers", (factor, reason) => {
    cluster = new MetadataCluster();
    start(11, 12, 13);
    create("t", 3, factor);
    fence(11);
    expect(repair()).toBe(reason);
    fence(12);
    expect(repair()).toBe("many-missing");
  });

  it("goes on after a second loss, when a move can be neither finished nor undone", () => {
    fence(11);
    repair();
    step();
    const { from, partition, to, topicId } = cluster.image.reassignmentJob!.moving[0]!;
    const second = to.find((id) => from.includes(id))!;
    fence(second);
    const { leader, leaderEpoch, partitionEpoch } = cluster.partition("t", partition);
    const inSync = to.filter((id) => id !== second);
    const newIsr = inSync.map(member);
    const partitions = [{ topicId, partition, leaderEpoch, partitionEpoch, newIsr }];
    cluster.run((image) => decideAlterPartition(image, { ...member(leader), partitions }));
    expect(repair()).toContain("a move needs");
    step();
    step();
    expect(cluster.image.reassignmentJob?.state).toBe("cancelled");
    expect(cluster.partition("t", partition).isr.toSorted()).toEqual(inSync.toSorted());

    unregister(11, second);
    expect(repair({ wallMs: 60_000 })).toContain("did not return");
    finishJob();
    expect(replicas().filter((ids) => ids.includes(11) || ids.includes(second))).toEqual([]);
    expect(replicas()[partition]).toHaveLength(3);
  });

  it.each([
    ["is -1", () => repair({ afterMs: -1 })],
    [
      "a move needs",
      () => {
        fence(...on(1));
        return repair();
      },
    ],
    [
      "cancelled",
      () => {
        cluster.run((image, context) => decideCancelReassignment(image, {}, context));
        return repair();
      },
    ],
  ])("is undone, and does not restart at once: %s", (why, act) => {
    const before = replicas();
    fence(11);
    repair();
    step();
    expect(act()).toContain(why);
    step();
    step();
    expect([replicas(), repair()]).toEqual([before, "cancelled"]);
    expect(repair({ wallMs: 60_000 })).toContain("did not return");
  });

  it("gives way to an operator's job", () => {
    const before = replicas();
    fence(11);
    repair();
    step();
    const moves = cluster.image.reassignmentJob!.moving.map((move) => ({ ...move, topic: "t" }));
    const request = {
      id: "job",
      kind: "decommission",
      brokerId: 11,
      throttleBytesPerSecond: null,
      maxMovesPerBroker: 1,
      moves,
    } as const;
    cluster.run((image, context) => decideStartReassignment(image, request, context));
    expect([replicas(), cluster.image.reassignmentJob?.id, repair()]).toEqual([
      before,
      "job",
      "operator",
    ]);
  });
});
