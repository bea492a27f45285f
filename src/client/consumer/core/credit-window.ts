/** Flow control for one broker's Fetch stream. The broker sends only as many bytes as it has credit for. */
export class CreditWindow {
  readonly sizeBytes: number;
  /** Bytes of the window that are neither granted nor buffered. */
  #freeBytes: number;
  #bufferedBytes: number;
  #excessBytes = 0;

  /**
   * `bufferedBytes` are left over from the broker's earlier streams. They count against the window;
   * otherwise a slow application would buffer one more window after each reconnect.
   */
  constructor(sizeBytes: number, bufferedBytes: number) {
    this.sizeBytes = sizeBytes;
    this.#bufferedBytes = bufferedBytes;
    this.#freeBytes = sizeBytes - bufferedBytes;
  }

  /** Received bytes went into the fetch buffer. */
  onBuffered(sizeBytes: number): void {
    this.#bufferedBytes += sizeBytes;
  }

  /** Received bytes were dropped without being buffered. */
  onDiscarded(sizeBytes: number): void {
    this.#freeBytes += sizeBytes;
  }

  /** Bytes left the fetch buffer. */
  onFreed(sizeBytes: number): void {
    this.#bufferedBytes -= sizeBytes;
    this.#freeBytes += sizeBytes;
  }

  /**
   * Returns the credit to grant: at least a quarter of the window, unless nothing is buffered.
   * `excessBytes` of the buffered bytes do not count at present.
   */
  takeCredit(excessBytes = 0): number {
    this.#freeBytes += excessBytes - this.#excessBytes;
    this.#excessBytes = excessBytes;
    if (this.#freeBytes < this.sizeBytes / 4 && this.#bufferedBytes > 0) return 0;
    const credit = Math.max(0, this.#freeBytes);
    this.#freeBytes -= credit;
    return credit;
  }
}
