/** Share groups in a shard: membership, the fencing of stored state, administration and replay. */

import { beforeEach, describe, expect, test } from "vitest";
import type { PartitionsResult } from "../../../../src/core/group/calls.ts";
import { decodeShareRecord, groupRecord } from "../../../../src/core/group/share/records.ts";
import {
  NO_SHARE_STATE,
  type SharePartitionState,
  type ShareStateReadResult,
} from "../../../../src/core/model/share-state.ts";
import {
  MAX_SIZE,
  RETENTION_MS,
  SESSION_MS,
  ShareGroupWorld,
} from "../../../support/share-group-world.ts";
import { listedGroups } from "./listed-groups.ts";

const STATE: SharePartitionState = {
  startOffset: 2 ** 40,
  ranges: [
    { firstOffset: 2 ** 40, lastOffset: 2 ** 40, state: "available", deliveryCount: 2 },
    { firstOffset: 2 ** 41, lastOffset: 2 ** 41 + 4, state: "acknowledged", deliveryCount: 0 },
    {
      firstOffset: 2 ** 42,
      lastOffset: 2 ** 42,
      state: "archiving",
      deliveryCount: 5,
      reason: "é",
    },
  ],
};
const UNDER_MIN_ISR = { code: "COORDINATOR_NOT_AVAILABLE", message: "too few replicas" } as const;

let world: ShareGroupWorld;
beforeEach(() => {
  world = new ShareGroupWorld({ t: 2 });
});

const join = (memberId: string) => world.heartbeat(memberId, 0, ["t"]);
const read = (leaderEpoch: number, sequence: number) =>
  world.access(world.request("t", leaderEpoch, sequence));
const write = (leaderEpoch: number, sequence: number, stateEpoch: number, state = STATE) =>
  world.access({ ...world.request("t", leaderEpoch, sequence), stateEpoch, state }).error?.code;
const commitOffset = () => {
  const offset = { topic: "t", partition: 0, offset: 1, leaderEpoch: -1, retentionMs: -1 };
  const member = { groupId: "g", memberId: "", generationId: -1, groupInstanceId: null };
  const request = { ...member, offsets: [{ ...offset, metadata: "" }] };
  return world.call<PartitionsResult>((token) => world.shard.commit(token, request, world.now));
};

test("the state from before two unclean elections is cut back to the first, once", () => {
  join("a");
  const { stateEpoch } = read(1, 0);
  write(1, 1, stateEpoch);
  const epochsToLoss = [0, 2 ** 41 + 2, 2 ** 42 + 9].map((startOffset, at) => ({
    epoch: at + 1,
    startOffset,
  }));
  const readAfterLoss = (leaderEpoch: number) =>
    world.access({ ...world.request("t", leaderEpoch, 0), epochsToLoss }).state;
  const [first, second] = STATE.ranges;
  expect(readAfterLoss(3).ranges).toEqual([first, { ...second, lastOffset: 2 ** 41 + 1 }]);
  write(3, 1, stateEpoch);
  expect(readAfterLoss(4).ranges).toEqual(STATE.ranges);
});

describe("a partition that no leader has read", () => {
  const startOf = (partition: number) =>
    world.access(world.request("t", 0, 0, partition)).state.startOffset;

  test("is left to share.auto.offset.reset if its topic was restored after a member joined", () => {
    world.heartbeat("a", 0, ["back"]);
    world.topics.set("back", { id: "id-back", name: "back", partitionsCount: 1, isRestored: true });
    world.shard.onTopicsChanged(world.now);
    expect(world.access(world.request("back", 0, 0)).state.startOffset).toBe(-1);
  });

  test("starts at 0 if its topic was created, or created again, after a member joined", () => {
    world.heartbeat("a", 0, ["late", "t"]);
    world.setTopic("late", 1);
    expect(world.access(world.request("late", 0, 0)).state.startOffset).toBe(0);
    expect(startOf(0)).toBe(-1);
    world.setTopic("t", 0);
    world.setTopic("t", 2);
    world.failOver();
    expect([startOf(0), startOf(1)]).toEqual([0, 0]);
  });

  test.each([
    ["a read", () => read(0, 0)],
    ["a reset", () => world.alter("t", 7)],
  ])("starts at 0 only if it was added after %s of its topic", (_, begin) => {
    join("a");
    world.heartbeat("a", -1);
    begin();
    world.setTopic("t", 4);
    expect(startOf(2)).toBe(0);
    world.compact();
    world.failOver();
    expect([1, 2, 3].map(startOf)).toEqual([-1, 0, 0]);
    world.deleteOffsets("t");
    expect([3, 2].map(startOf)).toEqual([-1, -1]);
  });
});

