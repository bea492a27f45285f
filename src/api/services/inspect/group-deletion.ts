/** Says what is lost with a group. */
import { utf8 } from "../../../core/base/bytes.ts";
import { murmur2 } from "../../../core/base/murmur2.ts";
import { count } from "../../../core/base/text.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { GroupFacts } from "./group-facts.ts";
import { totalLag } from "./group-progress.ts";
import { list } from "./group-wording.ts";

/** A checksum of what a deletion loses. New records do not change it, so that a busy topic is no obstacle. */
export function groupRevision({
  group,
  hasHiddenTopics,
  isPaused,
  partitions,
}: GroupFacts): string {
  const offsets = partitions
    .filter(({ currentOffset }) => currentOffset !== null)
    .map(({ currentOffset, partition, topic }) => `${topic}:${partition}=${currentOffset}`);
  const state = [group.groupId, group.type, !!hasHiddenTopics, !!isPaused, offsets.sort()];
  return (murmur2(utf8(JSON.stringify(state))) >>> 0).toString(16);
}

export function requireRevision(facts: GroupFacts, shown: string): void {
  if (groupRevision(facts) === shown) return;
  const message = `the group has changed since it was shown, so it was not deleted. ${deletionLoss(facts)}`;
  throw new OttlaError("PREVIEW_OUTDATED", message, { field: "revision" });
}

/** Sentences that hold both before and after the deletion. */
export function deletionLoss(facts: GroupFacts): string {
  const { group, hasHiddenTopics, isPaused, partitions } = facts;
  const isQueue = group.type === "share";
  const held = partitions.filter(({ currentOffset }) => currentOffset !== null);
  const topics = list([...new Set(held.map(({ topic }) => topic))]);
  const lost = [
    ...(held.length > 0
      ? [`${count(held.length, isQueue ? "start offset" : "committed offset")} in ${topics}`]
      : []),
    ...(hasHiddenTopics ? ["its offsets in topics that you may not describe"] : []),
  ];
  const { knownLag, lag } = totalLag(facts);
  const noun = isQueue ? "unfinished job" : "unread record";
  const unread =
    knownLag > 0
      ? `${lag === null ? "at least " : ""}${count(knownLag, noun)}`
      : `an unknown number of ${noun}s`;
  const hasUnread = lag !== 0 && (partitions.length > 0 || hasHiddenTopics);
  const sentences = [
    lost.length === 0
      ? "The group has no offsets to lose."
      : `The group loses ${lost.join(", and ")}.`,
    hasUnread && `Retention no longer waits for ${unread}.`,
    lost.length > 0 &&
      `A ${isQueue ? "worker" : "consumer"} with this group id starts anew, and may repeat or skip records.`,
    isPaused && "The queue's pause ends.",
  ];
  return sentences.filter(Boolean).join(" ");
}
