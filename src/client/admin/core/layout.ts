import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import type { LayoutPartition, ReplicaLayout } from "../../../core/placement/draft.ts";

export interface LedPartition extends LayoutPartition {
  /** Default: the first replica, which is the preferred leader. */
  readonly leader?: BrokerId;
  /** Default: all replicas. */
  readonly isr?: readonly BrokerId[];
}

/** A cluster as the planner sees it. */
export interface Layout extends ReplicaLayout {
  readonly partitions: readonly LedPartition[];
  /** The brokers with replicas of topics that the caller may not describe. Default: none. */
  readonly hidingIds?: readonly BrokerId[];
}

export function leaderOf({ leader, replicas }: LedPartition): BrokerId {
  return leader ?? replicas[0] ?? NONE;
}

export function hasPreferredLeader(partition: LedPartition): boolean {
  return leaderOf(partition) === partition.replicas[0];
}

/** Whether an election alone would return the partition to its preferred leader. */
export function awaitsElection(partition: LedPartition): boolean {
  const { hasLeader, replicas, isr = replicas } = partition;
  return hasLeader && !hasPreferredLeader(partition) && isr.includes(replicas[0] ?? NONE);
}
