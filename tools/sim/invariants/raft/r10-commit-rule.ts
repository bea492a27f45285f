/**
 * R10, commit rule: a leader moves its commit index only to an entry of its own term that a majority
 * of its voters holds durably.
 * R11: a committed entry stays on the disks of a majority, counting dead machines.
 * Source: Ongaro 2014, sections 3.6.2 and 4.1.
 *
 * A voter is a broker with a directory. A voter whose disk was removed counts as holding the entry,
 * because its acknowledgement may have been in flight.
 *
 * A broker may lead while it is still starting, when its voter set cannot be observed. R11 accepts a
 * majority of any set that such a leader wrote, until a leader of that term or a later one is seen.
 */
import type { LogIndex, Term } from "../../../../src/core/model/ids.ts";
import { majorityCount } from "../../../../src/core/model/majority.ts";
import { decodeVoters } from "../../../../src/core/raft/membership.ts";
import type { RaftNode } from "../../../../src/core/raft/messages.ts";
import type { ObservedRaftLog, StoredEntry } from "../../observers/logs/observed-quorum.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";
import { raftName } from "./raft-names.ts";

export function commitRule(context: RunContext): Invariant {
  let voters: readonly RaftNode[] = [];
  let votersTerm: Term = 0;
  let unseen: { readonly term: Term; readonly voters: readonly RaftNode[] }[] = [];
  let suspects: { readonly log: ObservedRaftLog; readonly entry: StoredEntry }[] = [];

  function holds({ id, directoryId }: RaftNode, index: LogIndex, term: Term): boolean {
    const node = context.nodeOf(id);
    // Its disk may have lost what it once held.
    if (context.wasWiped(node)) return true;
    const log = context.quorum.log(node);
    return log.mark()?.directoryId === directoryId && log.holdsDurably(index, term);
  }

  function isOnMajority(set: readonly RaftNode[], index: LogIndex, term: Term): boolean {
    let missingCount = majorityCount(set.length);
    return set.some((voter) => holds(voter, index, term) && --missingCount === 0);
  }

  function check(statement: string, set: readonly RaftNode[], index: LogIndex, term: Term): void {
    if (isOnMajority(set, index, term)) return;
    const found = set.filter((voter) => holds(voter, index, term));
    context.fail(
      statement,
      `entry ${index} of term ${term} is committed, of the voters ${set.map(raftName).join(", ")} it lies on the disks of ${found.map(raftName).join(", ") || "nobody"}`,
    );
  }

  function checkKept(index: LogIndex, term: Term): void {
    if (unseen.some((set) => isOnMajority(set.voters, index, term))) return;
    check("R11 committed is durable on a majority", voters, index, term);
  }

  return {
    onRaftWritten(_log, { kind, term, payload }) {
      if (kind !== "config" || term <= votersTerm) return;
      unseen.push({ term, voters: decodeVoters(payload) });
    },
    onQuorum({ before, after }) {
      if (after.role !== "leader") return;
      if (after.term >= votersTerm) {
        voters = after.voters;
        votersTerm = after.term;
        unseen = unseen.filter(({ term }) => term > votersTerm);
      }
      const { commitIndex, term } = after;
      const rose =
        before?.role === "leader" && before.term === term && commitIndex > before.commitIndex;
      if (rose) check("R10 commit rule", after.voters, commitIndex, term);
    },
    onCommitted({ index, term }) {
      if (voters.length > 0) checkKept(index, term);
    },
    onRaftRemoved(log, entry, how) {
      if (how === "compacted" || entry.index > context.quorum.committedIndex) return;
      suspects.push({ log, entry });
    },
    afterEvent() {
      if (suspects.length === 0) return;
      for (const { log, entry } of suspects) {
        const committed = context.quorum.committedAt(entry.index);
        if (committed?.term !== entry.term || committed.hash !== entry.hash) continue;
        if (log.holdsDurably(entry.index, entry.term) || voters.length === 0) continue;
        checkKept(entry.index, entry.term);
      }
      suspects = [];
    },
    onRest() {
      for (const { index, term } of context.quorum.committed) checkKept(index, term);
    },
  };
}
