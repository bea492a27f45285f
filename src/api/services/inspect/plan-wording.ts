/** What the console and the command say about a reassignment plan. */
import type { PartitionMove, ReassignmentPlan } from "../../../client/index.ts";
import { count } from "../../../core/base/text.ts";

export function isElection({ from, to }: Pick<PartitionMove, "from" | "to">): boolean {
  return from.join() === to.join();
}

/** Such as "2 moves and 30 leader changes". */
export function countMoves(moves: readonly PartitionMove[]): string {
  const electionsCount = moves.filter(isElection).length;
  const moved = count(moves.length - electionsCount, "move");
  if (electionsCount === 0) return moved;
  const elected = count(electionsCount, "leader change");
  return electionsCount === moves.length ? elected : `${moved} and ${elected}`;
}

/** Each warning of a rebalance without moves names a part of the cluster that may be uneven. */
export function whyNoMoves({
  kind,
  warnings,
}: Pick<ReassignmentPlan, "kind" | "warnings">): string {
  if (kind !== "rebalance") return "No partition needs to move.";
  return warnings.length === 0 ? "The cluster is balanced." : "The plan has no moves.";
}
