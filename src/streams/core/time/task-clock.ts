/** A task's position on one timeline, and how the running batch advances it. */
import { NO_TIME } from "./input.ts";

/** A point in a batch. */
export interface Moment {
  /** The index of the input record that it belongs to or precedes, or -1. */
  readonly input: number;
  readonly positionMs: number;
}

export class TaskClock {
  readonly timeline: number;
  /** Whether other tasks' progress moves it, in jumps that are no gaps in the input. */
  readonly isLinked: boolean;
  /** The positions before and after the batch. */
  startMs = NO_TIME;
  endMs = NO_TIME;
  /** Where the clock was heading when a batch had to end early. */
  goalMs = NO_TIME;
  /** An advance that stays below this position changes no result. Each batch resets it. */
  dueMs = NO_TIME;
  #advances: Moment[] = [];

  constructor(timeline: number, isLinked: boolean) {
    this.isLinked = isLinked;
    this.timeline = timeline;
  }

  begin(): void {
    this.startMs = this.endMs;
    this.dueMs = NO_TIME;
    this.#advances = [];
  }

  advance(input: number, positionMs: number): void {
    if (positionMs <= this.endMs) return;
    this.endMs = positionMs;
    this.#advances.push({ input, positionMs });
  }

  /** Call it between batches. */
  rewind(positionMs: number): void {
    this.endMs = Math.min(this.endMs, positionMs);
  }

  /** Takes back the advances from this input on. */
  undo(input: number): void {
    this.#advances = this.#advances.filter((each) => each.input < input);
    this.endMs = this.#advances.at(-1)?.positionMs ?? this.startMs;
  }

  /** An event of an earlier stage can be ahead of this clock. */
  clamp(positionMs: number): number {
    return Math.max(this.startMs, Math.min(positionMs, this.endMs));
  }

  /** The advance that reaches a position. */
  reaching(positionMs: number): Moment {
    if (positionMs <= this.startMs) return { input: -1, positionMs: this.startMs };
    let low = 0;
    for (let high = this.#advances.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#advances[middle]!.positionMs < positionMs) low = middle + 1;
      else high = middle;
    }
    return this.#advances[low] ?? { input: Number.MAX_SAFE_INTEGER, positionMs: this.endMs };
  }
}

/** A step's event time is its clock minus the longest that the steps before it can hold a result. */
export interface StepTime {
  readonly clock: TaskClock;
  readonly delayMs: number;
  /** Set for timers and the steps after them: how far past the clock `closeAfterIdleMs` can take them. */
  readonly idleReachMs?: number | undefined;
  /** The position that `closeAfterIdleMs` must not pass in the running batch. */
  readonly idleLimitMs?: () => number;
}
