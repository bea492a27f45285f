/** What a replica needs of the object store. `src/server/tiering/read` implements it. */

import type { RemoteLog } from "../../core/metadata/remote-logs.ts";
import type { RemoteSettings } from "../../core/metadata/remote-settings.ts";
import type { LeaderEpoch, Offset } from "../../core/model/ids.ts";
import type { Marker } from "../../core/record/markers.ts";
import type { ProducerState } from "../../core/replica/producer-states.ts";
import type { Outline } from "../../core/tier/outline.ts";
import type { PartitionLog, ReplicaName, TimestampedOffset } from "../storage/log-api.ts";

/** The local log, or a downloaded range of remote batches. A read ends with the part. */
export type LogPart = Pick<PartitionLog, "aborted" | "read" | "locate">;

export interface RemoteTier {
  readonly hasStore: boolean;
  /** False until this broker knows that the other brokers see the same store. */
  readonly isVerified: boolean;
  settings(): RemoteSettings;
  open(name: ReplicaName, replica: RemotePartOwner): RemotePart;
  close(): void;
}

export interface RemotePartOwner {
  /** Undefined once the partition is no longer tiered. */
  committed(): RemoteLog | undefined;
  localStart(): Offset;
  /** Called when a download has ended, or may be tried again. */
  onLoaded(): void;
}

/** A replica that the metadata names as the leader, and that does not lead yet. */
export interface ElectedReplica {
  readonly name: ReplicaName;
  readonly log: PartitionLog;
  readonly leaderEpoch: LeaderEpoch;
  readonly highWatermark: Offset;
  /** Whether a leader has answered it since the broker started. */
  readonly hasFollowed: boolean;
  /** Makes it try to lead again. */
  retry(): void;
}

/** Where an empty local log may begin. */
export interface RestartPoint {
  readonly offset: Offset;
  readonly producers: readonly ProducerState[];
  /** A leader that restarts here writes these first. */
  readonly markers: readonly Marker[];
}

/**
 * The tiered records of one partition. Promises reject with REMOTE_STORAGE_UNAVAILABLE or
 * REMOTE_OBJECT_DAMAGED, and never affect the health of the local log.
 */
export interface RemotePart {
  /** Of the latest manifest that was read. */
  readonly outline: Outline | undefined;
  /** Starts to read the current manifest for `outline`. */
  refreshOutline(): void;
  /**
   * The downloaded part that holds `offset`. Otherwise starts its download and returns undefined.
   * Throws REMOTE_OBJECT_DAMAGED if that has just failed for good.
   */
  at(offset: Offset): LogPart | undefined;
  /** Like `at`, but waits for one download. */
  load(offset: Offset): Promise<LogPart>;
  /** As the methods of `PartitionLog`, for the offsets from `from` on. */
  offsetForTimestamp(
    timestamp: number,
    from: Offset,
    upTo: Offset,
  ): Promise<TimestampedOffset | undefined>;
  /** Undefined if the largest timestamp is below `least`. */
  offsetOfMaxTimestamp(from: Offset, least: number): Promise<TimestampedOffset | undefined>;
  /** Asks the store now, and returns the offset up to which it holds the local records. */
  confirm(): Promise<Offset>;
  /** The first end of an object at or above `offset`. Undefined if the store does not answer soon. */
  restartPoint(offset: Offset): Promise<RestartPoint | undefined>;
  close(): void;
}
