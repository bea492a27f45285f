/**
 * One leader, two followers, told step by step what happens: the high watermark moves only by what
 * every member of the maximal ISR has fsynced, and the ISR proposal follows lag, streams and tails.
 */
import { describe, expect, it } from "vitest";
import type { PartitionState } from "../../../../src/core/metadata/records.ts";
import { PartitionLeader } from "../../../../src/core/replica/partition-leader.ts";

const LAG_MS = 10_000;
const BROKEN_MS = 2_000;

function stateOf(overrides: Partial<PartitionState> = {}): PartitionState {
  return {
    replicas: [1, 2, 3],
    directories: ["one", "two", "three"],
    isr: [1, 2, 3],
    elr: [],
    lastKnownLeader: -1,
    adding: [],
    removing: [],
    leader: 1,
    leaderEpoch: 5,
    partitionEpoch: 10,
    ...overrides,
  };
}

function leaderOf(overrides: { state?: PartitionState; minIsr?: number; end?: number } = {}) {
  const end = overrides.end ?? 100;
  return new PartitionLeader({
    self: 1,
    leaderEpoch: 5,
    state: overrides.state ?? stateOf(),
    minIsr: overrides.minIsr ?? 2,
    logStartOffset: 0,
    logEndOffset: end,
    durableEndOffset: end,
    highWatermark: Math.min(90, end),
    nowMs: 0,
    lagTimeMaxMs: LAG_MS,
    brokenStreamMs: BROKEN_MS,
  });
}

function connect(leader: PartitionLeader, id: number, end: number, nowMs = 0): void {
  leader.onStreamStarted(id, { brokerEpoch: id * 10, fetchOffset: end }, nowMs);
  leader.onProgress(id, { durableEnd: end, logStartOffset: 0 }, nowMs);
}

const allEligible = (id: number) => id * 10;

describe("high watermark", () => {
  it("waits for the durable end of every ISR member", () => {
    const leader = leaderOf();
    leader.onAppend(200, 0);
    leader.onOwnDurable(200);
    expect(leader.highWatermark).toBe(90);
    connect(leader, 2, 150);
    expect(leader.highWatermark).toBe(90);
    connect(leader, 3, 120);
    expect(leader.highWatermark).toBe(120);
    expect(leader.onProgress(3, { durableEnd: 200, logStartOffset: 0 }, 1)).toBe(true);
    expect(leader.highWatermark).toBe(150);
  });

  it("counts the leader itself only once its own write is durable", () => {
    const leader = leaderOf();
    leader.onAppend(200, 0);
    connect(leader, 2, 200);
    connect(leader, 3, 200);
    expect(leader.highWatermark).toBe(100);
    expect(leader.onOwnDurable(200)).toBe(true);
    expect(leader.highWatermark).toBe(200);
  });

  it("stands still while the committed ISR is below min.insync.replicas", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1] }) });
    leader.onAppend(200, 0);
    leader.onOwnDurable(200);
    expect(leader.underMinIsr).toBe(true);
    expect(leader.highWatermark).toBe(90);
    connect(leader, 2, 200);
    const raised = leader.onMetadata(stateOf({ isr: [1, 2], partitionEpoch: 11 }), 2, 5);
    expect(raised).toBe(true);
    expect(leader.highWatermark).toBe(200);
  });

  it("waits for a member that is only proposed, since the controller may elect it already", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 2] }) });
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    expect(leader.proposeIsr(1, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2, 3]);
    leader.onAppend(200, 2);
    leader.onOwnDurable(200);
    leader.onProgress(2, { durableEnd: 200, logStartOffset: 0 }, 3);
    expect(leader.highWatermark).toBe(100);
    leader.onProposalLost();
    expect(leader.maximalIsr).toContain(3);
    expect(leader.highWatermark).toBe(100);
    leader.onMetadata(stateOf({ isr: [1, 2], partitionEpoch: 11 }), 2, 4);
    expect(leader.highWatermark).toBe(200);
  });

  it("goes on as soon as the controller refuses a member that it waited for", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 2] }) });
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    leader.proposeIsr(1, allEligible);
    leader.onAppend(200, 2);
    leader.onOwnDurable(200);
    leader.onProgress(2, { durableEnd: 200, logStartOffset: 0 }, 3);
    expect(leader.highWatermark).toBe(100);
    expect(leader.onProposalRefused()).toBe(true);
    expect(leader.highWatermark).toBe(200);
  });

  it.each([
    ["waits a moment for a follower that is about to join the ISR", 30, 100],
    ["does not wait for one that may not join, such as a fenced one", undefined, 200],
  ])("%s", (_what, epochOfThree, reached) => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 2] }) });
    connect(leader, 2, 100);
    connect(leader, 3, 90);
    leader.proposeIsr(1, (id) => (id === 3 ? epochOfThree : id * 10));
    leader.onAppend(200, 2);
    leader.onOwnDurable(200);
    leader.onProgress(3, { durableEnd: 100, logStartOffset: 0 }, 3);
    leader.onProgress(2, { durableEnd: 200, logStartOffset: 0 }, 4);
    expect(leader.highWatermark).toBe(reached);
  });

  it("ignores a follower that claims more than the leader has", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 500);
    expect(leader.highWatermark).toBe(90);
  });

  it("is settled once it reaches what the log held when the epoch began", () => {
    const leader = leaderOf();
    expect(leader.settled).toBe(false);
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    expect(leader.settled).toBe(true);
  });
});

