import { expect, test } from "vitest";
import type {
  AppendRequest,
  AppendResponse,
  RaftEntry,
  SnapshotRequest,
  VoteRequest,
  VoteResponse,
} from "../../../src/core/raft/messages.ts";
import {
  config,
  entry,
  type Fixture,
  noOp,
  play,
  raftNode,
  VOTERS,
} from "../../../tools/sim/invariants/fixture.ts";
import { electionSafety } from "../../../tools/sim/invariants/raft/r1-election-safety.ts";
import { voteOnce } from "../../../tools/sim/invariants/raft/r2-vote-once.ts";
import { voteDurability } from "../../../tools/sim/invariants/raft/r3-vote-durability.ts";
import { ackDurability } from "../../../tools/sim/invariants/raft/r4-ack-durability.ts";
import { termMonotone } from "../../../tools/sim/invariants/raft/r5-term-monotone.ts";
import { raftLogMatching } from "../../../tools/sim/invariants/raft/r6-log-matching.ts";
import { stateMachineSafety } from "../../../tools/sim/invariants/raft/r7-state-machine-safety.ts";
import { leaderCompleteness } from "../../../tools/sim/invariants/raft/r8-leader-completeness.ts";
import { leaderAppendOnly } from "../../../tools/sim/invariants/raft/r9-leader-append-only.ts";
import { commitRule } from "../../../tools/sim/invariants/raft/r10-commit-rule.ts";
import { commitMonotone } from "../../../tools/sim/invariants/raft/r12-commit-monotone.ts";
import { voterChanges } from "../../../tools/sim/invariants/raft/r13-voter-changes.ts";
import { removedVoter } from "../../../tools/sim/invariants/raft/r14-removed-voter.ts";
import { checkQuorum } from "../../../tools/sim/invariants/raft/r15-check-quorum.ts";
import { preVoteHarmless } from "../../../tools/sim/invariants/raft/r16-pre-vote.ts";
import { snapshots } from "../../../tools/sim/invariants/raft/r17-snapshots.ts";
import { storageHonesty } from "../../../tools/sim/invariants/raft/r22-storage-honesty.ts";

// Each statement about the quorum is broken once on purpose, and once almost: an invariant that
// cannot fail proves nothing, and one that fails at what is lawful proves less.

const envelope = (from: number, to: number, term: number) => ({
  from: raftNode(from),
  to: raftNode(to),
  term,
});

const append = (
  from: number,
  to: number,
  term: number,
  entries: readonly RaftEntry[] = [],
): AppendRequest => ({
  type: "append-request",
  ...envelope(from, to, term),
  previousIndex: (entries[0]?.index ?? 1) - 1,
  previousTerm: 0,
  entries,
  commitIndex: 0,
});

const appended = (from: number, to: number, term: number, matchIndex: number): AppendResponse => ({
  type: "append-response",
  ...envelope(from, to, term),
  success: true,
  matchIndex,
  conflictTerm: 0,
  previousIndex: 0,
});

const ask = (from: number, to: number, term: number, preVote = false): VoteRequest => ({
  type: "vote-request",
  ...envelope(from, to, term),
  preVote,
  transfer: false,
  lastIndex: 0,
  lastTerm: 0,
});

const vote = (from: number, to: number, term: number, preVote = false): VoteResponse => ({
  type: "vote-response",
  ...envelope(from, to, term),
  preVote,
  granted: true,
});

const piece = (from: number, to: number, index: number, bytes: string): SnapshotRequest => ({
  type: "snapshot-request",
  ...envelope(from, to, 1),
  head: { index, term: 1, voters: VOTERS, sizeBytes: bytes.length },
  offset: 0,
  bytes: new TextEncoder().encode(bytes),
});

/** Broker 1 has its entries on disk and has applied them. */
async function applied(fixture: Fixture, id: number, entries: readonly RaftEntry[]): Promise<void> {
  await fixture.entries(id, entries);
  const last = entries.at(-1)?.index ?? 0;
  await fixture.status(id, { commitIndex: last, appliedIndex: last, lastIndex: last });
}

test("R1: two leaders of one term", async () => {
  const script = (second: number) => async (fixture: Fixture) => {
    await fixture.send(1, append(1, 2, 3));
    await fixture.send(2, append(2, 3, second));
  };
  expect(await play(electionSafety, script(3))).toMatch(/^R1/);
  expect(await play(electionSafety, script(4))).toBeUndefined();
});

