/** When a replica with a damaged segment may give up its log and copy it from the others. */
import type { PartitionState } from "../../../core/metadata/records.ts";
import { type BrokerId, NONE } from "../../../core/model/ids.ts";

/**
 * Returns why the repair must wait, or undefined. A damaged replica still serves all its other
 * records, so it stays unless the partition can do without it, for reads and for writes.
 */
export function repairObstacle(
  { isr, leader, replicas }: Pick<PartitionState, "isr" | "leader" | "replicas">,
  self: BrokerId,
  minInsyncReplicas: number,
): string | undefined {
  if (replicas.length === 1) return "the partition has no other replica";
  if (leader === NONE) return "the partition has no leader";
  const othersCount = isr.filter((id) => id !== self).length;
  const neededCount = Math.max(1, minInsyncReplicas);
  if (othersCount >= neededCount) return undefined;
  return `${othersCount} other replicas are in sync, and min.insync.replicas is ${neededCount}`;
}
