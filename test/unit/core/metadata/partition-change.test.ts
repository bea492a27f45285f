import { describe, expect, test } from "vitest";
import { decideElectLeaders } from "../../../../src/core/metadata/decide/partitions/elect-leaders.ts";
import { decideReconcile } from "../../../../src/core/metadata/decide/partitions/reconcile.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../../../src/core/metadata/image.ts";
import { LogEnds } from "../../../../src/core/metadata/log-ends.ts";
import { changePartition } from "../../../../src/core/metadata/partition-change.ts";
import type { PartitionState } from "../../../../src/core/metadata/records.ts";

const OFFLINE = {
  replicas: [1, 2, 3],
  directories: ["a", "b", "c"],
  isr: [],
  elr: [],
  adding: [],
  removing: [],
  leader: -1,
  leaderEpoch: 5,
  lastKnownLeader: 1,
  lastKnownLeaderLost: true,
} as unknown as PartitionState;

test.each([
  ["the longest log", [3, 2], {}, 3],
  ["the longest log, although its broker is set aside", [3, 2], { 3: "last-resort" }, 3],
  ["the longest log, although it has lost its tail", [1], {}, 1],
  ["the next longest log, if that broker is fenced", [3, 1], { 3: "no" }, 1],
  ["a replica that has lost nothing, if none has reported", [], {}, 2],
] as const)("an unclean election takes %s", (_, ranked, states, leader) => {
  const electable = (id: number) => (states as Record<number, "last-resort" | "no">)[id] ?? "yes";
  const goal = { unclean: true, ranked };
  const change = changePartition("t", 0, OFFLINE, goal, { electable, minIsr: 2 });
  expect(change).toMatchObject({ leader, isr: [leader], unclean: true });
});

const AT = { topicId: "t", partition: 0 };

/** `reports` has each broker's leader epoch and log end. */
function logEndsOf(reports: Record<string, number[]>) {
  const ends = Object.entries(reports).map(
    ([id, [leaderEpoch = 0, endOffset = 0]]) =>
      [Number(id), [{ ...AT, leaderEpoch, lastEpoch: 0, endOffset }]] as const,
  );
  return new LogEnds(new Map(ends));
}

test.each([
  ["a running replica that has not reported", { 2: [5, 10] }, [2, 3], [3]],
  ["one whose report is from an earlier leader epoch", { 2: [5, 10], 3: [4, 90] }, [2, 3], [3]],
  ["a fenced broker that has reported the longest log", { 2: [5, 10], 3: [5, 90] }, [2], [3]],
  ["no fenced broker with a shorter log", { 2: [5, 10], 3: [5, 0] }, [2], []],
  ["no report of the only running replica", {}, [2], []],
])("an unclean election waits for %s", (_, reports, unfenced, expected) => {
  expect(logEndsOf(reports).pending(AT, OFFLINE, (id) => unfenced.includes(id))).toEqual(expected);
});

describe("while broker 3 has not reported its log end", () => {
  const logEnds = logEndsOf({ 2: [5, 10] });
  const image = {
    ...EMPTY_IMAGE,
    metadataVersion: 13,
    brokers: new Map([2, 3].map((id) => [id, { id, fenced: false }])),
    topics: new Map([["t", { id: "t", name: "orders", partitions: [OFFLINE] }]]),
    topicIds: new Map([["orders", "t"]]),
  } as unknown as MetadataImage;

  test("a requested election is refused", () => {
    const request = { type: "unclean", partitions: null } as const;
    const decision = decideElectLeaders(image, request, { logEnds: () => logEnds });
    expect(decision.records).toEqual([]);
    expect(decision.reply.partitions[0]?.error?.message).toContain("try again in a few seconds");
  });

  test("the topic setting waits for the report", () => {
    const properties = new Map([["unclean.leader.election.enable", "true"]]);
    expect(decideReconcile(image, properties, [...image.topics.values()], logEnds)).toEqual([]);
  });
});
