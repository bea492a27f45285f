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

/** The sums of all partitions. Each is null if an outage or a missing right hides a part of it. */
export interface QueueJobs {
  readonly waiting: number | null;
  readonly active: number | null;
  readonly delayed: number | null;
}

export interface QueueDescription {
  readonly groupId: string;
  readonly paused: boolean;
  /** Null if unknown. `problems` gives the cause of each unknown figure. */
  readonly workers: number | null;
  readonly jobs: QueueJobs;
  /** The partitions that the group has read and the caller may describe. None while the coordinator is down. */
  readonly partitions: readonly QueuePartitionDescription[];
  /** Null only from a broker of release 0.6.0 or earlier, for a queue that names none. */
  readonly deadLetterTopic: string | null;
  /** The queue's letters that were neither sent back nor discarded. Null if unknown. */
  readonly dead: number | null;
  /** False if only the oldest letters of a named topic were counted. The next call counts further. */
  readonly deadComplete: boolean;
  /** Pass it as `before`, to send back or discard only the letters that `dead` counts. */
  readonly deadBefore: string | null;
  /** The newest of those letters, newest first. */
  readonly lastErrors: readonly QueueDeadLetter[];
  /** Unfinished jobs that retention, compaction or DeleteRecords has removed. Null if unknown. */
  readonly lost: number | null;
  /** What stops the queue, followed by warnings. */
  readonly problems: readonly QueueProblem[];
}

export interface PauseResult {
  /** "nothing" if the queue was in that state before. */
  readonly outcome: "done" | "nothing";
}

export interface RedriveOptions {
  /** Default: every letter that exists when the call begins. */
  readonly letters?: readonly DeadLetterId[] | undefined;
  /** The `deadBefore` of a description. Later letters are left out, unless `letters` names them. */
  readonly before?: string | undefined;
}

export interface RedriveResult {
  /** A call rejects if a topic refuses any job. */
  readonly outcome: "done" | "nothing" | "partly";
  readonly sent: number;
  /** Letters that do not hold their job, which its topic no longer has either. */
  readonly skipped: number;
  /** Why letters were not sent. */
  readonly problems: readonly string[];
}

export interface DiscardOptions {
  /** The letters to give up, or every letter that exists when the call begins. */
  readonly letters: readonly DeadLetterId[] | "all";
  /** The `deadBefore` of a description. Later letters are left out, unless `letters` names them. */
  readonly before?: string | undefined;
}

export interface DiscardResult {
  readonly outcome: "done" | "nothing" | "partly";
  readonly discarded: number;
  /** Why letters were not discarded. */
  readonly problems: readonly string[];
}
