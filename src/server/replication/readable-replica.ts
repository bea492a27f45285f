/**
 * A replica that consumers can read from: the leader or a follower (KIP-392). It exposes the
 * records below the high watermark that it knows, and notifies its readers when that advances.
 */
import type { ErrorCode } from "../../core/model/errors.ts";
import type { LeaderEpoch, Offset } from "../../core/model/ids.ts";
import type { PartitionLog, ReplicaName } from "../storage/log-api.ts";
import type { UnifiedLog } from "./unified-log.ts";

/** A consumer's fetch or a follower's feed, which is notified when there may be more to read. */
export interface LeaderListener {
  /** Called when the high watermark or the log start has advanced, or a remote read is ready. */
  onWatermark(): void;
  /** Called when the replica loses its role. No other call follows. */
  onLeaderGone(error: ErrorCode): void;
  /** Of a share partition: how many records it has locked for this group's members. */
  lockedCountOf?(groupId: string): number;
}

export interface ReadableReplica {
  readonly name: ReplicaName;
  /** The local log. */
  readonly log: PartitionLog;
  /** The log with its tiered records. Clients read this one. */
  readonly unifiedLog: UnifiedLog;
  /** The leader epoch in which this replica leads or follows. */
  readonly leaderEpoch: LeaderEpoch;
  /** True once the role or the leader has changed and the readers have been notified. */
  readonly closed: boolean;
  readonly highWatermark: Offset;
  addReader(reader: LeaderListener): void;
  removeReader(reader: LeaderListener): void;
}
