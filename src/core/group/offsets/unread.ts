/**
 * The records that consumer groups have not read, which the default retention keeps for longer. A service
 * that stops for a month then skips nothing. Many groups are used once and abandoned, so this hold is
 * bounded, and a group that stays away loses it.
 */
import { compareText } from "../../base/text.ts";
import type { Offset, PartitionIndex, TopicId } from "../../model/ids.ts";
import { LIMITS } from "../../model/limits.ts";
import { UNREAD_HOLD_MS } from "../../model/retention-hold.ts";
import type { GroupBeginning, RememberedTopic } from "./beginning.ts";
import type { OffsetOwner } from "./offset-manager.ts";

const DAY_MS = 86_400_000;
/** The default retention plus the hold: a record that was written as the group stopped has then expired. */
const AWAY_MS = 7 * DAY_MS + UNREAD_HOLD_MS;
const REMEMBERED_TOPICS_COUNT = 1_000;

/** By topic and partition, the lowest offset that a group will read. */
export type UnreadStarts = Record<TopicId, Offset[]>;

export interface HeldTopic {
  readonly id: TopicId;
  readonly partitionsCount: number;
}

/** `topicFor` returns undefined if the group may not hold the topic. */
export function unreadStarts(
  groups: Iterable<OffsetOwner>,
  topicFor: (topic: string, groupId: string) => HeldTopic | undefined,
  beginningOf: (groupId: string) => GroupBeginning,
  wallMs: number,
): UnreadStarts {
  const starts: UnreadStarts = {};
  for (const group of groups) {
    for (const name of recentTopics(group, beginningOf(group.id), wallMs)) {
      const topic = topicFor(name, group.id);
      if (topic === undefined) continue;
      const lowest = starts[topic.id];
      starts[topic.id] = Array.from({ length: topic.partitionsCount }, (_, partition) =>
        Math.min(lowest?.[partition] ?? Infinity, positionOf(group, name, partition)),
      );
    }
  }
  return starts;
}

/** A group holds a topic until `AWAY_MS` after it last subscribed to it or committed in it. */
function recentTopics(
  group: OffsetOwner,
  { topics: remembered }: GroupBeginning,
  wallMs: number,
): ReadonlySet<string> {
  const topics = new Set(group.members.size > 0 ? group.subscribedTopics : []);
  const stoppedMs = group.state === "Empty" ? group.stateTimestampMs : wallMs;
  for (const [topic, leftMs] of remembered ?? [])
    if (wallMs - (leftMs || stoppedMs) < AWAY_MS) topics.add(topic);
  for (const [topic, , { value }] of group.offsets.entries()) {
    const usedMs = Math.max(value?.commitTimestampMs ?? 0, remembered ? 0 : stoppedMs);
    if (wallMs - usedMs < AWAY_MS) topics.add(topic);
  }
  return topics;
}

/** The topics after a rebalance. Members can subscribe to any text, so names and their number are limited. */
export function rememberedTopics(
  before: readonly RememberedTopic[],
  subscribed: Iterable<string>,
  wallMs: number,
): RememberedTopic[] {
  const names = new Set([...subscribed].sort(compareText));
  const left = before
    .filter(([topic, leftMs]) => !names.has(topic) && wallMs - (leftMs || wallMs) < AWAY_MS)
    .map(([topic, leftMs]): RememberedTopic => [topic, leftMs || Math.floor(wallMs)]);
  return [...[...names].map((topic): RememberedTopic => [topic, 0]), ...left]
    .filter(([topic]) => topic.length <= LIMITS.topicNameCharacters)
    .slice(0, REMEMBERED_TOPICS_COUNT);
}

/** Without a commit, the group may read the whole partition. */
function positionOf({ offsets }: OffsetOwner, topic: string, partition: PartitionIndex): Offset {
  return Math.max(0, offsets.get(topic, partition)?.value?.offset ?? 0);
}
