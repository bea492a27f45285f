/** How far a queue's dead letters were sent back, which a consumer group stores. */
import type { MeasuredOffset } from "../group/classic/describe.ts";
import type { MetadataImage } from "../metadata/image.ts";
import type { Offset, PartitionIndex, TopicId } from "../model/ids.ts";
import type { TopicStarts } from "./messages.ts";

export function redriveGroupOf(queueId: string): string {
  return `${queueId}.redrive`;
}

export function marksIn(committed: Iterable<MeasuredOffset>, image: MetadataImage): TopicStarts[] {
  const byTopic = new Map<TopicId, Record<PartitionIndex, Offset>>();
  for (const { offset, partition, topic } of committed) {
    const topicId = image.topicIds.get(topic);
    if (topicId !== undefined)
      byTopic.set(topicId, { ...byTopic.get(topicId), [partition]: offset });
  }
  return [...byTopic].map(([topicId, offsets]) => ({ topicId, offsets }));
}
