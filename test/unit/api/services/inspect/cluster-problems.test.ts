import { expect, test } from "vitest";
import { conditionOf } from "../../../../../src/api/services/inspect/broker-conditions.ts";
import {
  type ClusterState,
  clusterProblems,
} from "../../../../../src/api/services/inspect/cluster-problems.ts";
import {
  type TopicState,
  withoutSilent,
} from "../../../../../src/api/services/inspect/cluster-tally.ts";
import { partitionFaults } from "../../../../../src/api/services/inspect/partition-faults.ts";

function problemsOf(
  state: Omit<ClusterState, "faults"> & { topics: readonly TopicState[]; minIsrOf: () => number },
) {
  const topics = withoutSilent(state.topics, state.silentIds ?? []);
  return clusterProblems({ ...state, faults: partitionFaults(topics, state.minIsrOf) });
}

const broker = (id: number, fenced = false) => ({ id, fenced, inControlledShutdown: false });
const topic = (name: string, leader: number, isr: number[], replicas = [1, 2, 3]) => ({
  name,
  partitions: [{ leader, isr, replicas }],
});

test("a single replica is no problem, whatever min.insync.replicas says", () => {
  const state = { hasController: true, brokers: [broker(1)], topics: [topic("t", 1, [1], [1])] };
  expect(problemsOf({ ...state, minIsrOf: () => 2 })).toEqual([]);
});

test("a partition takes writes while its further replicas are being added", () => {
  const partitions = [{ leader: 1, isr: [1], replicas: [1, 2, 3], adding: [2, 3] }];
  const state = { hasController: true, brokers: [broker(1)], topics: [{ name: "t", partitions }] };
  const problems = problemsOf({ ...state, minIsrOf: () => 2 });
  expect(problems.map(({ kind }) => kind)).toEqual(["under-replicated"]);
});

test("errors come before warnings, and many topics are counted instead of named", () => {
  const behind = [..."abcdef"].map((name) => topic(name, 1, [1, 2]));
  const problems = problemsOf({
    hasController: false,
    brokers: [broker(1), broker(3, true)],
    topics: [topic("lost", -1, []), topic("thin", 1, [1]), ...behind],
    minIsrOf: () => 2,
  });
  expect(problems.map(({ sentence }) => sentence.replace(/[:,] (?![b-e]\b).*/, ""))).toEqual([
    "There is no active controller",
    "1 partition of lost has no leader",
    "1 partition of thin has fewer in-sync replicas than min.insync.replicas",
    "Broker 3 is fenced",
    "7 partitions of a, b, c, d, e and 2 more topics have replicas that are out of sync",
  ]);
});

test("a silent broker leads nothing, and is in no ISR", () => {
  const problems = problemsOf({
    hasController: false,
    brokers: [broker(1), broker(2), broker(3)],
    silentIds: [2, 3],
    topics: [topic("lost", 2, [1, 2, 3]), topic("thin", 1, [1, 2, 3])],
    minIsrOf: () => 2,
  });
  expect(problems.map(({ brokerId, kind, topics }) => `${kind} ${brokerId ?? topics}`)).toEqual([
    "no-controller ",
    "offline-partitions lost",
    "under-min-isr thin",
    "broker-silent 2",
    "broker-silent 3",
    "under-replicated thin",
  ]);
});

test("diverged replicas and a full disk are named before the problems that they cause", () => {
  const problems = problemsOf({
    hasController: true,
    brokers: [broker(1), broker(2), broker(3)],
    topics: [topic("t", 1, [1, 3])],
    minIsrOf: () => 2,
    reports: new Map([
      [1, { divergedCount: 2 }],
      [2, { fullDirectories: ["/data"] }],
    ]),
  });
  expect(problems).toMatchObject([
    { kind: "diverged-replicas", sentence: expect.stringMatching(/^Broker 1 .* 2 partitions /) },
    { kind: "disk-full", sentence: expect.stringContaining("/data on broker 2 is full") },
    { kind: "under-replicated" },
  ]);
});

test("the topics of applications are named before internal ones", () => {
  const topics = ["__consumer_offsets", "_schemas", "orders"].map((name) => topic(name, 1, [1, 2]));
  const [problem] = problemsOf({
    hasController: true,
    brokers: [],
    topics,
    minIsrOf: () => 2,
  });
  expect(problem?.topics).toEqual(["orders", "__consumer_offsets", "_schemas"]);
});

test("a broker that is set aside or saturated is named once, with advice, unless it is fenced", () => {
  const slow = { cause: "disk", reason: "its disk is slow", sinceMs: 0, timesCount: 1 } as const;
  const setAside = [2, 3, 4].map((brokerId) => ({ brokerId, recovering: brokerId === 3, ...slow }));
  const problems = problemsOf({
    hasController: true,
    brokers: [broker(1), broker(2), broker(3), broker(4, true)],
    topics: [],
    minIsrOf: () => 2,
    reports: new Map([
      [1, { setAside, saturation: "cpu" }],
      [2, undefined],
      [3, { setAside }],
    ]),
  });
  const saying = (pattern: RegExp) => ({ sentence: expect.stringMatching(pattern) });
  expect(problems).toMatchObject([
    { kind: "broker-fenced" },
    { kind: "broker-saturated", brokerId: 1, cause: "cpu", ...saying(/^Broker 1 .*add brokers/) },
    {
      kind: "broker-set-aside",
      brokerId: 2,
      cause: "disk",
      ...saying(/is slow. Check its volume/),
    },
    { kind: "broker-set-aside", brokerId: 3, ...saying(/returns by itself/) },
  ]);
  expect([1, 2, 4].map((id) => conditionOf(id, problems))).toEqual([
    "saturated",
    "set aside",
    undefined,
  ]);
});