test("R2: two votes in one term", async () => {
  const script = (second: number) => async (fixture: Fixture) => {
    await fixture.send(1, vote(1, 2, 3));
    fixture.crash(1);
    await fixture.boot(1);
    await fixture.send(1, vote(1, 3, second));
  };
  expect(await play(voteOnce, script(3))).toMatch(/^R2/);
  expect(await play(voteOnce, script(4))).toBeUndefined();
});

test("R3: a vote that is not durable", async () => {
  const script = (votedFor: number, sync: boolean) => async (fixture: Fixture) => {
    await fixture.hardState(1, { term: 3, votedFor: raftNode(votedFor) }, sync);
    await fixture.send(1, vote(1, 2, 3));
  };
  expect(await play(voteDurability, script(2, false))).toMatch(/^R3/);
  expect(await play(voteDurability, script(3, true))).toMatch(/^R3/);
  expect(await play(voteDurability, script(2, true))).toBeUndefined();
  const termAhead = (term: number) => async (fixture: Fixture) => {
    await fixture.hardState(1, { term: 3 });
    await fixture.send(1, ask(1, 2, term, true));
  };
  expect(await play(voteDurability, termAhead(4))).toMatch(/^R3/);
  expect(await play(voteDurability, termAhead(3))).toBeUndefined();
});

test("R4: an acknowledged entry that is not durable, or another one", async () => {
  const script = (stored: RaftEntry, sync: boolean) => async (fixture: Fixture) => {
    await fixture.send(1, append(1, 2, 2, [noOp(1, 2)]));
    await fixture.entries(2, [stored], sync);
    await fixture.send(2, appended(2, 1, 2, 1));
  };
  expect(await play(ackDurability, script(noOp(1, 2), false))).toMatch(/^R4/);
  expect(await play(ackDurability, script(noOp(1, 1), true))).toMatch(/^R4/);
  expect(await play(ackDurability, script(noOp(1, 2), true))).toBeUndefined();
  const beyond = async (fixture: Fixture) => {
    await fixture.entries(2, [noOp(1, 2)]);
    await fixture.send(2, appended(2, 1, 2, 2));
  };
  expect(await play(ackDurability, beyond)).toMatch(/^R4/);
});

test("R5: a term that falls", async () => {
  const said = (second: number) => async (fixture: Fixture) => {
    await fixture.status(1, { term: 3 });
    await fixture.send(1, ask(1, 2, 3));
    fixture.crash(1);
    await fixture.boot(1);
    await fixture.send(1, ask(1, 2, second));
  };
  expect(await play(termMonotone, said(2))).toMatch(/^R5/);
  expect(await play(termMonotone, said(3))).toBeUndefined();
  const held = (second: number) => async (fixture: Fixture) => {
    await fixture.status(1, { term: 3, commitIndex: 1 });
    await fixture.status(1, { term: second, commitIndex: 2 });
  };
  expect(await play(termMonotone, held(2))).toMatch(/^R5/);
  expect(await play(termMonotone, held(4))).toBeUndefined();
  const stored = (second: number) => async (fixture: Fixture) => {
    await fixture.hardState(1, { term: 3 });
    await fixture.hardState(1, { term: second });
  };
  expect(await play(termMonotone, stored(2))).toMatch(/^R5/);
  expect(await play(termMonotone, stored(3))).toBeUndefined();
});

test("R6: one place in two logs with different contents or predecessors", async () => {
  const script = (other: readonly RaftEntry[]) => async (fixture: Fixture) => {
    await fixture.entries(1, [noOp(1, 1), entry(2, 2, "a")]);
    await fixture.entries(2, other);
  };
  expect(await play(raftLogMatching, script([noOp(1, 1), entry(2, 2, "b")]))).toMatch(/^R6/);
  expect(await play(raftLogMatching, script([noOp(1, 2), entry(2, 2, "a")]))).toMatch(/^R6/);
  expect(await play(raftLogMatching, script([noOp(1, 1), entry(2, 3, "b")]))).toBeUndefined();
  const told = async (fixture: Fixture) => {
    await fixture.send(1, append(1, 2, 2, [entry(1, 2, "a")]));
    await fixture.entries(2, [entry(1, 2, "b")]);
  };
  expect(await play(raftLogMatching, told)).toMatch(/^R6/);
});

