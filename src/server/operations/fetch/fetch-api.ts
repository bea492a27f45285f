/** Requests and results of streaming (gRPC) and one-shot (Kafka) fetches. */

import type { FileRange } from "../../../core/base/file-range.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import type {
  BrokerId,
  LeaderEpoch,
  Offset,
  PartitionIndex,
  TopicId,
} from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { AppendTimes } from "../../../core/replica/append-times.ts";
import type { EpochEnd } from "../../../core/replica/leader-epochs.ts";
import type { ReadLimits, Release } from "../../storage/log-api.ts";
import type { LeaderHint } from "../leader-hint.ts";
import type { ListedAbort } from "./read-committed.ts";

export interface PartitionStreamStart extends Pick<FetchOptions, "isMirror"> {
  readonly handle: number;
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly offset: Offset;
  /** -1: not known. */
  readonly currentLeaderEpoch: LeaderEpoch;
  /**
   * The epoch of the record that the client read before `offset` (KIP-320). Default -1: not known.
   */
  readonly lastFetchedEpoch?: LeaderEpoch;
  readonly maxBytes: number;
  /**
   * `client.rack`: allows follower fetching, and a redirect to a follower in this rack. Default:
   * only the leader is read.
   */
  readonly clientRack?: string | undefined;
  /** The id of the topic that the offset belongs to. Default: any topic with that name. */
  readonly topicId?: TopicId | undefined;
  /** With `read_committed`, aborted batches arrive as empty ones. Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
}

export interface StreamedPartition {
  readonly handle: number;
  readonly error: ItemError | undefined;
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
  readonly logStartOffset: Offset;
  /** Whole batches, or runs of them (record/runs.ts). */
  readonly batches: readonly Batch[];
  /** The sink may call this once it has copied the batches. */
  readonly release?: Release | undefined;
  readonly leader: LeaderHint | undefined;
  /**
   * With OFFSET_OUT_OF_RANGE: the offset at which this log diverges from what the client has read.
   */
  readonly divergedAt?: Offset;
  /** In the first response to a start without an epoch, so that the client notices a later truncation. */
  readonly epochBefore?: LeaderEpoch;
  /** The handle has ended, and the client should read from this follower (KIP-392). */
  readonly preferredReadReplica?: BrokerId;
}

/** Controls a gRPC fetch stream: which partitions it carries and how many bytes it may send. */
export interface FetchStreamControl {
  start(partition: PartitionStreamStart): void;
  stop(handle: number): void;
  /** More bytes may be sent. */
  credit(bytes: number): void;
  /** No further batch of the partition is sent once `totalBytes` have been, counted from its start. */
  limit(handle: number, totalBytes: number): void;
  /** Ends every partition for whose topic `refusalOf` returns an error. */
  revoke(refusalOf: (topic: string) => ItemError | undefined): void;
  close(): void;
}

/** Called with each response; the stream waits for the returned promise before it sends the next. */
export type FetchSink = (fetched: readonly StreamedPartition[]) => void | Promise<void>;

/** One partition of a Kafka Fetch request. */
export interface PartitionFetch {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly offset: Offset;
  /** -1: not known. */
  readonly currentLeaderEpoch: LeaderEpoch;
  /** Epoch of the record before `offset`, as the client has it (KIP-595); -1: not known. */
  readonly lastFetchedEpoch: LeaderEpoch;
  /** Like `FetchOptions.maxBytes`, for this partition. */
  readonly maxBytes: number;
}

export type IsolationLevel = "read_uncommitted" | "read_committed";

export interface FetchOptions extends Pick<ReadLimits, "onLent" | "takesRanges"> {
  /** The client is `ottla mirror`, which may read `__scheduled`. */
  readonly isMirror?: boolean | undefined;
  /** Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
  /** The fetch completes when this many bytes are available. */
  readonly minBytes: number;
  /** The approximate size limit. The first batch is returned whatever its size (KIP-74). */
  readonly maxBytes: number;
  /** The fetch completes after this time in any case. Capped at 5 minutes. */
  readonly maxWaitMs: number;
  /**
   * `client.rack`, "" for none: allows follower fetching, and a redirect to a follower in this
   * rack. Default: only the leader is read.
   */
  readonly clientRack?: string | undefined;
  /** Shared with other fetches. Default: no shared limit. */
  readonly memory?: FetchMemory | undefined;
}

/** Memory for what fetches have read. Reads from the disk and from the journal are copies. */
export interface FetchMemory {
  /** How much one fetch may take now, at least 1. */
  freeBytes(): number;
  /** Reserves bytes, or releases them if negative. */
  hold(bytes: number): void;
  /** Moves reserved bytes from the fetch to its unread response. */
  handOver(bytes: number): void;
}

/** A Kafka Fetch request that may still be waiting for data. */
export interface PendingFetch {
  /** One result each, in the order asked. Never rejects. */
  readonly done: Promise<readonly PartitionFetchResult[]>;
  /** Stops waiting for new data, and completes when the current reads have finished. */
  finish(): void;
  /** Completes at once, with the data read so far. */
  cancel(): void;
}

export interface PartitionFetchResult {
  readonly error: ItemError | undefined;
  /** -1 with an error. */
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
  readonly logStartOffset: Offset;
  /** Whole batches, or runs of them. The first may begin before the requested offset. */
  readonly batches: readonly Batch[];
  /** With `takesRanges`, whole batches in place of `batches`. */
  readonly ranges?: readonly FileRange[] | undefined;
  readonly appendTimes?: AppendTimes;
  /** With `read_committed`: the aborted transactions in `batches`. Default: none. */
  readonly abortedTransactions?: readonly ListedAbort[] | undefined;
  readonly leader: LeaderHint | undefined;
  /** Where the client's log diverges from this one, judged by its `lastFetchedEpoch`. */
  readonly diverging: EpochEnd | undefined;
  /** The follower to read from instead (KIP-392), or -1. */
  readonly preferredReadReplica: BrokerId;
}