describe("ISR proposal", () => {
  it("takes out a follower whose stream is gone for longer than the bound, not before", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    leader.onStreamBroken(3, 1_000);
    expect(leader.proposeIsr(1_000 + BROKEN_MS, allEligible)).toBeUndefined();
    expect(leader.proposeIsr(1_001 + BROKEN_MS, allEligible)).toEqual([
      { brokerId: 1, brokerEpoch: 10 },
      { brokerId: 2, brokerEpoch: 20 },
    ]);
  });

  it("takes out a follower that stays behind for replica.lag.time.max.ms", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    leader.onAppend(200, 50_000);
    leader.onProgress(2, { durableEnd: 200, logStartOffset: 0 }, 50_001);
    expect(leader.proposeIsr(50_000 + LAG_MS, allEligible)).toBeUndefined();
    const members = leader.proposeIsr(50_001 + LAG_MS, allEligible);
    expect(members?.map((member) => member.brokerId)).toEqual([1, 2]);
  });

  it("keeps a follower of an idle log whose stream has just begun anew", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    leader.onStreamBroken(3, 6 * LAG_MS);
    leader.onStreamStarted(3, { brokerEpoch: 30, fetchOffset: 100 }, 6 * LAG_MS + 50);
    expect(leader.proposeIsr(6 * LAG_MS + 51, allEligible)).toBeUndefined();
  });

  it("keeps a follower that is never level but always reaches the end of a moment ago", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    for (let step = 1; step <= 50; step++) {
      leader.onAppend(100 + step * 10, step * 1_000);
      leader.onProgress(2, { durableEnd: 100 + step * 10, logStartOffset: 0 }, step * 1_000 + 1);
      leader.onProgress(
        3,
        { durableEnd: 100 + step * 10 - 10, logStartOffset: 0 },
        step * 1_000 + 1,
      );
      expect(leader.proposeIsr(step * 1_000 + 2, allEligible)).toBeUndefined();
    }
  });

  it("admits a follower only in its registered life and durable up to the epoch's start", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 2] }) });
    connect(leader, 2, 100);
    connect(leader, 3, 99);
    expect(leader.proposeIsr(1, allEligible)).toBeUndefined();
    leader.onProgress(3, { durableEnd: 100, logStartOffset: 0 }, 1);
    expect(leader.proposeIsr(1, (id) => (id === 3 ? 31 : id * 10))).toBeUndefined();
    expect(leader.proposeIsr(1, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2, 3]);
    expect(leader.proposeIsr(1, allEligible)).toBeUndefined();
    leader.onProposalRefused();
    expect(leader.maximalIsr).toEqual([1, 2]);
  });

  it("admits nobody whose storage has failed, whatever it said before", () => {
    const directories = ["one", "two", ""];
    const leader = leaderOf({ state: stateOf({ isr: [1, 2], directories }) });
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    expect(leader.proposeIsr(1, allEligible)).toBeUndefined();
  });

  it("takes out a follower that came back with less than it had fsynced", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    leader.onStreamStarted(3, { brokerEpoch: 30, fetchOffset: 40 }, 5);
    expect(leader.proposeIsr(6, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2]);
    leader.onProposalRefused();
    leader.onProgress(3, { durableEnd: 100, logStartOffset: 0 }, 7);
    expect(leader.proposeIsr(8, allEligible)).toBeUndefined();
  });

  it("tells the controller of a follower that lost its tail also if it is only eligible", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1], elr: [2] }) });
    connect(leader, 2, 100);
    leader.onStreamStarted(2, { brokerEpoch: 20, fetchOffset: 40 }, 5);
    expect(leader.proposeIsr(6, allEligible)).toEqual([{ brokerId: 1, brokerEpoch: 10 }]);
    leader.onMetadata(stateOf({ isr: [1], partitionEpoch: 11 }), 2, 7);
    expect(leader.proposeIsr(8, allEligible)).toBeUndefined();
  });

  // Its disk was replaced, say. With steady writes no follower ever has the leader's very last batch.
  it("takes a follower that lost its tail in again, though the writes never pause", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1] }) });
    connect(leader, 2, 100);
    connect(leader, 2, 0);
    const progress = (durableEnd: number) =>
      leader.onProgress(2, { durableEnd, logStartOffset: 0 }, 1);
    leader.onAppend(110, 1);
    progress(99);
    expect(leader.proposeIsr(1, allEligible)).toBeUndefined();
    progress(100);
    expect(leader.proposeIsr(1, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2]);
  });

  // Its members may be dead by the time that the leader gives up waiting, and nothing else may change.
  it("asks again for the ISR that is, if nobody said what became of another proposal", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 2] }) });
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    expect(leader.proposeIsr(1, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2, 3]);
    leader.onProposalLost();
    const withoutThree = (id: number) => (id === 3 ? undefined : id * 10);
    expect(leader.proposeIsr(2, withoutThree)?.map((m) => m.brokerId)).toEqual([1, 2]);
    leader.onMetadata(stateOf({ isr: [1, 2], partitionEpoch: 11 }), 2, 3);
    expect(leader.maximalIsr).toEqual([1, 2]);
    expect(leader.proposeIsr(4, withoutThree)).toBeUndefined();
  });

  it("takes out a member that is not eligible any more, and proposes nothing if the leader is not", () => {
    const leader = leaderOf();
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    expect(leader.proposeIsr(1, (id) => (id === 1 ? undefined : id * 10))).toBeUndefined();
    const members = leader.proposeIsr(1, (id) => (id === 2 ? undefined : id * 10));
    expect(members?.map((member) => member.brokerId)).toEqual([1, 3]);
  });
});

