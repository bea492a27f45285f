/** Finds the records that the target will keep from retention: unfinished jobs, unread records and dead letters. */

import { retentionHoldOf } from "../../../core/config/group-config.ts";
import { type ConfigSources, configNumber } from "../../../core/config/values.ts";
import { decodeKey, decodeOffsetValue } from "../../../core/group/offsets-topic/records.ts";
import { longestDelayOf } from "../../../core/group/share/longest-delay.ts";
import { decodeShareRecord } from "../../../core/group/share/records.ts";
import { isDefaultRetention } from "../../../core/metadata/default-retention.ts";
import { configuredGroups } from "../../../core/metadata/group-configs.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { configResource, mayHold } from "../../../core/metadata/image-configs.ts";
import type { Offset, TopicId, TopicPartition } from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import { UNREAD_HOLD_MS } from "../../../core/model/retention-hold.ts";
import { letterTopicsOf } from "../../../core/queue/letter-topics.ts";
import type { Configured } from "./configure-topics.ts";
import { checkLayout } from "./layout.ts";
import { type CopyContext, storedPositions } from "./partition-copy.ts";

/** From `startOffset` on, the source's partition keeps records for `holdMs` beyond `retention.ms`. */
export interface QueueHold extends TopicPartition {
  readonly startOffset: Offset;
  readonly holdMs: number;
  /** It applies only if the partition's oldest record is a dead letter. */
  readonly needsLetter?: boolean;
}

/** By partition. A reader holds the whole of a partition in which it has no position. */
type Positions = Map<TopicId, Offset[]>;

/** A single topic is restored without its groups. Empty if the target's limits are unknown. */
export async function queueHolds(
  context: Omit<CopyContext, "checkRunning" | "topics">,
  image: MetadataImage,
  { brokers, topics: planned }: Configured,
): Promise<QueueHold[]> {
  const topics = planned.map((one) => ({ ...one, topicId: one.sourceId }));
  const topic = topics.find(({ name }) => name === OFFSETS_TOPIC);
  if (brokers.length === 0) return [];
  const byId = new Map(topics.map((one) => [one.topicId, one]));
  const sourcesOf = (groupId: string, topicId: TopicId): ConfigSources[] => {
    const group = image.configs.get(configResource("group", groupId));
    const own = new Map(Object.entries(byId.get(topicId)?.configs ?? {}));
    return brokers.map((broker) => ({ group, topic: own, ...broker }));
  };
  const holds = (groupId: string, topicId: TopicId): boolean =>
    mayHold(image, byId.get(topicId)?.name ?? "", groupId);
  const isUnset = (topicId: TopicId): boolean =>
    sourcesOf("", topicId).every((one) => isDefaultRetention(one));
  const everywhere = (topicId: TopicId, offsets: readonly Offset[] = []) =>
    (byId.get(topicId)?.backups ?? []).map((_, partition) => ({
      topicId,
      partition,
      startOffset: offsets[partition] ?? 0,
    }));
  const anyLetters = topics
    .flatMap(({ topicId }) => (isUnset(topicId) ? everywhere(topicId) : []))
    .map((at) => ({ holdMs: Infinity, needsLetter: true, ...at }));
  if (topic === undefined) return anyLetters;
  const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
  const [queues, groups] = [new Map<string, Positions>(), new Map<string, Positions>()];
  const offsetsIn = (readers: typeof queues, groupId: string, topicId = ""): Offset[] => {
    if (!byId.has(topicId) || !holds(groupId, topicId)) return [];
    const own: Positions = readers.get(groupId) ?? new Map();
    const offsets = own.get(topicId) ?? [];
    readers.set(groupId, own.set(topicId, offsets));
    return offsets;
  };
  const longestDelays = new Map<string, number>();
  for (const backup of topic.backups.flatMap((one) => one ?? [])) {
    const { pieces } = await checkLayout(context.bucket, backup, context.allowsMissing);
    const log = {
      topic,
      backup,
      pieces,
      earlierGaps: [],
      leaderEpoch: topic.sourceEpochs[backup.partition],
    };
    const positions = await storedPositions(
      { ...context, topics, checkRunning: () => undefined },
      log,
    );
    for (const { key, value } of positions.records(0)) {
      const record = decodeShareRecord(key, value);
      const commit = record === undefined ? decodeKey(key) : undefined;
      if (commit?.type === "offset" && value !== null) {
        const offsets = offsetsIn(groups, commit.groupId, ids.get(commit.topic));
        offsets[commit.partition] = decodeOffsetValue(value).offset;
      }
      if (record?.type === "group")
        for (const name of record.topics) offsetsIn(queues, record.groupId, ids.get(name));
      if (record?.type !== "state" || record.value === null) continue;
      const { groupId, partition, topicId } = record;
      offsetsIn(queues, groupId, topicId)[partition] = record.value.state.startOffset;
      const delay = longestDelayOf(record.value.state, record.value.longestDelay);
      longestDelays.set(groupId, Math.max(longestDelays.get(groupId) ?? 0, delay?.lengthMs ?? 0));
    }
  }
  const jobs = [...queues].flatMap(([groupId, own]) =>
    [...own].flatMap(([topicId, offsets]) => {
      const delayMs = longestDelays.get(groupId) ?? 0;
      const holdMs = Math.min(...sourcesOf(groupId, topicId).map((one) => holdIn(one, delayMs)));
      return everywhere(topicId, offsets).map((at) => ({ holdMs, ...at }));
    }),
  );
  const slowest: Positions = new Map();
  for (const [topicId, offsets] of [...groups.values()].flatMap((own) => [...own])) {
    const lowest = everywhere(topicId, offsets).map(({ partition, startOffset }) =>
      Math.min(startOffset, slowest.get(topicId)?.[partition] ?? Infinity),
    );
    slowest.set(topicId, lowest);
  }
  const unread = [...slowest]
    .flatMap(([topicId, offsets]) => (isUnset(topicId) ? everywhere(topicId, offsets) : []))
    .map((at) => ({ holdMs: UNREAD_HOLD_MS, ...at }));
  // Letters that were sent back may expire too, but that loses nothing.
  const letters = letterTopicsOf(image, configuredGroups(image))
    .filter(({ groupId, topicId }) => holds(groupId, topicId) && isUnset(topicId))
    .flatMap(({ topicId }) => everywhere(topicId).map((at) => ({ holdMs: Infinity, ...at })));
  return [...jobs, ...unread, ...letters, ...anyLetters];
}

function holdIn(sources: ConfigSources, delayMs: number): number {
  if (isDefaultRetention(sources)) return Infinity;
  const holdMs = retentionHoldOf(sources);
  const longestMs = configNumber("broker", "group.share.max.retention.hold.ms", sources);
  return holdMs === 0 ? 0 : Math.min(holdMs + delayMs, longestMs);
}
