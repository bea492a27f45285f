/**
 * R12: within one process, the commit index and the applied index never fall, and only committed
 * entries are applied. A starting node has applied at least its snapshot.
 * R7, per entry: the entry that a node applied equals, on its disk, the one that all others applied
 * at that index.
 * Source: Ongaro 2014, figure 3.2 (state machine safety) and chapter 5.
 */
import type { LogIndex } from "../../../../src/core/model/ids.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const STATEMENT = "R12 commit and applied index never fall";

export function commitMonotone(context: RunContext): Invariant {
  /** By machine: behind what its log began as its present life did. */
  const bases = new Map<string, LogIndex>();
  return {
    onProcessStart({ node }) {
      bases.set(node.name, context.quorum.log(node.name).base.index);
    },
    onQuorum({ node, before, after }) {
      const log = context.quorum.log(node);
      const { commitIndex, appliedIndex } = after;
      if (appliedIndex > commitIndex) {
        context.fail(STATEMENT, `${node} applied ${appliedIndex}, committed are ${commitIndex}`);
      }
      if (before === undefined) {
        // A start may take seconds, in which a leader's snapshot comes: on disk first, then applied.
        const baseIndex = Math.min(log.base.index, bases.get(node) ?? log.base.index);
        if (appliedIndex < baseIndex) {
          context.fail(
            STATEMENT,
            `${node} applied ${appliedIndex}, its log begins behind ${baseIndex}`,
          );
        }
      } else if (commitIndex < before.commitIndex || appliedIndex < before.appliedIndex) {
        context.fail(
          STATEMENT,
          `${node} went from ${before.commitIndex}/${before.appliedIndex} to ${commitIndex}/${appliedIndex}`,
        );
      }
      const from = Math.max(before?.appliedIndex ?? 0, log.base.index) + 1;
      for (let index = from; index <= appliedIndex; index++) {
        const committed = context.quorum.committedAt(index);
        const found = log.entries.get(index);
        if (committed === undefined || (found === undefined && index <= log.snapshotIndex))
          continue;
        if (found?.term === committed.term && found.hash === committed.hash) continue;
        context.fail(
          "R7 state machine safety",
          `${node} applied entry ${index} of term ${found?.term ?? "none"}, ${committed.node} one of term ${committed.term}`,
        );
        return;
      }
    },
  };
}