describe("deleted records", () => {
  it("are gone once they are at all who may lead next", () => {
    const state = stateOf({ isr: [1], elr: [2], failed: [3] });
    const leader = leaderOf({ state });
    connect(leader, 2, 100);
    connect(leader, 3, 100);
    leader.onLogStartRaised(50);
    expect(leader.lowWatermark).toBe(0);
    leader.onProgress(2, { durableEnd: 100, logStartOffset: 50 }, 1);
    expect(leader.lowWatermark).toBe(0);
    leader.onMetadata(stateOf({ isr: [1, 2], partitionEpoch: 11 }), 2, 2);
    expect(leader.lowWatermark).toBe(50);
  });

  it("do not come back with a new member of the ISR", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 2] }) });
    connect(leader, 2, 100);
    leader.onLogStartRaised(50);
    connect(leader, 3, 100);
    expect(leader.proposeIsr(1, allEligible)).toBeUndefined();
    leader.onProgress(3, { durableEnd: 100, logStartOffset: 50 }, 2);
    expect(leader.proposeIsr(2, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2, 3]);
  });
});

describe("followers that are needed", () => {
  it("keeps lagging followers until dropping one lets a write commit", () => {
    const leader = leaderOf();
    for (const id of [2, 3]) connect(leader, id, 100);
    leader.onAppend(200, 0);
    expect(leader.proposeIsr(2 * LAG_MS, allEligible)).toBeUndefined();
    expect(leader.laggingMembers(2 * LAG_MS)).toEqual([2, 3]);
    leader.onProgress(2, { durableEnd: 200, logStartOffset: 0 }, 2 * LAG_MS);
    expect(leader.proposeIsr(2 * LAG_MS, allEligible)?.map((m) => m.brokerId)).toEqual([1, 2]);
    expect(leader.leaving).toEqual([{ brokerId: 3, reason: expect.stringContaining("lagged") }]);
  });

  it.each([
    { minIsr: 3, isr: [1, 2, 3] },
    { minIsr: 1, isr: [1, 2] },
  ])("keeps a slow follower in $isr with min.insync.replicas=$minIsr", ({ minIsr, isr }) => {
    const leader = leaderOf({ minIsr, state: stateOf({ isr }) });
    for (const id of isr) connect(leader, id, 100);
    expect(leader.proposeIsr(1, allEligible, new Set([2]))).toBeUndefined();
  });
});

