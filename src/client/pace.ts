/**
 * The step between two calls of the application's code, in every loop of a client:
 *
 *     if (pace.isSpent()) await pace.next();
 *
 * Awaiting a synchronous handler does not turn the event loop, so without this step a backlog would
 * stop timers, heartbeats and signals. After `next`, a loop checks again whether it was closed.
 */
import type { Clock, Timers } from "../ports/clock.ts";

/** How long calls may follow each other without a turn of the event loop. */
const BUDGET_MS = 10;
/** A heartbeat needs several turns, so a long block is followed by a pause in proportion to it. */
const PAUSE = { share: 0.02, mostMs: 100 } as const;

export interface PaceHost {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "sleep" | "yield">;
}

export class Pace {
  readonly #host: PaceHost;
  /** When the first call since the last turn was made. */
  #sinceMs: number | undefined;
  #renewed: Promise<void> = Promise.resolve();
  readonly #line: (() => void)[] = [];
  #isServing = false;
  #isClosed = false;

  constructor(host: PaceHost) {
    this.#host = host;
  }

  isSpent(nowMs: number = this.#host.clock.monotonicMs()): boolean {
    if (this.#isClosed) return false;
    if (this.#sinceMs !== undefined) return nowMs - this.#sinceMs >= BUDGET_MS;
    this.#sinceMs = nowMs;
    this.#renewed = this.#renew(nowMs);
    return false;
  }

  /** Callers continue in order, one in each turn. Together, their calls could block for long again. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#line.push(resolve);
      if (!this.#isServing) void this.#serve();
    });
  }

  /** No loop waits any more, so each ends before a timer of the application can meet the closed client. */
  close(): void {
    this.#isClosed = true;
    for (const resume of this.#line.splice(0)) resume();
  }

  async #serve(): Promise<void> {
    this.#isServing = true;
    while (this.#line.length > 0) {
      await this.#renewed;
      if (!this.isSpent()) this.#line.shift()?.();
    }
    this.#isServing = false;
  }

  async #renew(sinceMs: number): Promise<void> {
    const { clock, timers } = this.#host;
    await timers.yield();
    const pauseMs = Math.floor((clock.monotonicMs() - sinceMs) * PAUSE.share);
    if (pauseMs > 0) await timers.sleep(Math.min(pauseMs, PAUSE.mostMs));
    this.#sinceMs = undefined;
  }
}
