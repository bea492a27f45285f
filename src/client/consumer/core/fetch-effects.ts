/** The values that pass between the fetch core and its driver. */
import type { ErrorCode } from "../../../core/model/errors.ts";
import type { BrokerId, LeaderEpoch, Offset } from "../../../core/model/ids.ts";

export interface FetchStartEffect {
  readonly handle: number;
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  /** Leader epoch of the record before `offset`; -1 if unknown. */
  readonly lastFetchedEpoch: LeaderEpoch;
  /** If undefined, only the leader serves the fetch. */
  readonly clientRack: string | undefined;
  /** Empty if unknown. */
  readonly topicId: string;
}

/** How many bytes the broker may send for a fetch, counted from its start. */
export interface PartitionLimit {
  readonly handle: number;
  readonly totalBytes: number;
}

export interface FetchRequestEffect {
  readonly brokerId: BrokerId;
  readonly start: readonly FetchStartEffect[];
  readonly stop: readonly number[];
  readonly creditBytes: number;
  readonly limits: readonly PartitionLimit[];
}

/** An offset lookup. The driver passes the result to `onOffset` with the same `lookup` id. */
export interface LookupEffect {
  readonly brokerId: BrokerId;
  readonly topic: string;
  readonly partition: number;
  readonly lookup: number;
  /** As in ListOffsets: -1 for the end, -2 for the beginning, or ms since the Unix epoch. */
  readonly timestamp: number;
}

/** The position `from` was outside the log, and reading continues at the log's start, `to`. */
export interface ResetEffect {
  readonly topic: string;
  readonly partition: number;
  readonly from: Offset;
  readonly to: Offset;
}

export interface FetchEffects {
  readonly requests: readonly FetchRequestEffect[];
  readonly lookups: readonly LookupEffect[];
  readonly resets: readonly ResetEffect[];
  readonly metadataWanted: boolean;
  readonly wakeAtMs: number;
}

export interface FetchedData {
  readonly handle: number;
  readonly error: { readonly code: ErrorCode; readonly message: string } | undefined;
  readonly highWatermark: Offset;
  /** Default: the high watermark. */
  readonly lastStableOffset?: Offset | undefined;
  readonly logStartOffset: Offset;
  /** Whole batches. */
  readonly batches: Uint8Array;
  /**
   * With OFFSET_OUT_OF_RANGE: the offset from which the log differs from the records that were
   * read.
   */
  readonly divergedAt?: Offset | undefined;
  /** Of the record before the offset at which a fetch without an epoch has started. */
  readonly epochBefore?: LeaderEpoch | undefined;
  /** The broker to fetch from instead. This fetch has ended. */
  readonly preferredReadReplica?: BrokerId | undefined;
}
