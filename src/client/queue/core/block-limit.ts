/**
 * Limits the jobs of a member that has lost locks to a blocked event loop. Handlers that resume in one
 * turn of the loop block one after another, and Node writes no renewal to its socket between them.
 */

/** Shares of the lock's duration: a block that lowers the limit, the aim, and one that lets it double. */
const BLOCK = { long: 0.75, wanted: 0.5, short: 0.25 } as const;
/** After a long block, the limit applies for this long while leaders say whether the locks have held. */
const VERDICT_MS = 3_000;
/** The limit also doubles after this many lock durations in which too few jobs have ended. */
const IDLE_LOCKS = 10;

export class BlockLimit {
  lockDurationMs = Infinity;
  /** Whether a long block has cost a lock, and the member has not recovered yet. */
  isActive = false;
  /** The length of the last long block. */
  blockedMs = 0;
  jobsCount = Infinity;
  /** The most jobs that were held in a long block. The limit ends above this number. */
  #peakCount = 0;
  #blockEndMs = -Infinity;
  #calmSinceMs = 0;
  #finishedCount = 0;
  #hasLost = false;
  /** Whether any block has followed the last long one. If not, the process was probably just paused. */
  #hasBlockedAgain = false;

  onBlocked(blockedMs: number, heldCount: number, nowMs: number): void {
    const share = blockedMs / this.lockDurationMs;
    this.#hasBlockedAgain = true;
    if (share < BLOCK.short || heldCount === 0) return;
    this.#beginCalm(nowMs);
    if (share < BLOCK.long) return;
    this.#hasBlockedAgain = this.isActive;
    this.blockedMs = blockedMs;
    this.#blockEndMs = nowMs;
    this.#peakCount = Math.max(heldCount, this.isActive ? this.#peakCount : 0);
    const fittingCount = Math.max(1, Math.floor((heldCount * BLOCK.wanted) / share));
    this.jobsCount = this.#peakCount === 1 ? Infinity : fittingCount;
  }

  onEnded(isLost: boolean): void {
    if (isLost) this.#hasLost = true;
    else this.#finishedCount++;
  }

  /** Returns how many records the member may hold now. */
  advance(nowMs: number): number {
    const sinceBlockMs = nowMs - this.#blockEndMs;
    this.isActive ||= this.#hasLost && sinceBlockMs < this.lockDurationMs;
    this.#hasLost = false;
    if (!this.isActive) return sinceBlockMs < VERDICT_MS ? this.jobsCount : Infinity;
    const isTried = this.#finishedCount >= this.jobsCount;
    const locksCount = isTried ? 1 : IDLE_LOCKS;
    if (nowMs - this.#calmSinceMs >= locksCount * this.lockDurationMs) {
      this.#beginCalm(nowMs);
      this.isActive = this.jobsCount < this.#peakCount && (this.#hasBlockedAgain || !isTried);
      this.jobsCount *= this.isActive ? 2 : Infinity;
    }
    return this.jobsCount;
  }

  #beginCalm(nowMs: number): void {
    this.#calmSinceMs = nowMs;
    this.#finishedCount = 0;
  }
}