test("R7: two images at one index, and two entries applied there", async () => {
  const images = (second: number) => async (fixture: Fixture) => {
    fixture.knows(1, { ...fixture.image, index: 5, nextProducerId: 1 });
    await fixture.at(1);
    fixture.knows(2, { ...fixture.image, index: 5, nextProducerId: second });
    await fixture.at(2);
  };
  expect(await play(stateMachineSafety, images(2))).toMatch(/^R7/);
  expect(await play(stateMachineSafety, images(1))).toBeUndefined();
  const back = (second: number) => async (fixture: Fixture) => {
    fixture.knows(1, { ...fixture.image, index: 5 });
    await fixture.at(1);
    fixture.knows(1, { ...fixture.image, index: second });
    await fixture.at(1);
  };
  expect(await play(stateMachineSafety, back(4))).toMatch(/^R7/);
  expect(await play(stateMachineSafety, back(6))).toBeUndefined();
  const entries = (other: RaftEntry) => async (fixture: Fixture) => {
    await applied(fixture, 1, [noOp(1, 1), entry(2, 1, "a")]);
    await applied(fixture, 2, [noOp(1, 1), other]);
  };
  expect(await play(commitMonotone, entries(entry(2, 1, "b")))).toMatch(/^R7/);
  expect(await play(commitMonotone, entries(entry(2, 2, "a")))).toMatch(/^R7/);
  expect(await play(commitMonotone, entries(entry(2, 1, "a")))).toBeUndefined();
});

test("R8: a leader without what is committed", async () => {
  const script = (log: readonly RaftEntry[]) => async (fixture: Fixture) => {
    await applied(fixture, 1, [noOp(1, 1), entry(2, 1)]);
    await fixture.entries(2, log);
    await fixture.send(2, append(2, 3, 2));
  };
  expect(await play(leaderCompleteness, script([noOp(1, 1)]))).toMatch(/^R8/);
  expect(await play(leaderCompleteness, script([noOp(1, 1), noOp(2, 2)]))).toMatch(/^R8/);
  expect(await play(leaderCompleteness, script([noOp(1, 1), entry(2, 1)]))).toBeUndefined();
});

test("R8: a leader need not have what a later term has committed", async () => {
  const script = (term: number) => async (fixture: Fixture) => {
    await fixture.entries(1, [noOp(1, 1), entry(2, 1)]);
    await fixture.status(1, { term, commitIndex: 2, appliedIndex: 2, lastIndex: 2 });
    await fixture.entries(2, [noOp(1, 1)]);
    await fixture.send(2, append(2, 3, 3));
  };
  expect(await play(leaderCompleteness, script(2))).toMatch(/^R8/);
  expect(await play(leaderCompleteness, script(4))).toBeUndefined();
});

test("R9: a leader that overwrites its own entry", async () => {
  const script = (term: number) => async (fixture: Fixture) => {
    await fixture.hardState(1, { term: 2 });
    await fixture.entries(1, [noOp(1, 2), entry(2, 2, "a")]);
    await fixture.send(1, append(1, 2, 2, [entry(2, 2, "a")]));
    await fixture.hardState(1, { term });
    await fixture.entries(1, [entry(2, term, "b")]);
  };
  expect(await play(leaderAppendOnly, script(2))).toMatch(/^R9/);
  expect(await play(leaderAppendOnly, script(3))).toBeUndefined();
});

test("R9: what lies behind a hole may go, unless the mark vouches for it", async () => {
  const script = (lastIndex: number) => async (fixture: Fixture) => {
    fixture.mark(1, { lastIndex });
    await fixture.hardState(1, { term: 2 });
    await fixture.entries(1, [noOp(1, 2), entry(3, 2, "a")]);
    await fixture.send(1, append(1, 2, 2, [entry(3, 2, "a")]));
    await fixture.entries(1, [entry(3, 2, "b")]);
  };
  expect(await play(leaderAppendOnly, script(3))).toMatch(/^R9/);
  expect(await play(leaderAppendOnly, script(1))).toBeUndefined();
});

test("R9: a start on a damaged disk may drop an entry that it had not vouched for, and no other", async () => {
  const script =
    ({ lastIndex = 1, damaged = true, starts = true }) =>
    async (fixture: Fixture) => {
      fixture.mark(1, { lastIndex });
      await fixture.hardState(1, { term: 2 });
      await fixture.entries(1, [noOp(1, 2), entry(2, 2, "a")]);
      await fixture.send(1, append(1, 2, 2, [entry(2, 2, "a")]));
      fixture.crash(1);
      if (damaged) fixture.cluster.damage(fixture.cluster.broker(1));
      if (starts) fixture.neverUp(1);
      await fixture.boot(1);
      await fixture.dropEntry(1, 2);
    };
  expect(await play(leaderAppendOnly, script({}))).toBeUndefined();
  for (const other of [{ lastIndex: 2 }, { damaged: false }, { starts: false }]) {
    expect(await play(leaderAppendOnly, script(other))).toMatch(/^R9/);
  }
});

