/**
 * `partitionKey` and its inverse, remembered. Checks look partitions up several times an event, and
 * a string that was just put together has to be flattened and hashed first.
 */
import { type PartitionIndex, partitionKey, type TopicId } from "../../../src/core/model/ids.ts";
import { entryOf, newMap } from "./position-map.ts";

interface Place {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

/** Each run has other ids, and a process plays thousands. */
const REMEMBERED_MAX = 4_096;

const keys = new Map<TopicId, Map<PartitionIndex, string>>();
const places = new Map<string, Place>();

export function cachedPartitionKey(topicId: TopicId, partition: PartitionIndex): string {
  if (keys.size > REMEMBERED_MAX) keys.clear();
  return entryOf(entryOf(keys, topicId, newMap), partition, () => partitionKey(topicId, partition));
}

export function parsePartitionKey(key: string): Place {
  if (places.size > REMEMBERED_MAX) places.clear();
  return entryOf(places, key, () => {
    const dash = key.lastIndexOf("-");
    return { topicId: key.slice(0, dash), partition: Number(key.slice(dash + 1)) };
  });
}
