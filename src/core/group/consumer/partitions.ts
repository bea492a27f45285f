/** Sets of partitions, by topic id. */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import type { TopicCatalog } from "../kind.ts";
import type { Assignment } from "./assignor.ts";
import type { NamedTopicPartitions, TopicIdPartitions } from "./calls.ts";

/** A member's partitions, each with the member epoch in which the member received it. */
export type Held = ReadonlyMap<TopicId, ReadonlyMap<PartitionIndex, number>>;
export type MutableHeld = Map<TopicId, Map<PartitionIndex, number>>;
export type Partitions = Assignment | Held;

export const NO_PARTITIONS: ReadonlyMap<TopicId, never> = new Map<TopicId, never>();

export function contains(set: Partitions, topicId: TopicId, partition: PartitionIndex): boolean {
  return set.get(topicId)?.has(partition) === true;
}

export function some(
  set: Partitions,
  test: (topicId: TopicId, partition: PartitionIndex) => boolean,
): boolean {
  for (const [topicId, partitions] of set) {
    for (const partition of partitions.keys()) if (test(topicId, partition)) return true;
  }
  return false;
}

export function isSubset(part: Partitions, whole: Partitions): boolean {
  return !some(part, (topicId, partition) => !contains(whole, topicId, partition));
}

export function overlap(left: Partitions, right: Partitions): boolean {
  return some(left, (topicId, partition) => contains(right, topicId, partition));
}

export function areEqual(left: Partitions, right: Partitions): boolean {
  return left === right || (countOf(left) === countOf(right) && isSubset(left, right));
}

export function countOf(set: Partitions): number {
  let count = 0;
  for (const { size } of set.values()) count += size;
  return count;
}

export function put<Value>(
  map: Map<TopicId, Map<PartitionIndex, Value>>,
  topicId: TopicId,
  partition: PartitionIndex,
  value: Value,
): void {
  const partitions = map.get(topicId);
  if (partitions === undefined) map.set(topicId, new Map([[partition, value]]));
  else partitions.set(partition, value);
}

export function filter(
  held: Held,
  test: (topicId: TopicId, partition: PartitionIndex) => boolean,
): MutableHeld {
  const kept: MutableHeld = new Map();
  for (const [topicId, partitions] of held) {
    for (const [partition, epoch] of partitions) {
      if (test(topicId, partition)) put(kept, topicId, partition, epoch);
    }
  }
  return kept;
}

export function assignmentOf(topics: readonly TopicIdPartitions[]): Assignment {
  const assignment = new Map<TopicId, Set<PartitionIndex>>();
  for (const { partitions, topicId } of topics) {
    const set = assignment.get(topicId) ?? new Set();
    for (const partition of partitions) set.add(partition);
    if (set.size > 0) assignment.set(topicId, set);
  }
  return assignment;
}

/** Leaves out topics that do not exist. */
export function withIds(
  named: readonly Pick<NamedTopicPartitions, "topic" | "partitions">[],
  topics: TopicCatalog,
): Assignment {
  return assignmentOf(
    named.flatMap(({ partitions, topic }) => {
      const topicId = topics.byName(topic)?.id;
      return topicId === undefined ? [] : [{ topicId, partitions }];
    }),
  );
}

/** Leaves out deleted topics. */
export function withNames(set: Partitions, topics: TopicCatalog): NamedTopicPartitions[] {
  const named: NamedTopicPartitions[] = [];
  for (const [topicId, indexes] of set) {
    const topic = topics.byId(topicId)?.name;
    if (topic === undefined) continue;
    named.push({ topicId, topic, partitions: [...indexes.keys()].sort((a, b) => a - b) });
  }
  return named;
}
