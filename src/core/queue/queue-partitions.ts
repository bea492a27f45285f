/** A queue's partitions as its coordinator knows them: those with state, and those that workers want. */

import type { ShareGroupConfig } from "../config/group-config.ts";
import type { TopicConfig } from "../config/topic-config.ts";
import type { DescribedShareOffset } from "../group/share/calls.ts";
import type { ShareGroup } from "../group/share/group.ts";
import { longestDelayOf } from "../group/share/longest-delay.ts";
import type { ShareStateValue } from "../group/share/records.ts";
import { describeState } from "../group/share/states.ts";
import type { MetadataImage, TopicImage } from "../metadata/image.ts";
import { mayHold } from "../metadata/image-configs.ts";
import { isReadOnly } from "../metadata/mirrors.ts";
import { NONE } from "../model/ids.ts";
import type { PartitionFacts } from "./diagnose.ts";
import type { InspectedPartition, TopicStarts } from "./messages.ts";

export interface QueuePartition extends Omit<PartitionFacts, "report" | "losses"> {
  readonly id: InspectedPartition;
  readonly stored: ShareStateValue | undefined;
  /** Only a worker's fetch may apply `share.auto.offset.reset`, so other partitions are not inspected. */
  readonly isStarted: boolean;
}

export function subscriptionOf({ members }: ShareGroup): Set<string> {
  return new Set([...new Set([...members.values()].map(({ topics }) => topics))].flat());
}

export function partitionsOf(
  group: ShareGroup,
  image: MetadataImage,
  configOf: (topic: string) => TopicConfig & PartitionFacts["config"],
): QueuePartition[] {
  const subscription = subscriptionOf(group);
  return topicsOf(group, image).flatMap(({ id: topicId, name: topic, partitions }) => {
    const config = configOf(topic);
    const states = group.states.get(topicId);
    const isExcluded = !mayHold(image, topic, group.id);
    return partitions.map(({ isr, leader, replicas }, partition): QueuePartition => {
      const stored = states?.get(partition);
      const isShort = isr.length < Math.min(config.minInsyncReplicas, replicas.length);
      return {
        id: { groupId: group.id, topicId, partition, stateEpoch: stored?.stateEpoch ?? NONE },
        topic,
        partition,
        config,
        stored,
        isStarted: states !== undefined && stored?.state.startOffset !== NONE,
        isReadOnly: isReadOnly(image, topicId),
        isExcluded,
        hasWorkers: subscription.has(topic),
        replicas: leader === NONE ? "no-leader" : isShort ? "too-few" : "enough",
      };
    });
  });
}

/** A job must outlive its delay, so the longest delay extends a hold, up to the brokers' maximum. */
export function extraHoldMs(
  { states }: ShareGroup,
  { maxRetentionHoldMs, retentionHoldMs }: ShareGroupConfig,
): number {
  if (retentionHoldMs === 0) return 0;
  let longestMs = 0;
  for (const partitions of states.values()) {
    for (const { longestDelay, state } of partitions.values()) {
      longestMs = Math.max(longestMs, longestDelayOf(state, longestDelay)?.lengthMs ?? 0);
    }
  }
  return Math.min(longestMs, maxRetentionHoldMs - retentionHoldMs);
}

export function startsOf(
  group: ShareGroup,
  image: MetadataImage,
  settings: ShareGroupConfig,
): TopicStarts[] {
  const extraMs = extraHoldMs(group, settings);
  return topicsOf(group, image).map(({ id: topicId }) => {
    const states = [...(group.states.get(topicId) ?? [])];
    const offsets = states.map(([partition, { state }]) => [partition, state.startOffset]);
    return { topicId, extraMs, offsets: Object.fromEntries(offsets) };
  });
}

/** A leader's counts are newer than the stored ones. */
export function describedOffsets(
  partitions: readonly (QueuePartition & PartitionFacts)[],
  wallMs: number,
): DescribedShareOffset[] {
  return partitions.map((one) => {
    const stored = describeState(one, one.id.topicId, one.stored, wallMs);
    const lostCount = one.losses?.count ?? 0;
    if (one.report?.jobs === undefined) return { ...stored, lostCount };
    const { delayedCount, lag, lockedCount, startOffset } = one.report.jobs;
    return { ...stored, startOffset, lag, delayedCount, lockedCount, lostCount };
  });
}

function topicsOf(group: ShareGroup, { topicIds, topics }: MetadataImage): TopicImage[] {
  const wanted = [...group.topics, ...subscriptionOf(group)].map(
    (name) => topicIds.get(name) ?? "",
  );
  return [...new Set([...group.states.keys(), ...wanted])].flatMap((id) => topics.get(id) ?? []);
}
