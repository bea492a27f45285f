/**
 * R1, election safety: at most one node acts as the leader of a term, over the whole run and across
 * crashes. Source: Ongaro 2014, figure 3.2.
 *
 * Leaders are recognized by their messages: only a leader sends entries, snapshots or an order to
 * campaign, and each carries its term.
 */
import type { RaftStreamMessage } from "../../../../src/core/raft/messages.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

export function electionSafety(context: RunContext): Invariant {
  const leaderOf = new Map<number, string>();
  return {
    onSent({ channel, message }) {
      if (channel !== "raft") return;
      const sent = message as RaftStreamMessage;
      const fromLeader =
        sent.type === "append-request" ||
        sent.type === "snapshot-request" ||
        sent.type === "timeout-now";
      if (!fromLeader) return;
      const name = `${sent.from.id}/${sent.from.directoryId}`;
      const known = leaderOf.get(sent.term);
      if (known === undefined) {
        leaderOf.set(sent.term, name);
        context.world.note(`broker ${sent.from.id} leads the quorum in term ${sent.term}`);
      } else if (known !== name) {
        context.fail("R1 election safety", `${known} and ${name} both lead term ${sent.term}`);
      }
    },
  };
}
