/**
 * The messages with which a group coordinator computes consumer lag. It asks the partition leaders
 * for their log offsets and for the timestamps of the records at the groups' offsets.
 */
import type { LeaderEpoch, Offset, PartitionIndex, TopicId } from "../model/ids.ts";

export interface AskedPartition {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The offsets whose record timestamps are requested. */
  readonly offsets: readonly Offset[];
  /** The share group whose locked records are counted. */
  readonly shareGroupId?: string;
  /** The partition's `lossEpoch`, if its first offset is requested. */
  readonly lossEpoch?: LeaderEpoch | undefined;
}

export interface OffsetsQuestion {
  /** A correlation id, which the answer repeats. */
  readonly id: number;
  readonly partitions: readonly AskedPartition[];
}

export interface AnsweredPartition {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  /**
   * Timestamps in ms since the epoch, in the order of the requested offsets. An offset below the
   * log start gets the first record's timestamp. -1 if the offset is past the log's end or the
   * record has no timestamp.
   */
  readonly timestamps: readonly number[];
  /**
   * For each requested offset, how many markers and aborted records follow it directly. Its
   * timestamp is that of the record after them. Default: none.
   */
  readonly skippedCounts?: readonly number[];
  /** The high watermark minus the last stable offset. Default: 0. */
  readonly unstableCount?: number;
  /** The records that members of the share group hold. Default: 0. */
  readonly lockedCount?: number;
  /** The first offset of the requested `lossEpoch`. */
  readonly lossOffset?: Offset | undefined;
}

export interface OffsetsAnswer {
  readonly id: number;
  /** Partitions that the broker does not lead are omitted. */
  readonly partitions: readonly AnsweredPartition[];
}
