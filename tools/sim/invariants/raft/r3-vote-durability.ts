/**
 * R3, vote durability: before a node sends a granted vote or a higher term, both are in its stored
 * hard state and would survive a power loss. The same applies to a leader's vote for itself.
 * R5, second half: no message carries a term above the sender's durable term.
 * Source: Ongaro 2014, section 3.8 (what is persisted before answering).
 */
import { sameNode } from "../../../../src/core/raft/messages.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const STATEMENT = "R3 votes and terms are durable before they are told";

export function voteDurability(context: RunContext): Invariant {
  return {
    onRaftSent({ node, message }) {
      const log = context.quorum.log(node);
      const { hardState } = log;
      const { type, term, from, to } = message;
      if (term > log.term || (term > 0 && !log.hardStateIsDurable())) {
        context.fail(STATEMENT, `${node} sends ${type} of term ${term}, durable is ${log.term}`);
        return;
      }
      const voted =
        type === "append-request"
          ? from
          : type === "vote-response" && message.granted && !message.preVote
            ? to
            : undefined;
      // A later term has replaced the vote; that there was no other in the earlier one is R2's.
      if (voted === undefined || hardState?.term !== term) return;
      const { votedFor } = hardState;
      if (votedFor !== undefined && sameNode(votedFor, voted)) return;
      context.fail(
        STATEMENT,
        `${node} sends ${type} of term ${term} to ${to.id}, its stored vote is for ${votedFor?.id ?? "nobody"}`,
      );
    },
  };
}
