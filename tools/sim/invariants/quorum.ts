/** The invariants of the metadata quorum, whatever state machine stands above it. */
import type { Invariant, RunContext } from "../observers/run-context.ts";
import { electionSafety } from "./raft/r1-election-safety.ts";
import { voteOnce } from "./raft/r2-vote-once.ts";
import { voteDurability } from "./raft/r3-vote-durability.ts";
import { ackDurability } from "./raft/r4-ack-durability.ts";
import { termMonotone } from "./raft/r5-term-monotone.ts";
import { raftLogMatching } from "./raft/r6-log-matching.ts";
import { stateMachineSafety } from "./raft/r7-state-machine-safety.ts";
import { leaderCompleteness } from "./raft/r8-leader-completeness.ts";
import { leaderAppendOnly } from "./raft/r9-leader-append-only.ts";
import { commitRule } from "./raft/r10-commit-rule.ts";
import { commitMonotone } from "./raft/r12-commit-monotone.ts";
import { voterChanges } from "./raft/r13-voter-changes.ts";
import { removedVoter } from "./raft/r14-removed-voter.ts";
import { checkQuorum } from "./raft/r15-check-quorum.ts";
import { preVoteHarmless } from "./raft/r16-pre-vote.ts";
import { type SnapshotsOptions, snapshots } from "./raft/r17-snapshots.ts";
import { storageHonesty } from "./raft/r22-storage-honesty.ts";

export function quorumInvariants(
  context: RunContext,
  options: SnapshotsOptions = {},
): readonly Invariant[] {
  return [
    electionSafety(context),
    voteOnce(context),
    voteDurability(context),
    ackDurability(context),
    termMonotone(context),
    raftLogMatching(context),
    stateMachineSafety(context),
    leaderCompleteness(context),
    leaderAppendOnly(context),
    commitRule(context),
    commitMonotone(context),
    voterChanges(context),
    removedVoter(context),
    checkQuorum(context),
    preVoteHarmless(context),
    snapshots(context, options),
    storageHonesty(context),
  ];
}
