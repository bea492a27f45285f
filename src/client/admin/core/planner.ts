/** Makes reassignment plans. Every plan, computed or hand-written, passes the same checks. */

import { count } from "../../../core/base/text.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { leavingBrokers } from "../../../core/model/leaving.ts";
import { REASSIGNMENT_LIMITS } from "../../../core/model/reassignment-limits.ts";
import { Draft, type DraftPartition } from "../../../core/placement/draft.ts";
import { evacuate, spreadReplicas } from "../../../core/placement/move-replicas.ts";
import type {
  LeavingMachine,
  PartitionAssignment,
  ReassignmentPlan,
} from "../reassignment-types.ts";
import { balanceLeaders } from "./balance-leaders.ts";
import { balanceReplicas } from "./balance-replicas.ts";
import { checkPlan, type PlanRequest } from "./check-plan.ts";
import { awaitsElection, hasPreferredLeader, type Layout } from "./layout.ts";

export function planRebalance(layout: Layout): ReassignmentPlan {
  const request: PlanRequest = { kind: "rebalance", brokerId: null, allowFewerRacks: false };
  const obstacles = layout.brokers
    .filter(({ live }) => !live)
    .map(({ id }) => `Broker ${id} is down. Start it, or decommission it first.`);
  const movingCount = layout.partitions.filter(({ moving }) => moving).length;
  if (movingCount > 0) {
    obstacles.push(`Reassignments are in progress (${movingCount}). Wait for them or cancel them.`);
  }
  if (obstacles.length > 0) return { ...checkPlan(layout, request, []), refusals: obstacles };
  const draft = new Draft(layout);
  evacuate(draft, (id) => draft.broker(id) === undefined);
  spreadReplicas(draft);
  balanceReplicas(draft);
  balanceLeaders(draft, () => true);
  const all = assignmentsOf(draft, (each) => isChanged(each) || awaitsElection(each.source));
  const plan = checkPlan(layout, request, all.slice(0, REASSIGNMENT_LIMITS.movesCount));
  const warnings = [...plan.warnings];
  if (all.length > plan.moves.length) {
    warnings.push(
      `The plan has the first ${plan.moves.length} of ${all.length} moves. Rebalance again when it has finished.`,
    );
  }
  const behindCount = draft.partitions.filter(
    (each) => !isChanged(each) && !hasPreferredLeader(each.source) && !awaitsElection(each.source),
  ).length;
  if (behindCount > 0) {
    warnings.push(
      `The preferred leader of ${count(behindCount, "partition")} is not in sync. Rebalance again when it has caught up.`,
    );
  }
  return { ...plan, warnings };
}

/** Changes only the partitions that have a replica on the broker, or on its machine with `leaving`. */
export function planDecommission(
  layout: Layout,
  brokerId: BrokerId,
  allowFewerRacks: boolean,
  leaving?: LeavingMachine,
): ReassignmentPlan {
  const draft = new Draft(layout);
  const request: PlanRequest = { kind: "decommission", brokerId, leaving, allowFewerRacks };
  const ids = leavingBrokers(request);
  if (ids.some((id) => draft.broker(id) !== undefined)) {
    evacuate(draft, (id) => ids.includes(id));
    balanceLeaders(draft, isChanged);
  }
  return checkPlan(layout, request, assignmentsOf(draft, isChanged));
}

function isChanged({ replicas, source }: DraftPartition): boolean {
  return replicas.some((id, index) => id !== source.replicas[index]);
}

function assignmentsOf(
  draft: Draft,
  moves: (partition: DraftPartition) => boolean,
): readonly PartitionAssignment[] {
  return draft.partitions
    .filter(moves)
    .map(({ replicas, source: { topic, partition } }) => ({ topic, partition, replicas }));
}
