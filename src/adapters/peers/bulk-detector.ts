/** Tells whether a stream carries enough large messages to be worth a thread. */

/** Handing a smaller message to the event loop costs about as much as receiving it there. */
const LARGE_BYTES = 64 * 1024;
/** Each change costs a reconnection, so a short burst or pause must not cause one. */
const BEGINS = { windowMs: 2_000, bytesPerMs: 5_000 } as const;
const ENDS = { windowMs: 20_000, bytesPerMs: 1_000 } as const;

export class BulkDetector {
  #isBulk: boolean;
  #sinceMs: number;
  #bytes = 0;

  constructor(isBulk: boolean, nowMs: number) {
    this.#isBulk = isBulk;
    this.#sinceMs = nowMs;
  }

  get isBulk(): boolean {
    return this.#isBulk;
  }

  onMessage(sizeBytes: number, nowMs: number): void {
    if (sizeBytes >= LARGE_BYTES) this.#bytes += sizeBytes;
    const { windowMs, bytesPerMs } = this.#isBulk ? ENDS : BEGINS;
    const elapsedMs = nowMs - this.#sinceMs;
    if (elapsedMs < windowMs) return;
    this.#isBulk = this.#bytes >= bytesPerMs * elapsedMs;
    this.#sinceMs = nowMs;
    this.#bytes = 0;
  }
}
