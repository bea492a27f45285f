/** When a partition may next call one of the clusters, and the error that it keeps getting there. */
const RETRY_MS = 200;
const PAUSE_MS = 1_000;
/** Shorter failures are leader changes. */
const PROBLEM_MS = 5_000;

export class Retries {
  #dueMs = -Infinity;
  #failure: { readonly message: string; readonly sinceMs: number } | undefined;

  isDue(nowMs: number): boolean {
    return nowMs >= this.#dueMs;
  }

  problem(nowMs: number): string | undefined {
    const failure = this.#failure;
    return failure && nowMs - failure.sinceMs >= PROBLEM_MS ? failure.message : undefined;
  }

  onFailed(message: string, nowMs: number): void {
    this.#failure = { message, sinceMs: this.#failure?.sinceMs ?? nowMs };
    this.#dueMs = nowMs + (this.problem(nowMs) === undefined ? RETRY_MS : PAUSE_MS);
  }

  onSucceeded(): void {
    this.#failure = undefined;
  }

  pause(nowMs: number): void {
    this.#dueMs = nowMs + PAUSE_MS;
  }
}
