/** The Ottla cluster that holds the mirrors, as the copier sees it. */

import type { MirrorRequests } from "../core/metadata/mirrors.ts";
import type { BrokerId, Offset, PartitionIndex, TopicId } from "../core/model/ids.ts";
import type { MirrorAppend, MirrorAppended, MirrorLog } from "../core/replica/mirror-messages.ts";

export type { MirrorAppend, MirrorAppended, MirrorLog };

export interface TargetTopic {
  readonly name: string;
  readonly topicId: TopicId;
}

export interface MirrorTarget {
  /** Retries until it succeeds, is refused or times out. So does `listTopics`. */
  ask<Name extends keyof MirrorRequests>(
    name: Name,
    request: MirrorRequests[Name]["request"],
  ): Promise<MirrorRequests[Name]["reply"]>;
  /** Includes the internal topics. */
  listTopics(): Promise<readonly TargetTopic[]>;
  /** The high watermarks of any topic, by partition. */
  endOffsets(topic: string): Promise<readonly Offset[]>;
  /** From the cache that `refreshLeaders` fills; -1 if unknown. */
  leaderOf(topic: string, partition: PartitionIndex): BrokerId;
  /** By partition. */
  replicasOf(topic: string): Promise<readonly (readonly BrokerId[])[]>;
  refreshLeaders(topics: readonly string[]): Promise<void>;
  /** One attempt, with up to 1,000 partitions and 8 MiB, or one larger batch. Results keep the order. */
  append(leader: BrokerId, appends: readonly MirrorAppend[]): Promise<readonly MirrorAppended[]>;
}
