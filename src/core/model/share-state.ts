/**
 * The stored state of a share partition: one share group's progress in one partition. The group's
 * coordinator stores it, and the partition's leader reads and writes it.
 */
import type { ErrorCode } from "./errors.ts";
import type { LeaderEpoch, Offset, TopicPartition } from "./ids.ts";

export interface SharePartitionId extends TopicPartition {
  readonly groupId: string;
}

/** A locked record is `available`. An `archiving` record waits for its dead letter to be written. */
export type StoredDeliveryState = "available" | "acknowledged" | "archiving" | "archived";

export interface RetryDelay {
  /** On the wall clock of the leader that began the delay. */
  readonly dueAtMs: number;
  /** A later leader waits at most this long, however far its clock is behind. */
  readonly lengthMs: number;
}

/**
 * A record's part in the deaths of members, which are lost sessions and expired locks. From `ran` to
 * `isolated`, each further death adds 1.
 */
export const SUSPICION = { none: 0, held: 1, ran: 2, isolated: 5 } as const;

export interface StoredLock {
  readonly owner: string;
  readonly isStarted: boolean;
}

export interface StoredRange {
  readonly firstOffset: Offset;
  /** Inclusive, as in Kafka's share protocol. */
  readonly lastOffset: Offset;
  readonly state: StoredDeliveryState;
  /** The deliveries that have ended. 0 for `acknowledged` and `archived`, so that ranges merge. */
  readonly deliveryCount: number;
  /** Only with `archiving`: the reason for the dead letter. */
  readonly reason?: string | undefined;
  /** Only with `available`: the wait before a retry. From `metadata.version` 10. */
  readonly delay?: RetryDelay | undefined;
  /** Only with `available`: a value of `SUSPICION`. From `metadata.version` 11. */
  readonly suspicion?: number | undefined;
  /** Only with `available`: see `AcquiredRange.unsettledCount`. From `metadata.version` 11. */
  readonly unsettledCount?: number | undefined;
  /** Only with `available`: a worker's lock. From `metadata.version` 11. */
  readonly lock?: StoredLock | undefined;
}

/** The unfinished records that have left the log. */
export interface JobLosses {
  readonly count: number;
  /** The part of `count` that the window has not passed yet. */
  readonly aheadCount: number;
  /** `count` may include offsets that held no job. */
  readonly isUpperBound: boolean;
  /** The time and the cause of the latest loss. */
  readonly lastAtMs: number;
  readonly wasCompacted: boolean;
  /** How far the log had been compacted when the group began. Those holes are no loss. */
  readonly compactedBelow: Offset;
}

export interface SharePartitionState {
  /** Every record below it is finished. -1 until a leader has applied `share.auto.offset.reset`. */
  readonly startOffset: Offset;
  /** Sorted, disjoint, and at or above `startOffset`. Any other offset has not been delivered. */
  readonly ranges: readonly StoredRange[];
  /**
   * The epoch of a broker that may have given out locks that are not stored yet. Its last write as
   * the leader, the handover, leaves this out. From `metadata.version` 11.
   */
  readonly lockingBrokerEpoch?: number | undefined;
  /** Of the latest acknowledgements, oldest first. From `metadata.version` 11. */
  readonly receipts?: readonly number[] | undefined;
  /** From `metadata.version` 11. */
  readonly losses?: JobLosses | undefined;
}

/** The coordinator refuses a request whose (leaderEpoch, sequence) is below the stored pair. */
export interface ShareStateRequest extends SharePartitionId {
  readonly leaderEpoch: LeaderEpoch;
  /** Rises with each request of a leader, so that a delayed write cannot undo a later one. */
  readonly sequence: number;
  /** A read that finds a `lockingBrokerEpoch` fences no leader, and must be repeated. */
  readonly awaitsHandover?: boolean | undefined;
  /** A read for an inspection is refused unless the group has a start offset to keep. */
  readonly ifStarted?: boolean | undefined;
  /**
   * Of a read, if the partition has a `lossEpoch`: where that began, after the epochs just before it. Older
   * state is about other records from the start of the next epoch on.
   */
  readonly epochsToLoss?: readonly { readonly epoch: LeaderEpoch; readonly startOffset: Offset }[];
}

export interface ShareStateWrite extends ShareStateRequest {
  /** As read. It changes when the group's offsets are reset or deleted. */
  readonly stateEpoch: number;
  /** Replaces the stored state. */
  readonly state: SharePartitionState;
}

export interface ShareStateResult {
  /**
   * FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, GROUP_ID_NOT_FOUND and UNKNOWN_TOPIC_OR_PARTITION are
   * final. After any other error a write may or may not be stored, and the leader writes again.
   */
  readonly error: { readonly code: ErrorCode; readonly message: string } | undefined;
}

export interface ShareStateReadResult extends ShareStateResult {
  readonly stateEpoch: number;
  readonly state: SharePartitionState;
}

export const NO_SHARE_STATE: SharePartitionState = { startOffset: -1, ranges: [] };
