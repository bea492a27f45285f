import { describe, expect, test } from "vitest";
import { explainGroup } from "../../../src/api/services/inspect/group-explain.ts";
import type { GroupFacts, GroupPartition } from "../../../src/api/services/inspect/group-facts.ts";
import type { GroupDescription, GroupMemberDescription } from "../../../src/client/index.ts";

const NOW_MS = Date.UTC(2026, 0, 31, 12);
const MINUTE_MS = 60_000;

function member(id: string, change: Partial<GroupMemberDescription> = {}): GroupMemberDescription {
  return {
    memberId: id,
    groupInstanceId: null,
    clientId: `client-${id}`,
    host: "10.0.0.1",
    sessionTimeoutMs: 45_000,
    rebalanceTimeoutMs: 300_000,
    topics: ["orders"],
    assignment: [{ topic: "orders", partition: 0 }],
    waitsFor: null,
    ...change,
  };
}

function partition(change: Partial<GroupPartition> = {}): GroupPartition {
  const number = change.partition ?? 0;
  return {
    topic: "orders",
    partition: number,
    currentOffset: 50,
    leaderEpoch: 0,
    committedAtMs: NOW_MS - 1_000,
    logStartOffset: 0,
    logEndOffset: 50,
    lag: 0,
    member: member("m1"),
    metadata: metadata(number),
    ...change,
  };
}

function metadata(number: number, leader = 1) {
  const none: readonly number[] = [];
  const replicas = [1, 2, 3];
  return {
    partition: number,
    leader,
    leaderEpoch: 0,
    replicas,
    isr: replicas,
    elr: none,
    lastKnownElr: none,
    offlineReplicas: none,
  };
}

function explanation(
  group: Partial<GroupDescription>,
  partitions: readonly GroupPartition[] = [],
  change: Partial<GroupFacts> = {},
) {
  const described: GroupDescription = {
    groupId: "g",
    state: "Stable",
    protocolType: "consumer",
    protocol: "range",
    generationId: 3,
    leader: "m1",
    stateTimestampMs: NOW_MS - 5 * MINUTE_MS,
    coordinator: 1,
    members: [member("m1")],
    ...group,
  };
  const facts = { group: described, partitions, subscribed: [], unknownTopics: [], ...change };
  return explainGroup(facts, NOW_MS);
}

const explained = (...given: Parameters<typeof explanation>) => explanation(...given).findings;

const kinds = (findings: readonly { readonly kind: string }[]) => findings.map(({ kind }) => kind);

describe("why a group does not move", () => {
  test("nobody is there, and records wait", () => {
    const waiting = partition({ member: null, logEndOffset: 57, lag: 7 });
    expect(explained({ state: "Empty", members: [] }, [waiting])).toEqual([
      {
        kind: "no-members",
        sentence:
          "Group g has no members since 2026-01-31T11:55:00.000Z (5 min ago): no consumer is running.",
      },
      { kind: "waiting", sentence: "The lag is 7 records in 1 partition." },
    ]);
  });

  test("it rebalances, and a member has not polled", () => {
    const members = [
      member("m1", { waitsFor: "join" }),
      member("m2", { groupInstanceId: "i2", clientId: "" }),
    ];
    const findings = explained({ state: "PreparingRebalance", members });
    expect(findings.map(({ sentence }) => sentence)).toEqual([
      "Group g is rebalancing since 2026-01-31T11:55:00.000Z (5 min ago): 1 of 2 members rejoined. No records are delivered until all members rejoin.",
      'Member m2 (instance i2, client "" on 10.0.0.1) has not rejoined because it has not polled. It will be removed from the group after at most 5 min.',
    ]);
  });

  test("of many late members some are named", () => {
    const members = Array.from({ length: 9 }, (_, index) => member(`m${index}`));
    const findings = explained({ state: "PreparingRebalance", members });
    expect(findings).toHaveLength(7);
    expect(findings.at(-1)?.sentence).toBe("The same applies to 4 more members.");
  });

  test("its leader does not assign", () => {
    const members = [member("m1"), member("m2", { waitsFor: "sync" })];
    const findings = explained({ state: "CompletingRebalance", members, stateTimestampMs: -1 });
    expect(findings.map(({ sentence }) => sentence)).toEqual([
      "Group g is rebalancing: the members have joined and are waiting for member m1 (client client-m1 on 10.0.0.1) to assign the partitions.",
      "Member m1 (client client-m1 on 10.0.0.1) has not requested its assignment yet.",
    ]);
  });

  test("a member holds records and commits nothing", () => {
    const held = { lag: 5, logEndOffset: 55, committedAtMs: NOW_MS - 3 * MINUTE_MS };
    const findings = explained({}, [partition(held)]);
    expect(findings).toEqual([
      {
        kind: "not-committing",
        sentence:
          "Member m1 (client client-m1 on 10.0.0.1) owns orders-0, with a lag of 5 records, and has not committed there since 2026-01-31T11:57:00.000Z (3 min ago): it is not polling, is still processing, or does not commit.",
      },
    ]);
  });

  test("nothing is committed yet where there are records", () => {
    const first = partition({ currentOffset: null, committedAtMs: null, lag: null });
    const [soon] = explained({ stateTimestampMs: NOW_MS - 5_000 }, [first]);
    expect(soon?.kind).toBe("not-committing");
    expect(soon?.sentence).toContain("no committed offset yet for orders-0");
    expect(explained({}, [first])).toEqual([
      {
        kind: "not-committing",
        sentence:
          "Member m1 (client client-m1 on 10.0.0.1) has owned orders-0 since 2026-01-31T11:55:00.000Z (5 min ago) or earlier. There are records, but no offset was ever committed: it is not polling, is still processing, or does not commit.",
      },
    ]);
  });

  test("a partition has no leader, does not answer, or is gone", () => {
    const findings = explained({}, [
      partition({ metadata: metadata(0, -1), logStartOffset: null, logEndOffset: null, lag: null }),
      partition({ partition: 1, logStartOffset: null, logEndOffset: null, lag: null }),
      partition({ partition: 2, metadata: undefined, logEndOffset: null, lag: null }),
    ]);
    expect(kinds(findings)).toEqual(["no-leader", "no-leader", "unknown-partition"]);
    expect(findings[0]?.sentence).toContain("until one of its replicas on brokers 1, 2, 3 is back");
    expect(findings[1]?.sentence).toContain("The leader of partition orders-1, broker 1,");
  });

  test("an offset lies outside the log", () => {
    const findings = explained({}, [
      partition({ logStartOffset: 60, logEndOffset: 90, lag: 40 }),
      partition({ partition: 1, logEndOffset: 40 }),
    ]);
    expect(kinds(findings).slice(0, 2)).toEqual(["out-of-range", "out-of-range"]);
    expect(findings[0]?.sentence).toContain("50 of orders-0 is below the log start offset 60");
    expect(findings[1]?.sentence).toContain("50 of orders-1 is above the log end offset 40");
  });

  test("a partition was given to nobody, a topic is not there, a member has nothing", () => {
    const members = [member("m1"), member("m2", { assignment: [] })];
    const topic = { name: "orders", id: "x", partitions: [metadata(0), metadata(1)] };
    const findings = explained({ members }, [partition()], {
      subscribed: [topic],
      unknownTopics: ["old"],
    });
    expect(kinds(findings)).toEqual(["idle-members", "unknown-topic", "nobody-has-it", "done"]);
    expect(findings[2]?.sentence).toContain("No member owns orders-1");
  });
});

