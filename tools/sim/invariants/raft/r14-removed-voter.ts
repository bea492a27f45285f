/**
 * R14: a node that is not in the newest voter set on its own disk neither requests real votes nor leads,
 * once it knows that its removal is committed. Until then the others may need its log. R10 checks that it
 * counts towards no majority. Source: Ongaro 2014, sections 4.2.2 and 4.2.3.
 */
import type { LogIndex } from "../../../../src/core/model/ids.ts";
import { includesNode } from "../../../../src/core/raft/membership.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";
import { raftName } from "./raft-names.ts";

const STATEMENT = "R14 only voters campaign and lead";

export function removedVoter(context: RunContext): Invariant {
  const commitIndexes = new Map<string, LogIndex>();
  return {
    onRaftSent({ node, message }) {
      if (message.type !== "vote-request" || message.preVote) return;
      const log = context.quorum.log(node);
      const { voters } = log;
      if (voters === undefined || includesNode(voters, message.from)) return;
      if (includesNode(log.votersAt(commitIndexes.get(node) ?? 0) ?? [], message.from)) return;
      context.fail(
        STATEMENT,
        `${raftName(message.from)} asks for votes, its voters are ${voters.map(raftName).join(", ")}`,
      );
    },
    onQuorum({ node, after }) {
      const { role, voters, self, commitIndex, term } = after;
      commitIndexes.set(node, commitIndex);
      if (role !== "leader" || includesNode(voters, self)) return;
      let newest = 0;
      for (const { index, kind } of context.quorum.log(node).entries.values()) {
        if (kind === "config" && index > newest) newest = index;
      }
      if (newest === 0 || newest > commitIndex) return;
      context.fail(
        STATEMENT,
        `${raftName(self)} leads term ${term}, the set at ${newest} without it is committed`,
      );
    },
  };
}
