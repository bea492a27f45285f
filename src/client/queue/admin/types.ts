/** What `QueueAdmin` takes and returns. */
export interface DeadLetterId {
  /** In the dead-letter topic. */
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
  readonly deadLetterTopic: string | null;
  /** Letters that were not sent back. It includes those of other groups that share the topic. */
  readonly dead: number;
  /** The newest of those letters, newest first. */
  readonly lastErrors: readonly QueueDeadLetter[];
}

export interface RedriveOptions {
  /** Default: every letter that exists when the call begins. */
  readonly letters?: readonly DeadLetterId[] | undefined;
}

export interface RedriveResult {
  readonly sent: number;
  /** Letters without a key and a value, which do not hold their job. */
  readonly skipped: number;
}
