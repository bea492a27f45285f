/** A broker's operations for backups. Any broker answers them. */
import type { BackupSettings, Backups } from "../../core/metadata/backups.ts";
import type { SourceCut, TakeCut } from "../../core/metadata/mirror-cuts.ts";
import type { StoredPoints } from "./points.ts";
import type { VerifiedStep, VerifyStep } from "./verify.ts";

export interface BackupStatus extends Backups, BackupSettings {
  /** Null if this broker has no store. */
  readonly storeUrl: string | null;
  readonly late: boolean;
}

/** Without a store, all but `describeBackups` and `takeCut` reject with INVALID_CONFIG. */
export interface BackupApi {
  /** Answers from the metadata, without a call to the store. */
  describeBackups(): BackupStatus;
  /** Does not wait for the backup. While another one is running, it starts nothing. */
  startBackup(id: string, timeoutMs: number): Promise<BackupStatus>;
  /** For a standby. It delays commits for a moment. */
  takeCut(request: TakeCut): Promise<readonly SourceCut[]>;
  listRestorePoints(): Promise<StoredPoints>;
  verifyRestorePoint(step: VerifyStep): Promise<VerifiedStep>;
}
