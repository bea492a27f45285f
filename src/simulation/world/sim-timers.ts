/** Clock and timers of one incarnation, on the world's virtual time. */
import { onAbort } from "../../adapters/system/on-abort.ts";
import { assert } from "../../core/base/assert.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Clock, Timer, Timers } from "../../ports/clock.ts";
import type { Incarnation, PacedTimer } from "./sim-node.ts";
import type { Scheduled } from "./world.ts";

export { WALL_EPOCH_MS } from "./machine-clock.ts";

/** Less than this is the rounding of whole microseconds. */
const GRAIN_MS = 0.002;
/** Whole microseconds of a year are exact: who waits longer looks at its clock once a year. */
const SCHEDULED_MS_MAX = 365 * 86_400_000;

export class SimClock implements Clock {
  readonly #incarnation: Incarnation;
  readonly #startMs: number;

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
    // Each machine counts from somewhere else: nobody may compare two machines' monotonic times.
    this.#startMs = incarnation.node.name.length * 1_000 + incarnation.boot * 100_000;
  }

  monotonicMs(): number {
    return this.#startMs + this.#incarnation.node.clock.monotonicMs;
  }

  wallMs(): number {
    return this.#incarnation.node.clock.wallMs;
  }
}

export class SimTimers implements Timers {
  readonly #incarnation: Incarnation;

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
  }

  after(delayMs: number, callback: () => void): Timer {
    checkDelay(delayMs);
    return new SimTimer(this.#incarnation, delayMs, callback);
  }

  every(periodMs: number, callback: () => void): Timer {
    checkDelay(periodMs);
    let cancelled = false;
    let timer: Timer | undefined;
    const arm = (): void => {
      timer = this.after(periodMs, () => {
        arm();
        callback();
      });
      if (cancelled) timer.cancel();
    };
    arm();
    return {
      cancel() {
        cancelled = true;
        timer?.cancel();
      },
    };
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(aborted());
        return;
      }
      const abort = (): void => {
        timer.cancel();
        if (this.#incarnation.alive) reject(aborted());
      };
      const timer = this.after(delayMs, () => {
        forget?.();
        resolve();
      });
      const forget = signal === undefined ? undefined : onAbort(signal, abort);
    });
  }

  yield(): Promise<void> {
    return this.#incarnation.promise(0, "compute", "yield", () => {});
  }
}

/** Waits by its machine's clock, which may change its pace meanwhile. */
class SimTimer implements Timer, PacedTimer {
  readonly #incarnation: Incarnation;
  /** Undefined once it has fired or was cancelled. */
  #callback: (() => void) | undefined;
  readonly #dueMs: number;
  #scheduled: Scheduled | undefined;

  constructor(incarnation: Incarnation, delayMs: number, callback: () => void) {
    this.#incarnation = incarnation;
    this.#callback = callback;
    incarnation.timerSet(this);
    // A real timer has a grain of a millisecond.
    const waitMs = Math.max(1, delayMs);
    this.#dueMs = incarnation.node.clock.monotonicMs + waitMs;
    this.#wait(waitMs);
  }

  get waits(): boolean {
    return this.#callback !== undefined;
  }

  cancel(): void {
    if (this.#scheduled === undefined) return;
    this.#scheduled.cancel();
    this.#forget();
  }

  /** What is due by now waits for nothing but its turn. */
  retime(): void {
    const leftMs = this.#dueMs - this.#incarnation.node.clock.monotonicMs;
    if (leftMs <= GRAIN_MS) return;
    this.#scheduled?.cancel();
    this.#wait(leftMs);
  }

  #wait(waitMs: number): void {
    const incarnation = this.#incarnation;
    const trueMs = incarnation.node.clock.trueMs(Math.min(waitMs, SCHEDULED_MS_MAX));
    this.#scheduled = incarnation.later(trueMs, "timer", "timer", () => {
      const leftMs = this.#dueMs - incarnation.node.clock.monotonicMs;
      if (leftMs > GRAIN_MS) {
        this.#wait(leftMs);
        return;
      }
      const callback = this.#callback;
      this.#forget();
      callback?.();
    });
  }

  #forget(): void {
    this.#scheduled = undefined;
    this.#callback = undefined;
    this.#incarnation.timersCount--;
  }
}

function aborted(): OttlaError {
  return new OttlaError("ABORTED", "the sleep was aborted");
}

function checkDelay(delayMs: number): void {
  assert(delayMs >= 0, `timer of ${delayMs} ms; it must be 0 or more`);
}
