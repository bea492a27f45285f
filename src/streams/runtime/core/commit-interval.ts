/**
 * Processing pauses for each commit, and each commit writes every changed row. Behind a backlog,
 * results are late anyway, so longer transactions deliver them sooner.
 */
export class CommitInterval {
  readonly #minMs: number;
  readonly #maxMs: number;
  #currentMs: number;
  #processed = 0;

  constructor(minMs: number, maxMs: number) {
    this.#minMs = minMs;
    this.#maxMs = maxMs;
    this.#currentMs = minMs;
  }

  /** Call it once for each transaction. `processed` counts all committed records so far. */
  next(processed: number, lag: number): number {
    const last = processed - this.#processed;
    this.#processed = processed;
    const fillsTwo = last > 0 && lag > 2 * last;
    this.#currentMs = fillsTwo ? Math.min(2 * this.#currentMs, this.#maxMs) : this.#minMs;
    return this.#currentMs;
  }
}