describe("the fetch limit of a follower that is set aside", () => {
  it.each<[string, Partial<PartitionState>, number]>([
    ["is the high watermark while there are two copies", { isr: [1, 3] }, 105],
    ["is the log end while it is in the ISR", { isr: [1, 2] }, 110],
    ["is the log end if the leader is alone", { isr: [1] }, 110],
  ])("%s", (_name, overrides, limit) => {
    const leader = leaderOf({ state: stateOf(overrides) });
    leader.onAppend(110, 0);
    leader.onOwnDurable(110);
    connect(leader, 3, 105);
    leader.proposeIsr(0, allEligible, new Set([2]));
    expect([leader.fetchLimitOf(2), leader.fetchLimitOf(3)]).toEqual([limit, 110]);
  });

  it("lets it reach the start of the epoch, so that it can replace a lagging member", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 3] }) });
    leader.onAppend(110, 0);
    leader.proposeIsr(0, allEligible, new Set([2]));
    expect([leader.highWatermark, leader.fetchLimitOf(2)]).toEqual([90, 100]);
  });

  it("lets it repair a lost tail, so that it can replace a lagging member", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 3] }) });
    const propose = (nowMs: number) => leader.proposeIsr(nowMs, allEligible, new Set([2]));
    for (const id of [2, 3]) connect(leader, id, 100);
    leader.onAppend(110, 0);
    connect(leader, 2, 95);
    expect(propose(0)).toBeUndefined();
    leader.onProgress(2, { durableEnd: leader.fetchLimitOf(2), logStartOffset: 0 }, 0);
    expect(leader.fetchLimitOf(2)).toBe(100);
    expect(propose(2 * LAG_MS)?.map(({ brokerId }) => brokerId)).toEqual([1, 2]);
  });

  it("is the log end once the only in-sync follower lags", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 3] }) });
    connect(leader, 3, 100);
    leader.onAppend(110, 0);
    leader.proposeIsr(2 * LAG_MS, allEligible, new Set([2]));
    expect(leader.fetchLimitOf(2)).toBe(110);
  });
});

