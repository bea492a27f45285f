/** The Ottla cluster that holds the mirrors, as the copier sees it. */
import type { ItemError } from "../core/metadata/commands.ts";
import type { MirrorRequests } from "../core/metadata/mirrors.ts";
import type { BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId } from "../core/model/ids.ts";

export interface MirrorAppend {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The append holds only if the log ends here. With -1, it only asks about the log. */
  readonly baseOffset: Offset;
  /** Any number of batches without gaps, with their offsets and leader epochs. */
  readonly batches: Uint8Array;
  /** Raises the log start to this offset, if the log reaches it. */
  readonly startOffset: Offset;
}

/** Everything below `endOffset` is committed. */
export interface MirrorLog {
  /** False if the log did not end at `baseOffset`. Nothing was changed then. */
  readonly isAppended: boolean;
  readonly startOffset: Offset;
  readonly lastStableOffset: Offset;
  /** For a promoted topic, the end of the copied records. */
  readonly endOffset: Offset;
  /** That of the last batch, or -1 without one. */
  readonly lastEpoch: LeaderEpoch;
}

export type MirrorAppended = MirrorLog | { readonly error: ItemError };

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
  /** From the cache that `refreshLeaders` fills; -1 if unknown. */
  leaderOf(topic: string, partition: PartitionIndex): BrokerId;
  refreshLeaders(topics: readonly string[]): Promise<void>;
  /** One attempt, with up to 1,000 partitions and 8 MiB, or one larger batch. Results keep the order. */
  append(leader: BrokerId, appends: readonly MirrorAppend[]): Promise<readonly MirrorAppended[]>;
}
