/**
 * The storage module's interface to the rest of a broker: one `Logs` per incarnation and one
 * `PartitionLog` per replica. `LevelLogs` and `LevelPartitionLog` implement them on the ports.
 *
 * `append` synchronously puts a batch into the tail cache and the writer's queue, and advances
 * `logEndOffset`. One write is in flight at a time, and batches that arrive during it go into the
 * next one (group commit). `durableEndOffset` advances when a write completes.
 */

import type { FileRange } from "../../core/base/file-range.ts";
import type { TopicConfig } from "../../core/config/topic-config.ts";
import type { OttlaError } from "../../core/model/errors.ts";
import type {
  BrokerEpoch,
  ClusterId,
  DirectoryId,
  LeaderEpoch,
  Offset,
  PartitionIndex,
  ProducerId,
  TopicId,
  TopicPartition,
} from "../../core/model/ids.ts";
import type { JobHold } from "../../core/queue/holds.ts";
import type { Batch } from "../../core/record/batch.ts";
import type { AppendTimes } from "../../core/replica/append-times.ts";
import type { CleanedOffsets } from "../../core/replica/cleaned-offsets.ts";
import type { LeaderEpochs } from "../../core/replica/leader-epochs.ts";
import type { ProducerState, ProducerStates } from "../../core/replica/producer-states.ts";
import type { AbortedIndex } from "../../core/replica/transaction-index.ts";

export interface Logs {
  /** The paths of the directories whose drive was dead at the start, or is failing. */
  readonly offlineDirectories: readonly string[];
  /** The paths of the directories that refuse appends for lack of space. */
  readonly fullDirectories: readonly string[];
  /** Identity of each `log.dirs` entry that could be opened, in order. */
  readonly directories: readonly DirectoryId[];
  /** Undefined in an empty directory; written once by `adoptCluster`. */
  readonly clusterId: ClusterId | undefined;
  /** The epoch in the clean-shutdown marker, or -1 if the last shutdown was unclean. */
  readonly cleanShutdownEpoch: BrokerEpoch;
  /** Replicas that are missing some or all of the data below their durable mark. */
  readonly lostReplicas: readonly TopicPartition[];
  /** The replicas on disk. */
  readonly replicas: readonly LocalReplica[];
  /**
   * Verifies every log that is not marked clean. A defect above the durable mark is truncated, and
   * a log with a defect below it is left for `open` to handle. The result is also logged.
   */
  recover(): Promise<RecoveryReport>;
  /** Records that the directories belong to this cluster. Rejects with INCONSISTENT_CLUSTER_ID. */
  adoptCluster(clusterId: ClusterId): Promise<void>;
  /**
   * Opens the replica's log, creating it in the least loaded directory if necessary. An offline log
   * is closed, reopened and verified. The result is then a new object without listeners, and
   * `lostReplicas` may have grown. Rejects with the storage error while the disk keeps failing; the
   * caller should retry later.
   *
   * A damaged or persistently unreadable log is quarantined and replaced by an empty one once
   * `isRebuildable` (default: false) reports that another replica leads. Until then this rejects,
   * because the remaining data may be the only copy.
   *
   * A new log is stored with `inheritedProducersBelow` (see `ProducerStates.inherit`).
   */
  open(
    replica: ReplicaName,
    config: TopicConfig,
    isRebuildable?: () => boolean,
    inheritedProducersBelow?: ProducerId,
  ): Promise<PartitionLog>;
  /** Whether the replica ended below its durable mark when it was last opened or verified. */
  isLost(replica: TopicPartition): boolean;
  /** Closes and removes the replica. Its offsets and data are gone once this resolves. */
  delete(replica: TopicPartition): Promise<void>;
  directoryOf(replica: TopicPartition): DirectoryId | undefined;
  /** The entry of `log.dirs` that holds the replica. */
  pathOf(replica: TopicPartition): string | undefined;
  /**
   * The age in ms of the oldest storage operation in progress. Past a limit, the broker fences
   * itself.
   */
  oldestPendingMs(): number;
  openDatabasesCount(): number;
  /** The free and total space of the file system of each directory that is online. */
  spaces(): Promise<readonly DirectorySpace[]>;
  /**
   * Flushes the logs and writes the marks. With an epoch, it finally writes the clean-shutdown
   * marker.
   */
  close(options: { readonly cleanShutdownEpoch: BrokerEpoch | undefined }): Promise<void>;
}

