/** What `QueueAdmin` takes and returns. */
import type { QueueProblem } from "../../../core/model/queue-problems.ts";

export interface DeadLetterId {
  /** In the dead-letter topic. If the queue names one, 10,000 stands for its default topic. */
  readonly partition: number;
  readonly offset: number;
}

export interface QueueDeadLetter extends DeadLetterId {
  /** When the letter was written, in ms since the Unix epoch. */
  readonly timestamp: number;
  /** The topic of the job. */
  readonly topic: string;
  readonly deliveryCount: number;
  readonly reason: string;
}

export interface DeadJob extends QueueDeadLetter {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** The job's own headers. */
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export interface DeadLettersOptions {
  /** 1 to 1,000. Default 20. */
  readonly limit?: number | undefined;
  /** Continues after an earlier page. */
  readonly cursor?: string | undefined;
}

export interface DeadLetterPage {
  /** Newest first. A page may be short, or even empty, although more follow. */
  readonly letters: readonly DeadJob[];
  /** Null after the last page. */
  readonly cursor: string | null;
}

export interface QueuePartitionDescription {
  readonly topic: string;
  readonly partition: number;
  /** Jobs that wait for a worker. Null if the leader did not answer. */
  readonly waiting: number | null;
  /** Jobs that a worker holds. Null if the leader did not answer. */
  readonly active: number | null;
  /** Jobs that wait for a retry. */
  readonly delayed: number;
}

export interface QueueDescription {
  readonly groupId: string;
  readonly paused: boolean;
  readonly workers: number;
  /** The partitions that the group has read. */
  readonly partitions: readonly QueuePartitionDescription[];
  /** Null only from a broker of release 0.6.0 or earlier, for a queue that names none. */
  readonly deadLetterTopic: string | null;
  /** Letters that were neither sent back nor discarded. It includes those of other groups that share the topic. */
  readonly dead: number;
  /** The newest of those letters, newest first. */
  readonly lastErrors: readonly QueueDeadLetter[];
  /** Unfinished jobs that retention, compaction or DeleteRecords has removed. Null if unknown. */
  readonly lost: number | null;
  /** What stops the queue, followed by warnings. */
  readonly problems: readonly QueueProblem[];
}

export interface RedriveOptions {
  /** Default: every letter that exists when the call begins. */
  readonly letters?: readonly DeadLetterId[] | undefined;
}

export interface RedriveResult {
  readonly sent: number;
  /** Letters that do not hold their job, which its topic no longer has either. */
  readonly skipped: number;
}

export interface DiscardOptions {
  /** The letters to give up, or every letter that exists when the call begins. */
  readonly letters: readonly DeadLetterId[] | "all";
}

export interface DiscardResult {
  readonly discarded: number;
}