describe("a follower that is set aside and 500 ms behind steady writes", () => {
  const move = { replicas: [1, 2, 3, 4], adding: [4], removing: [3] };
  it.each<[string, Partial<PartitionState>, boolean]>([
    ["stays out while there are two copies", { isr: [1, 3] }, false],
    ["joins a leader that is alone", { isr: [1] }, true],
    ["stays out while a reassignment copies", { ...move, isr: [1, 3] }, false],
    ["joins to complete a reassignment", { ...move, isr: [1, 3, 4] }, true],
  ])("%s", (_name, overrides, joins) => {
    const state = stateOf(overrides);
    const leader = leaderOf({ minIsr: 1, state });
    for (const id of state.isr) connect(leader, id, 100);
    connect(leader, 2, 95);
    const proposed: number[] = [];
    for (let end = 101, nowMs = 100; end < 130; end++, nowMs += 100) {
      leader.endJoining(nowMs);
      leader.onAppend(end, nowMs);
      leader.onOwnDurable(end);
      for (const id of [...state.isr, 2]) {
        leader.onProgress(id, { durableEnd: id === 2 ? end - 5 : end, logStartOffset: 0 }, nowMs);
      }
      const members = leader.proposeIsr(nowMs, allEligible, new Set([2])) ?? [];
      proposed.push(...members.map(({ brokerId }) => brokerId));
    }
    expect(proposed.includes(2)).toBe(joins);
  });
});

it("waits long for a joining follower only while the ISR is too small to commit", () => {
  const leader = leaderOf({ state: stateOf({ isr: [1] }) });
  leader.onStreamStarted(3, { brokerEpoch: 30, fetchOffset: 0 }, 0);
  leader.proposeIsr(0, allEligible);
  leader.onAppend(200, 0);
  leader.onOwnDurable(200);
  leader.onProgress(3, { durableEnd: 100, logStartOffset: 0 }, 5_000);
  expect(leader.joiningUntilMs).toBe(5_000 + LAG_MS);
  expect(leader.proposeIsr(5_000, allEligible)).toBeUndefined();
  leader.onMetadata(stateOf({ isr: [1, 2], partitionEpoch: 11 }), 2, 6_000);
  expect(leader.joiningUntilMs).toBe(6_200);
});

describe("below min.insync.replicas", () => {
  const report = (leader, id, durableEnd, nowMs) =>
    leader.onProgress(id, { durableEnd, logStartOffset: 0 }, nowMs);
  const proposed = (leader, nowMs) =>
    leader.proposeIsr(nowMs, allEligible)?.map(({ brokerId }) => brokerId);
  function write(leader, end, nowMs) {
    leader.onAppend(end, nowMs);
    leader.onOwnDurable(end);
    return leader.isrEndOffset;
  }

  it("the members' end advances with the slowest member, and the high watermark stays", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1, 3] }), minIsr: 3 });
    const { highWatermark } = leader;
    connect(leader, 3, 100);
    expect(write(leader, 200, 0)).toBe(100);
    report(leader, 3, 150, 1_000);
    expect([leader.isrEndOffset, leader.highWatermark]).toEqual([150, highWatermark]);
  });

  it("a follower joins only with the members' end, which waits for its last catch-up", () => {
    const leader = leaderOf({ state: stateOf({ isr: [1] }) });
    leader.onStreamStarted(3, { brokerEpoch: 30, fetchOffset: 0 }, 0);
    proposed(leader, 0);
    expect(write(leader, 200, 0)).toBe(200);
    report(leader, 3, 100, 5_000);
    expect(proposed(leader, 5_000)).toBeUndefined();
    expect(write(leader, 300, 5_000)).toBe(200);
    report(leader, 3, 200, 9_000);
    expect(proposed(leader, 9_000)).toEqual([1, 3]);
  });
});
