/** Slow backups, or backups that follow each other without a pause, must not stop retention for good. */
export const HOLD_MS = 3_600_000;

/**
 * Decides whether one replica's retention waits for a running backup. It waits until the backup ends,
 * because another attempt may need the records again.
 */
export class RetentionHold {
  #sinceMs: number | undefined;
  /** The backup that retention no longer waits for. */
  #overdueId: string | undefined;

  /** Called at each retention check. `backupId` is undefined if no backup is running. */
  isHeld(backupId: string | undefined, isDiskFull: boolean, nowMs: number): boolean {
    this.#sinceMs ??= nowMs;
    if (nowMs - this.#sinceMs >= HOLD_MS) this.#overdueId = backupId;
    const isHeld = backupId !== undefined && backupId !== this.#overdueId && !isDiskFull;
    if (!isHeld) this.#sinceMs = undefined;
    return isHeld;
  }
}