test("R10: a commit without a durable majority, or of an earlier term", async () => {
  const script = (second: RaftEntry, sync: boolean) => async (fixture: Fixture) => {
    for (const { id } of VOTERS) fixture.mark(id, {});
    await fixture.entries(1, [noOp(1, 1), second]);
    await fixture.entries(2, [noOp(1, 1), second], sync);
    await fixture.status(1, { role: "leader", term: 2, commitIndex: 0, lastIndex: 2 });
    await fixture.status(1, { commitIndex: 2 });
  };
  expect(await play(commitRule, script(entry(2, 2), false))).toMatch(/^R10/);
  expect(await play(commitRule, script(entry(2, 1), true))).toMatch(/^R10/);
  expect(await play(commitRule, script(entry(2, 2), true))).toBeUndefined();
});

test("R11: what was committed leaves the disks of the majority", async () => {
  const script = (losers: readonly number[]) => async (fixture: Fixture) => {
    for (const { id } of VOTERS) {
      fixture.mark(id, {});
      await fixture.entries(id, [noOp(1, 1), entry(2, 1)]);
    }
    await fixture.status(1, { role: "leader", term: 1, lastIndex: 2 });
    await fixture.status(1, { commitIndex: 2, appliedIndex: 2 });
    for (const id of losers) await fixture.dropEntry(id, 2);
  };
  expect(await play(commitRule, script([2, 3]))).toMatch(/^R11/);
  expect(await play(commitRule, script([3]))).toBeUndefined();
});

test("R11: a leader that still starts commits by the voter set that it wrote", async () => {
  const pair = VOTERS.slice(0, 2);
  const script = (holders: readonly number[], isSeen: boolean) => async (fixture: Fixture) => {
    for (const { id } of VOTERS) {
      fixture.mark(id, {});
      await fixture.entries(id, [noOp(1, 1)]);
    }
    await fixture.status(1, { role: "leader", term: 1, voters: pair });
    await fixture.status(1, { role: "follower", term: 2 });
    for (const id of holders) await fixture.entries(id, [config(2, 2, VOTERS), entry(3, 2)]);
    if (isSeen) await fixture.status(2, { role: "leader", term: 2, voters: pair });
    await fixture.status(1, { commitIndex: 3, appliedIndex: 3 });
  };
  expect(await play(commitRule, script([1, 3], false))).toBeUndefined();
  expect(await play(commitRule, script([1], false))).toMatch(/^R11/);
  expect(await play(commitRule, script([1, 3], true))).toMatch(/^R11/);
});

test("R12: a commit index that falls, and applying ahead of it", async () => {
  const script = (commitIndex: number, appliedIndex: number) => async (fixture: Fixture) => {
    await applied(fixture, 1, [noOp(1, 1), entry(2, 1), entry(3, 1)]);
    await fixture.status(1, { commitIndex, appliedIndex });
  };
  expect(await play(commitMonotone, script(2, 2))).toMatch(/^R12/);
  expect(await play(commitMonotone, script(3, 4))).toMatch(/^R12/);
  expect(await play(commitMonotone, script(4, 3))).toBeUndefined();
});

test("R12: a start applies the snapshot that it found, and one that comes meanwhile in its time", async () => {
  const script = (isFound: boolean) => async (fixture: Fixture) => {
    await fixture.at(1);
    if (isFound) await fixture.base(1, 5, 1);
    fixture.crash(1);
    await fixture.boot(1);
    // One event takes it to the disk and is the first in which the process is seen.
    await fixture.base(1, 5, 1);
  };
  expect(await play(commitMonotone, script(false))).toBeUndefined();
  expect(await play(commitMonotone, script(true))).toMatch(
    /^R12.*applied 0, its log begins behind 5/,
  );
});

