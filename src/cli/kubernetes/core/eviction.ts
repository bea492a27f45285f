/** Decides whether the cluster can afford to lose any one broker. */
import type { BrokerId } from "../../../core/model/ids.ts";

export interface PartitionState {
  readonly name: string;
  readonly replicas: readonly BrokerId[];
  readonly isr: readonly BrokerId[];
  readonly minIsr: number;
}

export interface Hazard {
  /** The broker whose absence uses up the margin, if there is one. */
  readonly absent: BrokerId | undefined;
  readonly reason: string;
}

/**
 * A partition with no more replicas than `min.insync.replicas` never has a margin, so it would block
 * evictions forever. It counts only if `strict` is set.
 */
export function hazardOf(
  partitions: Iterable<PartitionState>,
  strict: boolean,
): Hazard | undefined {
  for (const { isr, minIsr, name, replicas } of partitions) {
    if (isr.length > minIsr || (replicas.length <= minIsr && !strict)) continue;
    return {
      absent: replicas.find((id) => !isr.includes(id)),
      reason: `${name} has ${isr.length} in-sync replicas, and min.insync.replicas is ${minIsr}`,
    };
  }
  return undefined;
}