test("a share group has no committed offsets, which is no error", () => {
  join("a");
  expect(world.shard.fetch({ groupId: "g", partitions: null })).toEqual({
    error: undefined,
    partitions: [],
  });
});

describe("membership", () => {
  test("a join is answered only when it is committed", () => {
    const answer = world.sendHeartbeat("a", 0, ["t"]);
    expect(answer()).toBeUndefined();
    world.commit();
    expect(answer()).toMatchObject({ memberEpoch: 2, assignment: [{ partitions: [0, 1] }] });
    expect(listedGroups(world.shard)).toMatchObject([
      { type: "share", state: "Stable", membersCount: 1 },
    ]);
  });

  test("an unchanged heartbeat writes nothing and does not wait for share state", () => {
    join("a");
    world.send((token) => world.groups.accessStates(token, [world.request("t", 0, 0)], world.now));
    const { lastSequence } = world.shard.proposals;
    expect(world.sendHeartbeat("a", 2)()).toMatchObject({ error: undefined, assignment: null });
    expect(world.shard.proposals.lastSequence).toBe(lastSequence);
  });

  test("a member whose answers were lost gets its assignment again", () => {
    join("a");
    join("b");
    world.heartbeat("a", 2);
    join("c");
    world.heartbeat("a", 2);
    expect(world.heartbeat("a", 2)).toMatchObject({ memberEpoch: 4, assignment: [{ topic: "t" }] });
  });

  test("unknown groups, members and epochs get Kafka's errors", () => {
    expect(world.heartbeat("a", 2).error?.code).toBe("GROUP_ID_NOT_FOUND");
    join("a");
    expect(world.heartbeat("b", 2).error?.code).toBe("UNKNOWN_MEMBER_ID");
    expect(world.heartbeat("b", -1).error?.code).toBe("UNKNOWN_MEMBER_ID");
    expect(world.heartbeat("a", 3).error?.code).toBe("FENCED_MEMBER_EPOCH");
    expect(commitOffset().error?.code).toBe("GROUP_ID_NOT_FOUND");
  });

  test("the id of a classic group cannot be used", () => {
    commitOffset();
    for (const { error } of [join("a"), world.describe(), world.alter("t", 0), read(0, 0)]) {
      expect(error).toMatchObject({ code: "GROUP_ID_NOT_FOUND", message: /classic/ });
    }
  });

  test("a full group and an oversized subscription are refused without a trace", () => {
    const names = Array.from({ length: 200 }, (_, index) => `${index}`.padEnd(30_000, "x"));
    expect(world.heartbeat("a", 0, names).error?.code).toBe("GROUP_MAX_SIZE_REACHED");
    expect([listedGroups(world.shard), world.log]).toEqual([[], []]);
    for (let index = 0; index < MAX_SIZE; index++) join(`m${index}`);
    expect(join("late").error?.code).toBe("GROUP_MAX_SIZE_REACHED");
    expect(join("m0").error).toBeUndefined();
  });

  test("while writes are refused, members keep their sessions and assignments", () => {
    join("a");
    join("b");
    world.advance(SESSION_MS - 1);
    const kept = world.heartbeat("a", 2, null, UNDER_MIN_ISR);
    expect(kept).toMatchObject({ error: undefined, memberEpoch: 2 });
    expect(world.heartbeat("b", 3, ["u"], UNDER_MIN_ISR).error).toBe(UNDER_MIN_ISR);
    expect(world.heartbeat("c", 0, ["t"], UNDER_MIN_ISR).error).toBe(UNDER_MIN_ISR);
    world.advance(SESSION_MS - 1);
    expect(world.describe()).toMatchObject({ groupEpoch: 3, members: { length: 2 } });
  });

  test("a new coordinator expires a silent member, and the other takes its partitions", () => {
    join("a");
    join("b");
    world.failOver();
    world.advance(SESSION_MS - 1);
    const { memberEpoch } = world.heartbeat("b", 3);
    world.advance(1);
    expect(world.heartbeat("b", memberEpoch).assignment).toMatchObject([{ partitions: [0, 1] }]);
  });

  test("new partitions and a recreated topic arrive with a new epoch", () => {
    join("a");
    world.setTopic("t", 3);
    const grown = world.heartbeat("a", 2);
    expect(grown).toMatchObject({ memberEpoch: 3, assignment: [{ partitions: [0, 1, 2] }] });
    world.setTopic("t", 0);
    world.setTopic("t", 3);
    world.failOver();
    const recreated = world.heartbeat("a", 3);
    expect(recreated).toMatchObject({ memberEpoch: 4, assignment: [{ topicId: "id-2" }] });
  });
});

