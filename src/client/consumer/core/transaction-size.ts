/**
 * How many records one transaction of `transform` may send. Input that was fetched ahead is handled in
 * an instant. On a slow link its output would outlast the transaction's timeout, on every attempt.
 */

/** The share of the transaction's timeout that waiting for the output may take. */
const TARGET_SHARE = 1 / 4;

export class TransactionSize {
  #limitCount = Number.POSITIVE_INFINITY;

  isReached(recordsCount: number): boolean {
    return recordsCount >= this.#limitCount;
  }

  /** `endingMs` is the time from the transaction's last input to its commit or abort. */
  onEnded(recordsCount: number, endingMs: number, timeoutMs: number): void {
    const targetMs = timeoutMs * TARGET_SHARE;
    if (endingMs <= targetMs && !this.isReached(recordsCount)) return;
    this.#limitCount = Math.max(1, Math.floor((recordsCount * targetMs) / Math.max(1, endingMs)));
  }
}
