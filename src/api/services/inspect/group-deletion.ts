/** Says what is lost with a group. */
import { count } from "../../../core/base/text.ts";
import type { GroupFacts } from "./group-facts.ts";
import { totalLag } from "./group-progress.ts";
import { list } from "./group-wording.ts";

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