describe("stored state", () => {
  let stateEpoch: number;
  beforeEach(() => {
    join("a");
    world.heartbeat("a", -1);
    ({ stateEpoch } = read(1, 1));
  });

  test("writes for many partitions are one proposal, answered when it is committed", () => {
    const requests = [
      { ...world.request("t", 1, 2), stateEpoch, state: STATE },
      world.request("t", 1, 2, 1),
      world.request("t", 1, 2, 2),
    ];
    const answer = world.send<ShareStateReadResult[]>((token) =>
      world.groups.accessStates(token, requests, world.now),
    );
    expect(answer()).toBeUndefined();
    expect(world.commit()).toHaveLength(1);
    const codes = answer()?.map(({ error }) => error?.code);
    expect(codes).toEqual([undefined, undefined, "UNKNOWN_TOPIC_OR_PARTITION"]);
    world.failOver();
    expect(read(2, 0)).toEqual({ error: undefined, stateEpoch, state: STATE });
    expect(world.offsets()[0]).toMatchObject({ startOffset: 2 ** 40, finishedCount: 5 });
  });

  test("a new leader's read fences the old leader, also at the next coordinator", () => {
    read(2, 0);
    world.failOver();
    expect(write(1, 9, stateEpoch)).toBe("FENCED_LEADER_EPOCH");
    expect(read(1, 9).error?.code).toBe("FENCED_LEADER_EPOCH");
  });

  test("a delayed write cannot undo a later one", () => {
    expect(write(1, 3, stateEpoch)).toBeUndefined();
    expect(write(1, 2, stateEpoch, NO_SHARE_STATE)).toBe("FENCED_LEADER_EPOCH");
    expect(read(1, 4).state).toEqual(STATE);
  });

  test("an oversized state is refused, and the stored one stays", () => {
    const reason = "x".repeat(30_000);
    const range = { firstOffset: 0, lastOffset: 0, deliveryCount: 1, reason };
    const ranges = Array.from({ length: 200 }, () => ({ ...range, state: "archiving" as const }));
    expect(write(1, 2, stateEpoch, { startOffset: 0, ranges })).toBe("LIMIT_EXCEEDED");
    expect(read(1, 3).state).toEqual(NO_SHARE_STATE);
  });

  test("a reset fences cached windows, and old leaders stay fenced", () => {
    expect(world.alter("t", 7).partitions).toMatchObject([{ error: undefined }]);
    expect(write(1, 2, stateEpoch)).toBe("FENCED_STATE_EPOCH");
    expect(read(0, 9).error?.code).toBe("FENCED_LEADER_EPOCH");
    expect(read(1, 3).state).toEqual({ startOffset: 7, ranges: [] });
  });

  test.each([
    ["its offsets", () => world.deleteOffsets("t")],
    ["the group", () => world.deleteGroup()],
  ])("a cached window stays fenced after deleting %s, compaction and a failover", (_, remove) => {
    expect(remove().error).toBeUndefined();
    world.compact();
    world.failOver();
    join("b");
    expect(write(1, 2, stateEpoch)).toBe("FENCED_STATE_EPOCH");
    expect(read(1, 3).state).toEqual(NO_SHARE_STATE);
    expect(write(1, 4, stateEpoch)).toBe("FENCED_STATE_EPOCH");
  });

  test("offsets of a group with members cannot be changed", () => {
    expect(world.deleteOffsets("u").topics[0]?.error?.code).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    expect(world.alter("t", 0, 2).partitions[0]?.error?.code).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    join("a");
    for (const { error } of [world.alter("t", 0), world.deleteOffsets("t"), world.deleteGroup()]) {
      expect(error?.code).toBe("NON_EMPTY_GROUP");
    }
  });

  test.each([false, true])("a deleted topic loses its state (during a failover: %s)", (isDown) => {
    if (isDown) {
      world.topics.delete("t");
      world.failOver();
    } else world.setTopic("t", 0);
    world.commit();
    world.compact();
    const types = world.log.map(({ key, value }) => decodeShareRecord(key, value)?.type);
    expect(types.toSorted((a, b) => String(a).localeCompare(String(b)))).toEqual([
      "group",
      "state-epoch",
    ]);
  });

  test("a group expires only when it has neither members nor state", () => {
    world.advance(RETENTION_MS);
    expect(world.shard.typeOf("g")).toBe("share");
    world.deleteOffsets("t");
    world.advance(RETENTION_MS);
    world.commit();
    world.failOver();
    expect(world.shard.typeOf("g")).toBeUndefined();
  });

  test("records whose tombstones a replica missed do not take the id of a later group", () => {
    const missed = world.log.filter(({ key }) => decodeShareRecord(key, null)?.type === "state");
    world.deleteGroup();
    commitOffset();
    world.compact();
    world.log.unshift(...missed);
    world.failOver();
    expect(world.shard.typeOf("g")).toBe("classic");
  });
});