describe("that it does move", () => {
  test("because nothing waits", () => {
    expect(explained({}, [partition()])).toEqual([
      {
        kind: "done",
        sentence: "No lag: group g has processed every record in its 1 partition.",
      },
    ]);
  });

  test("because it commits", () => {
    const moved = { unchangedSinceMs: NOW_MS - 1_000, hasAdvanced: true };
    const findings = explained({}, [partition({ lag: 3, logEndOffset: 53, ...moved })]);
    expect(findings.map(({ sentence }) => sentence)).toEqual([
      "The group is making progress: the lag is 3 records in 1 partition, and an offset there last rose at 2026-01-31T11:59:59.000Z (1 s ago).",
    ]);
  });
});

test.each([
  ["ledger-1", "ledger-1"],
  ["José's ledger; 1", `"José's ledger; 1"`],
  ["ledger-$HOST", "with that id"],
  ["--help", "with that id"],
])("the command that aborts the transaction of %s suits every shell", (transactionalId, end) => {
  const open = { transactionalId, timeoutMs: MINUTE_MS };
  const blockedBy = { ...open, producerId: 1, startOffset: 0, startedAtMs: 0 };
  const facts = { offsetsHolder: { ...open, startTimestampMs: 0 } } as Partial<GroupFacts>;
  const findings = explained({}, [partition({ blockedBy })], facts);
  const ends = findings.flatMap(({ sentence }) =>
    sentence.split("transaction abort --started-at-ms 0 ").slice(1),
  );
  expect(ends).toEqual([`${end}.`, `${end}.`]);
});

describe("progress", () => {
  const behind = { lag: 3, logEndOffset: 53 };
  const rose = { ...behind, unchangedSinceMs: NOW_MS - 5_000, hasAdvanced: true };
  const repeats = { ...rose, unchangedSinceMs: NOW_MS - MINUTE_MS };
  const uncommitted = { partition: 1, currentOffset: null, committedAtMs: null, lag: null };

  test.each<[string, Partial<GroupPartition>[], string]>([
    ["no lag", [{}], "caught-up"],
    ["a rising offset", [rose], "advancing"],
    ["the same offset again and again", [repeats], "stalled"],
    [
      "the same offset, and a record that has just arrived",
      [{ ...repeats, isRecent: true }],
      "unknown",
    ],
    ["a first commit", [{ ...rose, hasAdvanced: false }], "unknown"],
    ["a commit at an older coordinator", [behind], "unknown"],
    ["one stuck partition among moving ones", [rose, { ...repeats, partition: 1 }], "stalled"],
    ["records without a commit", [{}, uncommitted], "stalled"],
    ["a silent leader", [{}, { partition: 1, lag: null, logEndOffset: null }], "unknown"],
  ])("with %s", (_, partitions, progress) => {
    const found = explanation({}, partitions.map(partition));
    expect(found.progress).toBe(progress);
    expect(JSON.stringify(found).includes("making progress")).toBe(progress === "advancing");
    expect(kinds(found.findings).includes("done")).toBe(progress === "caught-up");
  });

  test("is unknown with hidden topics", () => {
    const found = explanation({}, [partition()], { hasHiddenTopics: true });
    expect([found.progress, kinds(found.findings)]).toEqual(["unknown", ["hidden-topics"]]);
  });

  test("is not a reset from before the assignment", () => {
    const found = explanation({ stateTimestampMs: NOW_MS - 1_000 }, [partition(rose)]);
    expect(found.progress).toBe("unknown");
  });
});
