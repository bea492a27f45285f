/**
 * Where a group starts in a partition in which it has no offset. A partition that was created after
 * the group began has only records that are new to the group, so it is read from its start.
 */
import type { PartitionIndex } from "../../model/ids.ts";

/** `leftMs` is when a rebalance ended the group's subscription to the topic, or 0 if none has. */
export type RememberedTopic = readonly [topic: string, leftMs: number];

export interface GroupBeginning {
  /** When the first member joined or the first offset was committed, in ms since 1970. */
  readonly beganMs: number;
  /** The creation time of the cluster's newest partition at that moment. */
  readonly lastCreatedMs: number;
  readonly topics?: readonly RememberedTopic[];
}

/** A group without a stored beginning is older than every partition that has a creation time. */
export const UNKNOWN_BEGINNING: GroupBeginning = { beganMs: 0, lastCreatedMs: 0 };

/** Both times come from the controller, so the clocks of other machines do not matter. */
export function isNewerThanGroup(createdMs: number, { lastCreatedMs }: GroupBeginning): boolean {
  return createdMs > lastCreatedMs;
}

/** Whether the partition was added to an existing topic after the group began. */
export function isAddedPartition(
  partitions: readonly { readonly createdMs?: number }[],
  partition: PartitionIndex,
  beginning: GroupBeginning,
): boolean {
  const createdMs = partitions[partition]?.createdMs ?? 0;
  return createdMs > (partitions[0]?.createdMs ?? 0) && isNewerThanGroup(createdMs, beginning);
}
