/**
 * Keeps the copy of a compacted log equivalent to the log. If the cleaner removes a tombstone before it
 * is uploaded, the copy still has the key's older value, and a restore would revive it.
 *
 * Logs are dense, so each removal leaves a batch with fewer records than offsets. A copy may take such a
 * batch only if all of it was read from this log since the last cleaning. Otherwise it begins again. The
 * cleaner waits for uploads, so that this is rare.
 */
import type { Offset } from "../../../core/model/ids.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";

export class CompactionGuard {
  readonly #leader: LeaderReplica;
  /** The log's count of swaps when the latest new copy began. */
  #beganAt: number | undefined;
  #isCommitted = false;
  /** The log's count of swaps when the committed copy was found to have no record that the log lacks. */
  comparedAt: number | undefined;
  /** True from the beginning of a new copy until its upload ends or fails. */
  isCopyingAll = false;

  constructor(leader: LeaderReplica, limit: () => Offset) {
    this.#leader = leader;
    leader.log.compaction.limit = () => {
      if (leader.closed) return Number.POSITIVE_INFINITY;
      return this.isCopyingAll ? 0 : limit();
    };
  }

  /** An offset that no cleaning of these batches has passed, on this replica or on an earlier leader. */
  get cleanedOffset(): Offset {
    const { epochStartOffset: epochStart, log } = this.#leader;
    return Math.max(epochStart, log.compaction.reachedOffset);
  }

  /** Whether the committed copy, or the new one that is being read, may take a compacted batch. */
  isUntouched(copy: "committed" | "new"): boolean {
    const isSame = this.#beganAt === this.#leader.log.compaction.swapsCount;
    return isSame && (copy === "new" || this.#isCommitted);
  }

  /** Whether the committed copy may have records that a cleaning has removed from the log. */
  get mayBeStale(): boolean {
    return this.comparedAt !== this.#leader.log.compaction.swapsCount;
  }

  async beginCopy(): Promise<void> {
    const { config, log } = this.#leader;
    this.isCopyingAll = true;
    this.#isCommitted = false;
    if (config.cleanupPolicy.includes("compact")) await log.compaction.stop();
    this.#beganAt = log.compaction.swapsCount;
  }

  onCopyCommitted(): void {
    this.#isCommitted = true;
    this.comparedAt = this.#beganAt;
  }
}
