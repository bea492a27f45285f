/** Tracks whether the application asks for messages within `maxPollIntervalMs` (KIP-62). */
export class PollTimer {
  readonly #maxPollIntervalMs: number;
  #polledMs = 0;
  #pulls = -1;
  #waiting = true;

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
    if (moved) this.#polledMs = aliveMs;
    return moved;
  }
}