test("a group of release 0.6.0 begins no partition until it has its own start setting", () => {
  const own = new ShareGroupWorld({ jobs: 1 });
  own.heartbeat("a", 0, ["jobs"]);
  own.failOver();
  expect([...own.groups.wantedStarts()]).toEqual([]);
  own.log.push({ key: groupRecord("g", 2).key, value: Uint8Array.of(0, 0, 0, 0, 0, 2, 0) });
  own.failOver();
  own.heartbeat("b", 0, ["jobs"]);
  own.failOver();
  expect([...own.groups.wantedStarts()]).toEqual([["g", "latest"]]);
  expect(own.access(own.request("jobs", 0, 1)).error?.code).toBe("COORDINATOR_LOAD_IN_PROGRESS");
  own.call((token) => own.groups.markStartKept(token, "g", own.now));
  own.failOver();
  expect([...own.groups.wantedStarts()]).toEqual([]);
  expect(own.access(own.request("jobs", 0, 2)).error).toBeUndefined();
});

test("a damaged record and one of a newer release stop the load", () => {
  const { key } = groupRecord("g", 1);
  expect(() => decodeShareRecord(key, Uint8Array.of(0, 0, 1))).toThrow(/unreadable/);
  expect(() => decodeShareRecord(key, Uint8Array.of(0, 1))).toThrow(/version 1/);
});
