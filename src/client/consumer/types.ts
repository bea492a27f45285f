/** The argument and result types of the consumer's methods. */
import type { Offset, PartitionIndex } from "../../core/model/ids.ts";
import type { Message, RawRecord } from "./core/messages.ts";
import type { StartOffset } from "./core/partition-state.ts";
import type { RebalanceCallbacks } from "./group/rebalance-steps.ts";
import type { MessageBatch } from "./message-reader.ts";

export interface TopicPartition {
  readonly topic: string;
  readonly partition: PartitionIndex;
}

export interface Assignment extends TopicPartition {
  /**
   * Where to start: an offset, "beginning", "end" (new records only), or the first record at or
   * after a timestamp. Default "beginning".
   */
  readonly offset?: StartOffset | undefined;
}

export interface PartitionOffset extends TopicPartition {
  readonly offset: Offset;
}

export interface TimestampQuery extends TopicPartition {
  /** In ms since the Unix epoch. */
  readonly timestampMs: number;
}

export interface OffsetForTime extends TopicPartition {
  /** Offset of the first record at or after the timestamp; null if there is none. */
  readonly offset: Offset | null;
  /** That record's timestamp, in ms since the Unix epoch; -1 if there is none. */
  readonly timestamp: number;
}

export interface IterationOptions {
  /** Ends the iteration with ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

export interface MessagesOptions extends IterationOptions {
  /**
   * Called when a deserializer fails. The partition is paused there unless the record is skipped.
   * If this function throws or rejects, the iteration throws that error. Without it, the iteration
   * throws a `DeserializationError`.
   */
  readonly onError?: ErrorHandler | undefined;
}

export interface BatchSizeOptions {
  /** Maximum messages in a batch. Default 1,000. */
  readonly maxMessages?: number | undefined;
  /**
   * A batch ends with the stored batch that takes it to this many uncompressed bytes. Default
   * 1,048,576.
   */
  readonly maxBytes?: number | undefined;
  /** How long a batch that is not full waits after its first record arrived, in ms. Default 0. */
  readonly maxWaitMs?: number | undefined;
}

export interface BatchesOptions extends MessagesOptions, BatchSizeOptions {}

/** The topics to consume as a group member: a list of names, or a pattern. */
export type Subscription = RebalanceCallbacks &
  (
    | { readonly topics: readonly string[]; readonly pattern?: never }
    | {
        /**
         * Matched against all topics except internal ones, including topics that are created later.
         * The client matches a RegExp. A string needs `groupProtocol` "consumer": the broker matches
         * it as an RE2 pattern against the whole name, and notices new topics at once.
         */
        readonly pattern: RegExp | string;
        readonly topics?: never;
      }
  );

export interface OffsetCommit extends TopicPartition {
  /** The next offset to process: the last processed offset plus one. */
  readonly offset: Offset;
  /** Text stored with the offset. Brokers allow 4,096 bytes by default. Default "". */
  readonly metadata?: string | undefined;
}

export interface CommittedOffset extends TopicPartition {
  /** Null if the group has not committed an offset. */
  readonly offset: Offset | null;
  /** Leader epoch of the record before `offset`; -1 if unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
}

/** A message or batch whose handler threw. */
export interface HandlerFailure extends TopicPartition {
  /** Offset of the message, or of the batch's first message. The partition is paused there. */
  readonly offset: Offset;
  readonly error: unknown;
}

/** What `onError` receives: a handler threw, a deserializer failed, or a dead letter was not written. */
export interface MessageFailure extends HandlerFailure {
  /** The record's bytes, if a deserializer failed on them. */
  readonly raw?: RawRecord;
  /**
   * Continues after the message, or after the whole batch. It then counts as processed. Does
   * nothing after a seek. If a rebalance has moved the partition or its position, it only ends the pause.
   */
  readonly skip: () => void;
}

/** It may be async. The consumer does not wait for it. */
export type ErrorHandler = (failure: MessageFailure) => void;

export interface RetryOptions {
  /** Handler calls per message, including the first. Default 3. */
  readonly attempts?: number | undefined;
  /** Least wait before the second attempt, in ms. It doubles with each attempt. Default 300. */
  readonly backoffMs?: number | undefined;
  /** The longest wait, in ms. Default: 100 times `backoffMs`, and at least 30,000. */
  readonly maxBackoffMs?: number | undefined;
  /** Returns the wait in ms after this many failed attempts. It replaces `backoffMs` and `maxBackoffMs`. */
  readonly backoff?: ((attempts: number, error: unknown) => number) | undefined;
  /** Returns false for an error that another attempt cannot fix. Default: retry every error. */
  readonly retryIf?: ((error: unknown) => boolean) | undefined;
}

export interface DeadLetterOptions {
  /** A function gets the record's topic. */
  readonly topic: string | ((topic: string) => string);
  /** Called when a dead letter is acknowledged. If it throws or rejects, the run ends. */
  readonly onSent?: ((deadLetter: DeadLetter) => void) | undefined;
}

export interface DeadLetter {
  /** The dead-letter topic. */
  readonly topic: string;
  /** The original record. */
  readonly raw: RawRecord;
  /** What the last attempt threw. */
  readonly error: unknown;
  readonly attempts: number;
}

export interface KeyOrderOptions {
  /**
   * "key" handles many messages of a partition at once, one at a time for each key. It needs
   * `eachMessage`, and the other options here need it. Default: one at a time for each partition.
   */
  readonly orderBy?: "key" | undefined;
  /** How many handlers run concurrently across all partitions, 1 to 10,000. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * How many messages of a partition are read from its oldest unfinished one on. Default 10,000.
   */
  readonly maxPendingMessages?: number | undefined;
  /** The same limit in uncompressed bytes. Default 16,777,216. */
  readonly maxPendingBytes?: number | undefined;
}

interface RunBase extends IterationOptions, BatchSizeOptions, KeyOrderOptions {
  /**
   * How many partitions are handled concurrently, 1 to 1,000. Each partition stays in order, and
   * `maxPollIntervalMs` limits each handler. Default 1.
   */
  readonly partitionsConsumedConcurrently?: number | undefined;
  /**
   * Calls a handler that threw again, with backoff. Default: no retries if `deadLetter` or `onError`
   * is set, and otherwise until the handler succeeds.
   */
  readonly retry?: RetryOptions | undefined;
  /** Writes a message whose last attempt failed to another topic, and continues after it. */
  readonly deadLetter?: DeadLetterOptions | undefined;
  /**
   * Called when a handler or a deserializer has failed, after `retry` and `deadLetter`. The
   * partition is paused at the failed message: `resume` retries it, and `skip` continues after it.
   * Other partitions continue. If this function throws or rejects, the run ends. Without it, the run
   * ends with the failure's error.
   */
  readonly onError?: ErrorHandler | undefined;
}

export type RunOptions<Key, Value> =
  | (RunBase & {
      readonly eachMessage: (message: Message<Key, Value>) => void | Promise<void>;
      readonly eachBatch?: never;
    })
  | (RunBase & {
      readonly eachBatch: (batch: MessageBatch<Key, Value>) => void | Promise<void>;
      readonly eachMessage?: never;
    });

export interface ConsumerCloseOptions {
  /**
   * Time limit for finishing the handlers of `run`, committing, calling `onRevoked` and leaving the
   * group, in ms. Handlers get most of it. Default 30,000.
   */
  readonly timeoutMs?: number | undefined;
}

export type { GroupMetadata } from "./group/metadata.ts";
