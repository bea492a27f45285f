/**
 * Moves one member towards its target (KIP-848). The member first gives up what it must not keep, then
 * gets the target's epoch, and then receives partitions as their owners release them.
 */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import type { Assignment } from "./assignor.ts";
import {
  areEqual,
  contains,
  filter,
  type Held,
  NO_PARTITIONS,
  overlap,
  put,
} from "./partitions.ts";

export interface CurrentAssignment {
  readonly epoch: number;
  /** The member's epoch before this one. It is still valid if the answer with `epoch` was lost. */
  readonly previousEpoch: number;
  /** `unrevoked`: it must give up `revoking`. `unreleased`: it waits for other members' partitions. */
  readonly state: "stable" | "unrevoked" | "unreleased";
  readonly assigned: Held;
  readonly revoking: Held;
}

export const UNASSIGNED: CurrentAssignment = {
  epoch: 0,
  previousEpoch: 0,
  state: "stable",
  assigned: NO_PARTITIONS,
  revoking: NO_PARTITIONS,
};

export interface Reconciliation {
  readonly target: Assignment;
  readonly targetEpoch: number;
  /** The epoch in the member's request. */
  readonly reportedEpoch: number;
  /** The partitions that the member reports. Undefined if the request does not say. */
  readonly owned: Assignment | undefined;
  readonly isOwnedByOther: (topicId: TopicId, partition: PartitionIndex) => boolean;
}

/** Returns `current` itself if nothing changes. */
export function reconcile(current: CurrentAssignment, step: Reconciliation): CurrentAssignment {
  const { isOwnedByOther, owned, reportedEpoch, target, targetEpoch } = step;
  const mayOwn = (held: Held): boolean => owned === undefined || overlap(held, owned);
  if (current.state === "stable" && current.epoch === targetEpoch) return current;
  if (current.state === "unrevoked" && mayOwn(current.revoking)) return current;
  const assigned = filter(current.assigned, (id, index) => contains(target, id, index));
  const revoking = filter(current.assigned, (id, index) => !contains(target, id, index));
  if (revoking.size > 0 && mayOwn(revoking)) {
    return { ...current, state: "unrevoked", assigned, revoking };
  }
  let state: CurrentAssignment["state"] = "stable";
  for (const [topicId, partitions] of target) {
    for (const partition of partitions) {
      if (contains(assigned, topicId, partition)) continue;
      if (isOwnedByOther(topicId, partition)) state = "unreleased";
      else put(assigned, topicId, partition, targetEpoch);
    }
  }
  const isSameEpoch = current.epoch === targetEpoch;
  if (isSameEpoch && state === current.state && areEqual(assigned, current.assigned))
    return current;
  const previousEpoch = isSameEpoch ? current.previousEpoch : reportedEpoch;
  return { epoch: targetEpoch, previousEpoch, state, assigned, revoking: NO_PARTITIONS };
}
