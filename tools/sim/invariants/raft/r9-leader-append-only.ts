/**
 * R9, leader append-only: during its term, a leader neither overwrites nor deletes its own entries.
 * Source: Ongaro 2014, figure 3.2.
 *
 * One write may raise the term and replace entries, so the term is read after the write. The rule
 * still binds a leader that has resigned, because no other node leads that term. At startup, a node
 * may drop a damaged entry and those after it if they lie beyond its durable mark.
 */
import type { Term } from "../../../../src/core/model/ids.ts";
import type { ObservedRaftLog, StoredEntry } from "../../observers/logs/observed-quorum.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

export function leaderAppendOnly(context: RunContext): Invariant {
  /** By term, the machine of its leader. */
  const leaders = new Map<Term, string>();
  let suspects: { readonly log: ObservedRaftLog; readonly entry: StoredEntry }[] = [];
  return {
    onRaftSent({ node, message }) {
      if (message.type === "append-request") leaders.set(message.term, node);
    },
    onRaftRemoved(log, entry, how) {
      if (how !== "truncated" || leaders.get(entry.term) !== log.node) return;
      const isStranded = log.termAt(entry.index - 1) === undefined;
      // No observer hears of a bit that flips: the entry still looks whole from here.
      const mayHaveRotted = context.wasWiped(log.node) && !context.isRunning(log.node);
      if ((isStranded || mayHaveRotted) && entry.index > (log.mark()?.lastIndex ?? 0)) return;
      suspects.push({ log, entry });
    },
    afterEvent() {
      if (suspects.length === 0) return;
      for (const { log, entry } of suspects) {
        if (log.term !== entry.term || log.base.index >= entry.index) continue;
        const found = log.entries.get(entry.index);
        if (found?.term === entry.term && found.hash === entry.hash) continue;
        context.fail(
          "R9 leader append-only",
          `${log.node} removed its entry ${entry.index} of term ${entry.term} within that term`,
        );
      }
      suspects = [];
    },
  };
}
