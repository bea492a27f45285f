/** Tracks whether the application asks for messages within `maxPollIntervalMs` (KIP-62). */
export class PollTimer {
  readonly #maxPollIntervalMs: number;
  #polledMs = 0;
  #pulls = -1;
  #waiting = true;
  #wasAsking = false;

  constructor(maxPollIntervalMs: number) {
    this.#maxPollIntervalMs = maxPollIntervalMs;
  }

  /** When the member must leave its group, unless the application polls first. */
  get expiresAtMs(): number {
    return this.#waiting ? Number.POSITIVE_INFINITY : this.#polledMs + this.#maxPollIntervalMs;
  }

  restart(nowMs: number): void {
    this.#polledMs = nowMs;
  }

  /** Takes the arguments of `Membership.onProgress`. Returns whether the application has polled. */
  onProgress(pulls: number, waiting: boolean, nowMs: number, busySinceMs?: number): boolean {
    const aliveMs = busySinceMs ?? nowMs;
    const stuck = nowMs - aliveMs >= this.#maxPollIntervalMs;
    const moved = !stuck && (waiting || pulls !== this.#pulls);
    this.#pulls = pulls;
    this.#waiting = waiting && busySinceMs === undefined;
    // The interval starts when a wait ends with a message, not when the wait was last seen.
    if (moved || this.#wasAsking) this.#polledMs = aliveMs;
    this.#wasAsking = waiting;
    return moved;
  }
}