test("R13: a new voter set before its time, or by two steps", async () => {
  const script =
    (commitIndex: number, voters: readonly number[], opened = 2) =>
    async (fixture: Fixture) => {
      await fixture.entries(1, [config(1, 1, VOTERS), noOp(2, 2)]);
      await fixture.status(1, { role: "leader", term: 2, commitIndex, lastIndex: 2 });
      await fixture.send(1, append(1, 2, 2, [noOp(opened, 2)]));
      await fixture.send(1, append(1, 2, 2, [config(3, 2, voters.map(raftNode))]));
    };
  expect(await play(voterChanges, script(0, [1, 2]))).toMatch(/^R13/);
  expect(await play(voterChanges, script(1, [1, 2]))).toMatch(/^R13/);
  expect(await play(voterChanges, script(2, [1]))).toMatch(/^R13/);
  expect(await play(voterChanges, script(2, [1, 2]))).toBeUndefined();
});

test("R14: a node outside its voter set that asks for votes, or leads", async () => {
  const asks = (voters: readonly number[]) => async (fixture: Fixture) => {
    await fixture.entries(3, [config(1, 1, voters.map(raftNode))]);
    await fixture.send(3, ask(3, 1, 2));
  };
  expect(await play(removedVoter, asks([1, 2]))).toMatch(/^R14/);
  expect(await play(removedVoter, asks([1, 2, 3]))).toBeUndefined();
  const asksAfterRemoval = (commitIndex: number) => async (fixture: Fixture) => {
    await fixture.entries(3, [config(1, 1, VOTERS), config(2, 1, [1, 2].map(raftNode))]);
    await fixture.status(3, { role: "follower", term: 1, commitIndex });
    await fixture.send(3, ask(3, 1, 2));
  };
  expect(await play(removedVoter, asksAfterRemoval(2))).toMatch(/^R14/);
  expect(await play(removedVoter, asksAfterRemoval(1))).toBeUndefined();
  const leads = (commitIndex: number) => async (fixture: Fixture) => {
    const voters = [1, 2].map(raftNode);
    await fixture.entries(3, [config(1, 1, VOTERS), config(2, 1, voters)]);
    await fixture.status(3, { role: "leader", term: 1, voters, commitIndex });
  };
  expect(await play(removedVoter, leads(2))).toMatch(/^R14/);
  expect(await play(removedVoter, leads(1))).toBeUndefined();
});

test("R15: a leader that hears nobody", async () => {
  const script = (heard: boolean) => async (fixture: Fixture) => {
    await fixture.status(1, { role: "leader", term: 2 });
    for (let beat = 0; beat < 12; beat++) {
      await fixture.at(1, () => {}, 190);
      await fixture.send(1, append(1, 2, 2));
      if (heard) await fixture.deliver(1, appended(2, 1, 2, 0));
    }
  };
  expect(await play(checkQuorum, script(false))).toMatch(/^R15/);
  expect(await play(checkQuorum, script(true))).toBeUndefined();
  // It is asked for the log, by a voter that does not hear it.
  const asked = async (fixture: Fixture) => {
    await fixture.status(1, { role: "leader", term: 2 });
    for (let beat = 0; beat < 12; beat++) {
      await fixture.at(1, () => {}, 190);
      await fixture.send(1, append(1, 2, 2));
      const question = { ...envelope(2, 1, 2), lastIndex: 0, lastTerm: 0 };
      await fixture.deliver(1, { type: "observe-request", ...question });
    }
  };
  expect(await play(checkQuorum, asked)).toMatch(/^R15/);
  // The process stood still for as long: its own clock did too.
  const stalled = async (fixture: Fixture) => {
    await fixture.status(1, { role: "leader", term: 2 });
    for (let beat = 0; beat < 12; beat++) {
      await fixture.at(1, () => {}, 600);
      await fixture.send(1, append(1, 2, 2));
    }
  };
  expect(await play(checkQuorum, stalled)).toBeUndefined();
});

test("R16: a pre-vote that changes something, or is granted beside a live leader", async () => {
  const moved = (term: number) => async (fixture: Fixture) => {
    await fixture.status(1, { term: 2 });
    await fixture.deliver(1, ask(2, 1, 3, true), () => fixture.setStatus(1, { term }));
  };
  expect(await play(preVoteHarmless, moved(3))).toMatch(/^R16/);
  expect(await play(preVoteHarmless, moved(2))).toBeUndefined();
  const granted = (afterMs: number) => async (fixture: Fixture) => {
    await fixture.status(1, { leaderId: 3 });
    await fixture.deliver(1, append(3, 1, 2));
    await fixture.at(1, () => {}, afterMs);
    await fixture.deliver(1, ask(2, 1, 3, true));
    await fixture.send(1, vote(1, 2, 2, true));
  };
  expect(await play(preVoteHarmless, granted(50))).toMatch(/^R16/);
  expect(await play(preVoteHarmless, granted(1_500))).toBeUndefined();
  const byLeader = async (fixture: Fixture) => {
    await fixture.status(1, { role: "leader", term: 2 });
    await fixture.deliver(1, ask(2, 1, 3, true));
    await fixture.send(1, vote(1, 2, 2, true));
  };
  expect(await play(preVoteHarmless, byLeader)).toMatch(/^R16/);
});

