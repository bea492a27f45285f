/** Finds the jobs that the restored queues will keep from retention. */

import { retentionHoldOf } from "../../../core/config/group-config.ts";
import { type ConfigSources, configNumber } from "../../../core/config/values.ts";
import { longestDelayOf } from "../../../core/group/share/longest-delay.ts";
import { decodeShareRecord } from "../../../core/group/share/records.ts";
import { isDefaultRetention } from "../../../core/metadata/default-retention.ts";
import { configuredGroups } from "../../../core/metadata/group-configs.ts";
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { configResource, mayHold } from "../../../core/metadata/image-configs.ts";
import type { Offset, TopicId, TopicPartition } from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import { JOBS_METADATA_VERSION } from "../../../core/model/metadata-version.ts";
import { letterTopicsOf } from "../../../core/queue/letter-topics.ts";
import type { Configured } from "./configure-topics.ts";
import { checkLayout } from "./layout.ts";
import { type CopyContext, storedPositions } from "./partition-copy.ts";

/** From `startOffset` on, the source's partition keeps records for `holdMs` beyond `retention.ms`. */
export interface QueueHold extends TopicPartition {
  readonly startOffset: Offset;
  readonly holdMs: number;
}

/** Empty for a single topic, which is restored without its queues, and if the target's limits are unknown. */
export async function queueHolds(
  context: Omit<CopyContext, "checkRunning" | "topics">,
  image: MetadataImage,
  { brokers, topics: planned }: Configured,
): Promise<QueueHold[]> {
  const topics = planned.map((one) => ({ ...one, topicId: one.sourceId }));
  const topic = topics.find(({ name }) => name === OFFSETS_TOPIC);
  if (topic === undefined || brokers.length === 0) return [];
  if ((await context.target.metadataVersion()) < JOBS_METADATA_VERSION) return [];
  const byId = new Map(topics.map((one) => [one.topicId, one]));
  const sourcesOf = (groupId: string, topicId: TopicId): ConfigSources[] => {
    const group = image.configs.get(configResource("group", groupId));
    const own = new Map(Object.entries(byId.get(topicId)?.configs ?? {}));
    return brokers.map((broker) => ({ group, topic: own, ...broker }));
  };
  const holds = (groupId: string, topicId: TopicId): boolean =>
    mayHold(image, byId.get(topicId)?.name ?? "", groupId);
  const starts: (Omit<QueueHold, "holdMs"> & { readonly groupId: string })[] = [];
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
      if (record?.type !== "state" || record.value === null) continue;
      const { groupId, partition, topicId } = record;
      const { startOffset } = record.value.state;
      if (holds(groupId, topicId)) starts.push({ groupId, topicId, partition, startOffset });
      const delay = longestDelayOf(record.value.state, record.value.longestDelay);
      longestDelays.set(groupId, Math.max(longestDelays.get(groupId) ?? 0, delay?.lengthMs ?? 0));
    }
  }
  const jobs = starts.map(({ groupId, ...start }) => {
    const delayMs = longestDelays.get(groupId) ?? 0;
    const each = sourcesOf(groupId, start.topicId).map((sources) => holdIn(sources, delayMs));
    return { holdMs: Math.min(...each), ...start };
  });
  // Letters that were sent back may expire too, but that loses nothing.
  const letters = letterTopicsOf(image, configuredGroups(image)).flatMap(({ groupId, topicId }) =>
    holds(groupId, topicId) && sourcesOf(groupId, topicId).every(isDefaultRetention)
      ? (byId.get(topicId)?.backups ?? []).map((_, partition) => ({ topicId, partition }))
      : [],
  );
  return [...jobs, ...letters.map((at) => ({ startOffset: 0, holdMs: Infinity, ...at }))];
}

function holdIn(sources: ConfigSources, delayMs: number): number {
  if (isDefaultRetention(sources)) return Infinity;
  const holdMs = retentionHoldOf(sources);
  const longestMs = configNumber("broker", "group.share.max.retention.hold.ms", sources);
  return holdMs === 0 ? 0 : Math.min(holdMs + delayMs, longestMs);
}
