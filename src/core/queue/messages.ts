/** The messages of the `queues` channel. They travel as JSON, from `metadata.version` 11. */

import type { UnreadStarts } from "../group/offsets/unread.ts";
import type { Stored } from "../metadata/confirmations.ts";
import type { BrokerId, Offset, PartitionIndex, TopicId, TopicPartition } from "../model/ids.ts";
import type { JobLosses, SharePartitionId } from "../model/share-state.ts";

export interface InspectedPartition extends SharePartitionId {
  /** Of the stored state. -1 for an added partition, which has none yet. */
  readonly stateEpoch: number;
}

export type WorkerObstacle = "access-denied" | "throttled";

/** What a leader knows about one share partition. */
export interface PartitionReport {
  /** Left out until the stored state is loaded. */
  readonly jobs?: JobsReport | undefined;
  /** Errors that have lasted for a while. */
  readonly failures: Partial<Record<"state" | "letters" | "log", string>>;
  readonly obstacle?: WorkerObstacle | undefined;
}

export interface JobsReport {
  readonly startOffset: Offset;
  /** The offsets up to the high watermark that are not finished. */
  readonly lag: number;
  readonly readyCount: number;
  /** The ready jobs that a worker takes only one at a time. */
  readonly isolatedCount: number;
  readonly lockedCount: number;
  readonly delayedCount: number;
  readonly archivingCount: number;
  /** The window takes no further jobs. */
  readonly isFull: boolean;
  /** For how long jobs have been ready while none was delivered or settled. */
  readonly stalledMs: number;
  /** The time since a job was last delivered or settled. */
  readonly quietMs: number;
  /** Left out if this leader has seen no job accepted. */
  readonly acceptedAgoMs?: number | undefined;
  /** The attempts that have failed since then, and the last of them. */
  readonly failed?: {
    readonly count: number;
    readonly agoMs: number;
    /** Empty if it failed under an earlier leader. */
    readonly cause: string;
    /** A job that has failed is unfinished. */
    readonly isRetried: boolean;
  };
  readonly oldestLock?: { readonly offset: Offset; readonly heldMs: number } | undefined;
  /** The longest that a job was held which was recently finished. */
  readonly longestJobMs: number;
  /** The age of the open transaction that hides later jobs, or 0. */
  readonly transactionMs: number;
  /** The age of the oldest unfinished job, and the size of the log from there on. */
  readonly backlogMs: number;
  readonly backlogBytes: number;
  readonly losses: JobLosses;
}

/** A group's start offsets in one topic. It may need all of a partition that is not listed. */
export interface TopicStarts {
  readonly topicId: TopicId;
  readonly offsets: Readonly<Record<PartitionIndex, Offset>>;
  /** What the group's delayed jobs add to its hold. */
  readonly extraMs?: number;
}

export interface MeasuredPartition extends TopicPartition {
  readonly olderThanMs?: number | undefined;
}

/** Each call has a list of items. Its reply has an answer for each, or null from the wrong broker. */
export interface QueueCalls {
  /** From a coordinator to a leader. */
  readonly inspect: { readonly item: InspectedPartition; readonly answer: PartitionReport };
  /** From any broker to the coordinator of these groups. */
  readonly starts: { readonly item: string; readonly answer: readonly TopicStarts[] };
  /** From any broker to the coordinator of these queues' redrives: how far the letters were sent back. */
  readonly marks: { readonly item: string; readonly answer: readonly TopicStarts[] };
  /** From any broker to the leader of these partitions of `__consumer_offsets`: the ids of their queues. */
  readonly queues: { readonly item: PartitionIndex; readonly answer: readonly string[] };
  /** From any broker to the leader of these partitions of `__consumer_offsets`. */
  readonly unread: { readonly item: PartitionIndex; readonly answer: UnreadStarts };
  /** From a broker that checks a change to the leaders of the partitions that it affects. */
  readonly stored: { readonly item: MeasuredPartition; readonly answer: Stored };
  /** From a leader to the brokers of its replicas: whether the replica's disk is nearly full. */
  readonly nearlyFull: {
    readonly item: TopicPartition & { readonly brokerId: BrokerId };
    readonly answer: boolean;
  };
}

export interface QueuesUp {
  readonly id: number;
  readonly name: keyof QueueCalls;
  readonly items: readonly unknown[];
}

export interface QueuesDown {
  readonly id: number;
  readonly answers: readonly unknown[];
}