test("R17: two snapshots of one index", async () => {
  const sent = (other: string) => async (fixture: Fixture) => {
    await fixture.send(1, piece(1, 2, 5, "abc"));
    await fixture.send(3, piece(3, 2, 5, other));
  };
  expect(await play(snapshots, sent("abd"))).toMatch(/^R17/);
  expect(await play(snapshots, sent("abcd"))).toMatch(/^R17/);
  expect(await play(snapshots, sent("abc"))).toBeUndefined();
  const stored = (other: string) => async (fixture: Fixture) => {
    for (const [id, content] of [
      [1, "abc"],
      [2, other],
    ] as const) {
      fixture.snapshot(id, 2, 1, content);
      await fixture.base(id, 2, 1);
      await fixture.status(id, { commitIndex: 2 });
    }
  };
  expect(await play(snapshots, stored("abd"))).toMatch(/^R17/);
  expect(await play(snapshots, stored("abc"))).toBeUndefined();
});

test("R18: a log that begins earlier again, or keeps what its snapshot stands for", async () => {
  const script = (second: number) => async (fixture: Fixture) => {
    fixture.snapshot(1, 9, 1, "abc");
    await fixture.base(1, 5, 1);
    await fixture.base(1, second, 1);
  };
  expect(await play(snapshots, script(4))).toMatch(/^R18/);
  expect(await play(snapshots, script(6))).toBeUndefined();
  const left = (base: number) => async (fixture: Fixture) => {
    fixture.snapshot(1, 9, 1, "abc");
    await fixture.entries(1, [entry(5, 1)]);
    await fixture.base(1, base, 1);
  };
  expect(await play(snapshots, left(5))).toMatch(/^R18/);
  expect(await play(snapshots, left(4))).toBeUndefined();
  const behind = (commitIndex: number) => async (fixture: Fixture) => {
    fixture.snapshot(1, 9, 1, "abc");
    await fixture.base(1, 5, 1);
    await fixture.status(1, { commitIndex });
  };
  expect(await play(snapshots, behind(4))).toMatch(/^R18/);
  expect(await play(snapshots, behind(5))).toBeUndefined();
});

test("R19: entries removed that no snapshot holds", async () => {
  const script = (snapshot: number) => async (fixture: Fixture) => {
    fixture.snapshot(1, snapshot, 1, "abc");
    await fixture.base(1, 5, 1);
  };
  expect(await play(snapshots, script(4))).toMatch(/^R19/);
  expect(await play(snapshots, script(5))).toBeUndefined();
});

test("R22: a voter that lost its tail and goes on as if it had not", async () => {
  const script = (lastIndex: number, directoryId: string) => async (fixture: Fixture) => {
    await fixture.hardState(1, { term: 2 });
    await fixture.entries(1, [noOp(1, 1), entry(2, 2)]);
    fixture.mark(1, { term: 2, lastIndex });
    fixture.crash(1);
    await fixture.boot(1);
    await fixture.send(1, { ...appended(1, 2, 2, 2), from: { id: 1, directoryId } });
  };
  expect(await play(storageHonesty, script(3, "d1"))).toMatch(/^R22/);
  expect(await play(storageHonesty, script(3, "another"))).toBeUndefined();
  expect(await play(storageHonesty, script(2, "d1"))).toBeUndefined();
  const forgotten = (votedFor: number) => async (fixture: Fixture) => {
    await fixture.hardState(1, { term: 2, votedFor: raftNode(votedFor) });
    fixture.mark(1, { term: 2, votedFor: raftNode(2) });
    fixture.crash(1);
    await fixture.boot(1);
    await fixture.send(1, vote(1, 3, 2));
  };
  expect(await play(storageHonesty, forgotten(3))).toMatch(/^R22/);
  expect(await play(storageHonesty, forgotten(2))).toBeUndefined();
});
