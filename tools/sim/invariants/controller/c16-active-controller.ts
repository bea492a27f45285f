/**
 * C16: only the active controller writes metadata. Each term starts with Raft's own entry, and that
 * entry is committed before any record follows. R7 checks that a resigned controller's uncommitted
 * records are never seen. Sources: KIP-631; Ongaro 2014, section 6.4 (a leader commits an entry of
 * its term first).
 */
import type { LogIndex, Term } from "../../../../src/core/model/ids.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const STATEMENT = "C16 only an active controller writes";

export function activeController(context: RunContext): Invariant {
  /** By term, where it begins in its leader's log. */
  const opened = new Map<Term, LogIndex>();
  const written = new Map<Term, LogIndex>();
  return {
    onRaftSent({ node, message }) {
      if (message.type !== "append-request") return;
      for (const { index, term, kind } of message.entries) {
        if (term !== message.term || index <= (written.get(term) ?? 0)) continue;
        written.set(term, index);
        if (!opened.has(term)) {
          if (kind === "data" && context.quorum.log(node).termAt(index - 1) !== term) {
            context.fail(STATEMENT, `term ${term} of ${node} begins with a record at ${index}`);
          }
          opened.set(term, index);
        }
        if (kind !== "data") continue;
        const status = context.quorumOf(node);
        const begin = opened.get(term) ?? index;
        if (status === undefined || status.commitIndex >= begin) continue;
        context.fail(
          STATEMENT,
          `${node} wrote record ${index} in term ${term}, which begins at ${begin}, with ${status.commitIndex} committed`,
        );
      }
    },
  };
}
