/** Explains whether a share group's workers keep up, and if not, why. */

import { formatDuration } from "../../../core/base/quantities.ts";
import { count } from "../../../core/base/text.ts";
import type { GroupFacts, GroupPartition } from "./group-facts.ts";
import { shownGroup } from "./group-facts.ts";
import { type Finding, list, more, NAMED_COUNT, nameOf } from "./group-wording.ts";

export function explainQueue(facts: GroupFacts): Finding[] {
  const { group, partitions } = facts;
  const id = shownGroup(group.groupId);
  const behind = partitions.filter(({ lag }) => lag !== null && lag > 0);
  const records = behind.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
  const backlog = `${count(records, "record")} in ${count(behind.length, "partition")} ${records === 1 ? "is" : "are"} not finished`;
  if (group.members.length === 0) {
    const sentence = `Share group ${id} has no members: no worker is running${records === 0 ? "" : `, and ${backlog}`}.`;
    return [{ kind: "no-members", sentence }];
  }
  if (facts.isPaused) {
    const sentence = `Share group ${id} is paused${records === 0 ? "" : `, and ${backlog}`}.`;
    return [{ kind: "paused", sentence }];
  }
  const locked = lockedRecords(facts, behind);
  if (locked.length > 0) return locked;
  if (records > 0) {
    const sentence = `Share group ${id} has ${count(group.members.length, "worker")}, and ${backlog}.`;
    return [{ kind: "waiting", sentence }];
  }
  if (facts.hasHiddenTopics) return [];
  if (partitions.length === 0) {
    return [{ kind: "no-partitions", sentence: `Share group ${id} has no known partitions.` }];
  }
  const unread = partitions.filter(({ currentOffset }) => currentOffset === null);
  if (unread.length > 0) {
    const sentence = `No worker has fetched from ${list(unread.map(nameOf))} yet. The first one starts at the position set by the group's share.auto.offset.reset.`;
    return [{ kind: "waiting", sentence }];
  }
  // A partition whose leader did not respond may still have lag.
  if (partitions.some(({ lag }) => lag === null)) return [];
  const sentence = `No lag: share group ${id} has finished every record in its ${count(partitions.length, "partition")}.`;
  return [{ kind: "done", sentence }];
}

/**
 * The start offset stays at the oldest unfinished record. If many records after it are finished, that
 * record is slow or failing.
 */
function lockedRecords({ locks }: GroupFacts, behind: readonly GroupPartition[]): Finding[] {
  if (locks === undefined) return [];
  const held = behind.filter((one) => finishedAhead(one) >= locks.windowCount / 2);
  const findings = held.slice(0, NAMED_COUNT).map(
    (one): Finding => ({
      kind: "held-by-locks",
      sentence: `The record at offset ${one.currentOffset} of ${nameOf(one)} is not finished, although ${finishedAhead(one)} after it are. It is locked by a slow worker or waits for a retry, and holds up no other record. A lock that is not renewed expires after ${formatDuration(locks.durationMs)}.`,
    }),
  );
  return [...findings, ...more("held-by-locks", held.length, "partition")];
}

function finishedAhead({ currentOffset, lag, logEndOffset }: GroupPartition): number {
  if (currentOffset === null || lag === null || logEndOffset === null) return 0;
  return logEndOffset - currentOffset - lag;
}
