/**
 * G14, on the coordinator's log, after every batch, because a failover can keep any prefix: a group is
 * classic or a consumer group but not both, each partition has one owner, member epoch ≤ target epoch ≤
 * group epoch, and the group's epoch never falls, not even in a conversion.
 * G15: at rest, every member is at the group's epoch and every partition is assigned.
 * Source: KIP-848.
 */
import { applyBatch, type LoggedGroup, ownedBy } from "../../observers/logs/membership-log.ts";
import { coordinatorLogs } from "../../observers/logs/offsets-log.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

const STATEMENT = "G14 every prefix of the log is a valid consumer group";

export function consumerGroupLog(context: RunContext): Invariant {
  return {
    atEnd() {
      for (const log of coordinatorLogs(context)) {
        const groups = new Map<string, LoggedGroup>();
        const epochs = new Map<string, number>();
        for (const batch of log.batches) {
          for (const groupId of applyBatch(groups, batch)) {
            const group = groups.get(groupId) as LoggedGroup;
            const epoch = group.epoch ?? group.classic?.generation;
            const before = epochs.get(groupId) ?? 0;
            epochs.set(groupId, epoch ?? 0);
            const falls = epoch !== undefined && epoch < before;
            const wrong = falls ? `goes from epoch ${before} to ${epoch}` : defectOf(group);
            if (wrong === undefined) continue;
            context.fail(STATEMENT, `${log.key}:${batch.baseOffset}: group ${groupId} ${wrong}`);
            return;
          }
        }
      }
    },
  };
}

function defectOf(group: LoggedGroup): string | undefined {
  const { assignments, classic, epoch, members, targetEpoch } = group;
  if (epoch === undefined) {
    return members.size + assignments.size > 0 ? "has members but no epoch" : undefined;
  }
  if (classic !== undefined) return "is both a classic and a consumer group";
  if (targetEpoch > epoch) return `has target epoch ${targetEpoch} in epoch ${epoch}`;
  const owners = new Map<string, string>();
  for (const [id, current] of assignments) {
    if (!members.has(id)) return `has an assignment for ${id}, which is no member`;
    if (current.epoch > targetEpoch) {
      return `has ${id} in epoch ${current.epoch}, above the target epoch ${targetEpoch}`;
    }
    for (const key of ownedBy(current)) {
      if (owners.has(key)) return `gives ${key} to ${owners.get(key)} and ${id}`;
      owners.set(key, id);
    }
  }
  return undefined;
}

/** G15. Says what a group that subscribes to the partitions `keys` lacks; undefined if nothing. */
export function whatIsUnassigned(
  context: RunContext,
  groupId: string,
  keys: readonly string[],
): string | undefined {
  const groups = new Map<string, LoggedGroup>();
  for (const { batches } of coordinatorLogs(context)) {
    for (const batch of batches) applyBatch(groups, batch);
  }
  const group = groups.get(groupId);
  if (group?.classic !== undefined) return undefined;
  if (group === undefined) return `${groupId} is in no coordinator's log`;
  for (const [id, { epoch, state }] of group.assignments) {
    if (state === "stable" && epoch === group.epoch) continue;
    return `${id} of ${groupId} is ${state} in epoch ${epoch} of ${group.epoch}`;
  }
  const owned = new Set([...group.assignments.values()].flatMap(ownedBy));
  const missing = keys.find((key) => !owned.has(key));
  return missing === undefined ? undefined : `${groupId} has no owner for ${missing}`;
}
