/** What `status()` returns. */

export interface StatusOptions {
  /** How long brokers may leave the client unanswered before it is unhealthy, in ms. Default 5,000. */
  readonly unhealthyAfterMs?: number | undefined;
}

export interface BrokerStatus {
  /** `host:port`. */
  readonly address: string;
  readonly connected: boolean;
  /** When this broker last answered, in ms since the Unix epoch; null if it never has. */
  readonly lastContactAt: number | null;
}

export interface ClientStatus {
  /** True if `problems` is empty. */
  readonly healthy: boolean;
  /** Why the client is unhealthy, in sentences for an operator. */
  readonly problems: readonly string[];
  /** When any broker last answered, in ms since the Unix epoch; null if none has. */
  readonly lastContactAt: number | null;
  /** The brokers that the client has tried to use. */
  readonly brokers: readonly BrokerStatus[];
}

export interface ProducerStatus extends ClientStatus {
  /** Records in batches that are not acknowledged yet. */
  readonly pendingRecords: number;
  /** The age of the oldest such batch, in ms; 0 if there is none. */
  readonly oldestPendingMs: number;
  /** The used part of `bufferMemory`, in bytes. */
  readonly bufferedBytes: number;
}

/** A partition's oldest unfinished message in a run with `orderBy: "key"`. Commits stop there. */
export interface PendingStatus {
  readonly offset: number;
  /** The key's first 256 bytes as text, or as "0x" and hex digits if the key is not UTF-8. */
  readonly key: string | null;
  /** The time since the run read the message, in ms. */
  readonly ageMs: number;
  /** The messages that were read from this one on, finished or not. */
  readonly messages: number;
  /** True while `maxPendingMessages` or `maxPendingBytes` stops the partition from being read. */
  readonly blocking: boolean;
}

/** A value is null until it is known. */
export interface PartitionStatus {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the next message to deliver. */
  readonly position: number | null;
  readonly highWatermark: number | null;
  /**
   * The offsets from `pending.offset`, or else `position`, to the high watermark or the oldest open
   * transaction.
   */
  readonly lag: number | null;
  readonly paused: boolean;
  readonly pending?: PendingStatus;
}

export interface ConsumerStatus extends ClientStatus {
  /**
   * Sentences on partitions that wait at a failed message, and on offsets that were deleted unread.
   * They leave `healthy` true.
   */
  readonly warnings: readonly string[];
  /** The sum of the partitions' lag; null while that of any partition is unknown. */
  readonly lag: number | null;
  readonly partitions: readonly PartitionStatus[];
}

export function withProblems(status: ClientStatus, more: readonly string[]): ClientStatus {
  const problems = [...status.problems, ...more];
  return { ...status, healthy: problems.length === 0, problems };
}
