/** The types of the Admin's calls for backups. */
import type { ErrorCode } from "../../core/model/errors.ts";
import type { CallOptions } from "./types.ts";

/** A consistent cut of a cluster in the object store. */
export interface RestorePoint {
  /** Such as `20260301T120000.000Z-3fa9`. Ids sort by time. */
  readonly id: string;
  readonly clusterId: string;
  readonly createdMs: number;
  readonly metadataVersion: number;
  readonly topicsCount: number;
  readonly partitionsCount: number;
  /** The size of the point's records. Points share the objects that they have in common. */
  readonly sizeBytes: number;
  /** Why the point is not complete and consistent, or null if it is. */
  readonly incomplete: string | null;
}

export interface BackupStatus {
  /** `remote.log.storage.url`, or null if the broker that answered has none. */
  readonly storeUrl: string | null;
  /** `backup.interval.ms`. 0 means that there is no schedule. */
  readonly intervalMs: number;
  /** `backup.retention.ms`. -1 means unlimited. */
  readonly retentionMs: number;
  readonly running: { readonly id: string; readonly startedMs: number } | null;
  /** The point of the last backup that stored one. */
  readonly last: RestorePoint | null;
  /** The time of the newest complete point. */
  readonly lastCompleteMs: number | null;
  /** Set if the last backup stored no point. */
  readonly failure: {
    readonly id: string;
    readonly atMs: number;
    readonly code: ErrorCode;
    readonly message: string;
  } | null;
  /** Whether the schedule has missed a complete point by more than one interval. */
  readonly late: boolean;
}

export interface RestorePoints {
  /** Oldest first. */
  readonly points: readonly RestorePoint[];
  /** The ids of points whose summary cannot be read. */
  readonly damaged: readonly string[];
}

export interface BackupVerification {
  readonly point: string;
  /** The objects with records that were read, and their size. */
  readonly objectsCount: number;
  readonly sizeBytes: number;
  /** The missing and damaged objects. Empty if the point is intact. */
  readonly damaged: readonly { readonly key: string; readonly message: string }[];
}

export interface VerifyBackupOptions extends CallOptions {
  /** Default: the newest point. */
  readonly point?: string | undefined;
  /** Called every few seconds with the result so far. */
  readonly onProgress?: ((soFar: BackupVerification) => void) | undefined;
}

export interface BackupStart extends BackupStatus {
  /** False if a backup was already running. Its point may lack the latest records. */
  readonly started: boolean;
}