export interface DirectorySpace {
  readonly directory: string;
  /** Includes `reserveBytes`. */
  readonly freeBytes: number;
  /** The space that the directory holds for metadata. */
  readonly reserveBytes: number;
  readonly totalBytes: number;
  /** Undefined if the file system has no limit. */
  readonly inodes?: { readonly freeCount: number; readonly totalCount: number } | undefined;
}

export interface ReplicaName extends TopicPartition {
  readonly topic: string;
}

export interface LocalReplica extends ReplicaName {
  readonly directoryId: DirectoryId;
}

export interface RecoveryReport {
  readonly verified: number;
  readonly truncated: readonly {
    readonly replica: ReplicaName;
    readonly from: Offset;
    readonly to: Offset;
  }[];
  /** Logs with a defect below the durable mark. They are not opened in this state. */
  readonly damaged: readonly { readonly replica: ReplicaName; readonly reason: string }[];
}

export interface PartitionLog {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** First offset that may be read here. In a tiered partition, clients see an earlier start. */
  readonly logStartOffset: Offset;
  /** One past the last batch appended, durable or not. */
  readonly logEndOffset: Offset;
  /** One past the last durable batch: fsynced or, in the relaxed profile, written. */
  readonly durableEndOffset: Offset;
  /** The last saved high watermark, from which a restarted replica begins. */
  readonly savedHighWatermark: Offset;
  readonly sizeBytes: number;
  readonly config: TopicConfig;
  readonly segmentsCount: number;
  /** Oldest first. The last one is active. */
  readonly segments: readonly SegmentExtent[];
  /** State derived from the batches. `append` and `truncateTo` keep it up to date. */
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  /**
   * The aborted transactions that may still have records in the log. Take it before an asynchronous
   * read: retention and compaction replace it with a shorter one.
   */
  readonly aborted: AbortedIndex;
  readonly compaction: CleanedOffsets & CleaningControl;
  /** Bytes that are queued for writing. */
  readonly queuedBytes: number;
  /** The error that took the replica offline. Undefined while it is online. */
  readonly failure: OttlaError | undefined;
  /** The error that `append` throws while the disk is full. */
  readonly diskFull: OttlaError | undefined;

  /** Called after `durableEndOffset` has advanced. */
  onDurable: () => void;
  /** Called once, when a storage error took the log offline; nothing is accepted after it. */
  onFailure: (error: OttlaError) => void;

