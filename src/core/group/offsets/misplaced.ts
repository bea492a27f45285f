/** Finds the offsets whose key does not have their topic's name, because it was deleted or renamed. */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import { latestValue, type OffsetTable } from "./offset-table.ts";

export interface NamedTopic {
  readonly id: TopicId;
  readonly name: string;
}

/** The topic that an offset belongs to, or undefined if it was deleted. An old offset may have no id. */
export type TopicOfOffset = (name: string, topicId: TopicId | undefined) => NamedTopic | undefined;

export interface MisplacedOffset {
  /** The name in the offset's key. */
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** Undefined if the topic was deleted. */
  readonly renamed: NamedTopic | undefined;
}

export function misplacedOffsets(offsets: OffsetTable, topicOf: TopicOfOffset): MisplacedOffset[] {
  const found: MisplacedOffset[] = [];
  for (const [topic, partition, entry] of offsets.entries()) {
    const current = topicOf(topic, latestValue(entry)?.topicId);
    if (current?.name !== topic) found.push({ topic, partition, renamed: current });
  }
  return found;
}
