/**
 * The replication messages between a follower and a leader, on one stream per broker pair. The
 * follower chooses a new `handle` each time it starts fetching a partition. Late messages for an
 * earlier start carry an old handle and are dropped.
 */

import type { ByteParts } from "../base/bytes.ts";
import type { ErrorCode } from "../model/errors.ts";
import type {
  BrokerEpoch,
  BrokerId,
  ClusterId,
  LeaderEpoch,
  Offset,
  PartitionIndex,
  TopicId,
} from "../model/ids.ts";
import type { AppendTimes } from "./append-times.ts";
import type { ProducerState } from "./producer-states.ts";

export interface FetchStart {
  readonly handle: number;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The leader epoch that the follower knows. The leader serves only its own epoch (KIP-320). */
  readonly leaderEpoch: LeaderEpoch;
  /** The follower's log end: the first offset it wants. */
  readonly fetchOffset: Offset;
  /**
   * The epoch of the follower's last batch, or -1 if its log is empty. Used to detect divergence.
   */
  readonly lastFetchedEpoch: LeaderEpoch;
  readonly logStartOffset: Offset;
  /** The follower's. Only the leader of a mirror reads it. */
  readonly highWatermark?: Offset | undefined;
}

export interface FetchProgress {
  readonly handle: number;
  /** For flow control: all offsets below this have been received into memory. */
  readonly receivedEnd: Offset;
  /**
   * All offsets below this are fsynced (in the strict profile). The high watermark, the ISR and the
   * lag are computed from it.
   */
  readonly durableEnd: Offset;
  readonly logStartOffset: Offset;
  /** See `CleanedOffsets`. Absent means 0. */
  readonly cleanedOffset?: Offset | undefined;
}

export type ReplicationUp =
  | {
      readonly type: "hello";
      readonly brokerId: BrokerId;
      readonly brokerEpoch: BrokerEpoch;
      readonly clusterId: ClusterId;
    }
  | { readonly type: "start"; readonly partitions: readonly FetchStart[] }
  | { readonly type: "stop"; readonly handles: readonly number[] }
  | {
      readonly type: "progress";
      readonly partitions: readonly FetchProgress[];
      /** Bytes of batches that the follower has processed since its last message. */
      readonly creditBytes: number;
    };

export interface FetchedPartition {
  readonly handle: number;
  readonly highWatermark: Offset;
  readonly logStartOffset: Offset;
  /** Whole batches, contiguous with what was sent before; may be empty. */
  readonly batches: Uint8Array | ByteParts;
  /** The smallest cleaned offset of all replicas. Absent means 0. */
  readonly allCleanedOffset?: Offset | undefined;
  /** Sent first, and whenever they have changed. An empty list changes nothing. */
  readonly appendTimes?: AppendTimes | undefined;
}

/** Ends the handle. The follower adjusts its log if needed and starts a new fetch. */
export interface FetchRefusal {
  readonly handle: number;
  readonly error: ErrorCode | undefined;
  /** The logs diverge: the follower truncates to the smaller of this end and its own (KIP-595). */
  readonly diverging: { readonly epoch: LeaderEpoch; readonly endOffset: Offset } | undefined;
  /** With OFFSET_OUT_OF_RANGE: where the leader's log starts and ends now. */
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  /** The result of `ProducerStates.idleSince`, for a follower that restarts at `logStartOffset`. */
  readonly producers: readonly ProducerState[];
}

export type ReplicationDown =
  | { readonly type: "frame"; readonly partitions: readonly FetchedPartition[] }
  | { readonly type: "refuse"; readonly partitions: readonly FetchRefusal[] };
