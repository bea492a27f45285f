/**
 * Lets at most `max` handlers start in any period of `durationMs`. A worker gets its permit before
 * it asks for a record, so it withholds no record from other workers while it waits.
 */
import { abortable } from "../abort.ts";
import { ChangeSignal } from "../change-signal.ts";

export interface RateLimit {
  /** How many handlers may start within `durationMs`. */
  readonly max: number;
  readonly durationMs: number;
}

export interface RateClock {
  nowMs(): number;
  sleep(durationMs: number, signal: AbortSignal): Promise<void>;
}

export class RateLimiter {
  readonly #limit: RateLimit;
  readonly #clock: RateClock;
  readonly #signal: AbortSignal;
  readonly #used = new ChangeSignal();
  /** When each used permit is free again, in ascending order. */
  readonly #freeAtMs: number[] = [];
  #heldCount = 0;
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(limit: RateLimit, clock: RateClock, signal: AbortSignal) {
    this.#limit = limit;
    this.#clock = clock;
    this.#signal = signal;
  }

  /** Whether every permit of the current period is used. */
  get isSpent(): boolean {
    return (this.#freeAtMs.at(-this.#limit.max) ?? 0) > this.#clock.nowMs();
  }

  /** Resolves with false if the signal has aborted. Callers take turns, so only one has a timer. */
  acquire(): Promise<boolean> {
    const turn = this.#lastTurn.then(() => this.#wait());
    this.#lastTurn = turn;
    return turn;
  }

  /** The holder of a permit starts its handler now. */
  use(): void {
    this.#heldCount--;
    this.#freeAtMs.push(this.#clock.nowMs() + this.#limit.durationMs);
    this.#used.notify();
  }

  async #wait(): Promise<boolean> {
    const freeAtMs = this.#freeAtMs;
    const signal = this.#signal;
    while (!signal.aborted) {
      const nowMs = this.#clock.nowMs();
      while ((freeAtMs[0] ?? Infinity) <= nowMs) freeAtMs.shift();
      if (this.#heldCount + freeAtMs.length < this.#limit.max) {
        this.#heldCount++;
        return true;
      }
      const [firstMs] = freeAtMs;
      const next =
        firstMs === undefined
          ? abortable(this.#used.next, signal)
          : this.#clock.sleep(Math.ceil(firstMs - nowMs), signal);
      await next.catch(() => undefined);
    }
    return false;
  }
}
