/**
 * R8, leader completeness: a new leader has every entry that was committed in earlier terms. Source:
 * Ongaro 2014, figure 3.2 and section 3.6.3.
 *
 * The check reads the leader's disk, because its own vote counts only once the vote and its log are
 * durable. A candidate may count its votes after a later term has begun. It need not have the entries
 * of earlier terms that this later term committed.
 */
import type { Term } from "../../../../src/core/model/ids.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

export function leaderCompleteness(context: RunContext): Invariant {
  const begun = new Set<Term>();
  return {
    onRaftSent({ node, message }) {
      if (message.type !== "append-request" || begun.has(message.term)) return;
      begun.add(message.term);
      const { quorum } = context;
      const log = quorum.log(node);
      const covered = Math.max(log.base.index, log.snapshotIndex);
      for (let index = covered + 1; index <= quorum.committedIndex; index++) {
        const committed = quorum.committedAt(index);
        if (committed === undefined || committed.committedInTerm >= message.term) continue;
        const found = log.entries.get(index);
        if (found?.term === committed.term && found.hash === committed.hash) continue;
        context.fail(
          "R8 leader completeness",
          `${node} leads term ${message.term} without the committed entry ${index} of term ${committed.term}, it has ${found === undefined ? "none" : `one of term ${found.term}`}`,
        );
        return;
      }
    },
  };
}