  /**
   * Appends validated batches that have their offset and epoch and continue at `logEndOffset`. The
   * log owns the bytes from then on. Throws KAFKA_STORAGE_ERROR if the log is offline, CLOSED,
   * DISK_FULL while free space is below the reserve, or THROTTLING_QUOTA_EXCEEDED if more than
   * LIMITS.appendQueueBytes would be queued. No batch is appended if it throws.
   */
  append(batches: readonly Batch[]): void;
  readonly appendTimes: AppendTimes;
  /** The times are durable before any batch that is appended later. */
  setAppendTimes(times: AppendTimes): void;
  /**
   * Reads whole batches below `upTo`, starting with the one that holds `from`: about `maxBytes`,
   * but at least one batch. The result is empty if `from >= upTo`, and synchronous if the tail
   * cache has the batches. Throws or rejects with OFFSET_OUT_OF_RANGE outside the log, DISK_FULL if
   * there is no space to open the segment, KAFKA_STORAGE_ERROR, or CORRUPT_MESSAGE if a stored
   * batch fails its CRC, which takes the log offline.
   */
  read(from: Offset, limits: ReadLimits): readonly Batch[] | Promise<readonly Batch[]>;
  /**
   * The place of batches that a read with `takesRanges` has recently checked. They begin exactly at
   * `from`, fill at least half of `maxBytes`, and leave a backlog below `upTo`. Throws as `read`.
   */
  locate?(from: Offset, limits: ReadLimits): readonly FileRange[] | undefined;
  /**
   * The first offset of the oldest transaction whose marker is not below `highWatermark`, or else
   * `highWatermark`. It is below the log start if a deletion has passed such a transaction.
   */
  decidedEnd(highWatermark: Offset): Offset;
  /** `decidedEnd` for clients: it is kept between the log start and `highWatermark`. */
  lastStableOffset(highWatermark: Offset): Offset;
  /** Removes everything at and above `offset`, durably. Nothing is appended meanwhile. */
  truncateTo(offset: Offset): Promise<void>;
  /**
   * Empties the log so that it starts and ends at `offset`, when the leader's log start has passed
   * this replica. `producers` replaces the producer states (default: none).
   */
  resetTo(offset: Offset, producers?: readonly ProducerState[]): Promise<void>;
  /** Calls of `resetTo` since the log was opened. State that was derived from it is void after one. */
  readonly resetsCount: number;
  /**
   * Advances the log start, for DeleteRecords or to follow the leader, and drops the segments below
   * it. The part of a segment that is below it is freed in the background, if it is large enough.
   */
  raiseLogStart(offset: Offset): Promise<void>;
  /**
   * Deleted batches stay on the disk from the offset that `needed` returns, until the log is reopened.
   * Retention frees them later. The offset may fall only as far as the log start.
   */
  keepFrom(needed: () => Offset): void;
  /** The first offset that a read with `includesKept` accepts. At most the log start. */
  readonly keptStartOffset: Offset;
  readonly isDiskFull: boolean;
  /** Delays `retention.ms` and compaction for the records that queues have not finished. */
  readonly jobHold: JobHold;
  /** The oldest segments that `retention.ms` would drop without a hold. */
  expiredSegments(nowMs: number): readonly SegmentExtent[];
  /** First record with a timestamp >= `timestamp`, below `upTo`; undefined if there is none. */
  offsetForTimestamp(timestamp: number, upTo: Offset): Promise<TimestampedOffset | undefined>;
  /** The record with the largest timestamp below `upTo`. */
  offsetOfMaxTimestamp(upTo: Offset): Promise<TimestampedOffset | undefined>;
  /**
   * Saves the high watermark, capped at `durableEndOffset`. It becomes durable within about a
   * second.
   */
  saveHighWatermark(highWatermark: Offset): void;
  /** A hint that followers still need the batches from `offset` on. Infinity withdraws it. */
  keepCachedFrom?(offset: Offset): void;
  /**
   * Rolls by `segment.ms`, and drops segments below `highWatermark` that exceed `limits`. Default: the
   * topic's retention.ms and .bytes.
   */
  applyRetention(nowMs: number, highWatermark: Offset, limits?: RetentionLimits): Promise<void>;
  configure(config: TopicConfig): void;
  /** Settles when everything appended so far is fsynced. */
  flush(): Promise<void>;
}

export interface SegmentExtent {
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
  readonly sizeBytes: number;
}

/** What a copy of a compacted log needs of the log cleaner. */
export interface CleaningControl {
  /** No cleaning begins beyond the offset that this returns. */
  limit: () => Offset;
  /** The same for a mirror, which may be rewound to its cut. Retention and uploads stop there too. */
  heldFrom: () => Offset;
  /** The highest offset that a cleaning may have looked at since the log was opened. */
  readonly reachedOffset: Offset;
  /** Rises whenever segments are replaced. */
  readonly swapsCount: number;
  /**
   * Begins no cleaning until `read` settles. It takes two cleanings to remove a record and then its
   * tombstone or marker, so a reader that sees the record also sees what ends it.
   */
  pausedDuring(read: () => Promise<void>): Promise<void>;
  /** Aborts the running cleaning, if any, and waits for it to end. */
  stop(): Promise<void>;
}

export interface RetentionLimits extends Pick<TopicConfig, "retentionMs" | "retentionBytes"> {
  /** Later records stay. An expired active segment is still rolled, which makes its upload due. */
  readonly upTo: Offset;
}

/** Allows the log to overwrite the bytes of batches that it has returned. A second call does nothing. */
export type Release = () => void;

export interface ReadLimits {
  readonly maxBytes: number;
  /** Exclusive. */
  readonly upTo: Offset;
  /** See `PartitionLog.keepFrom`. */
  readonly includesKept?: boolean;
  /** The reader only passes the bytes on, so the result may have runs (record/runs.ts). */
  readonly takesRuns?: boolean;
  /** The reader also uses `PartitionLog.locate`. */
  readonly takesRanges?: boolean | undefined;
  /** A follower's read does not queue behind those of consumers. Its stream limits such reads. */
  readonly isForFollower?: boolean;
  /** Called if the result may be in reusable buffers. Its bytes stay valid until `release` is called. */
  readonly onLent?: ((release: Release) => void) | undefined;
}

export interface TimestampedOffset {
  readonly offset: Offset;
  readonly timestamp: number;
  readonly leaderEpoch: LeaderEpoch;
}
