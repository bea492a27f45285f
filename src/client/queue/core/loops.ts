/** Which records the application's loops work on, so that `close` knows what to wait for and to charge. */
import type { HeldRecord } from "./held-record.ts";
import { type Abandoned, abandon } from "./unsettled.ts";

export interface Loop {
  /** Where the functions with the `for await` are defined. Empty if `next` is called by hand. */
  places: readonly string[];
  /** The latest record, until the loop asks for the next. */
  record?: HeldRecord | undefined;
  /** Whether it has ever moved on from an unsettled record. */
  isConcurrent?: boolean;
  /** How often the iterator's `next` property was read. A native `for await` reads it once. */
  nextReadsCount?: number;
  isEnded?: boolean;
  /** Whether its body left it before any shutdown. An iterator cannot tell a `break` from a throw. */
  isLeft?: boolean;
  /** Whether its body awaits `close`, and so cannot finish before it. */
  awaitsClose?: boolean;
}

/**
 * A batching helper or a pool that calls `next` itself may drop the iterator without `return` at a throw.
 * A transpiled `for await` also reads `next` each time, so that alone does not identify one.
 */
export function hasBody({ isConcurrent, nextReadsCount }: Loop): boolean {
  return isConcurrent !== true || nextReadsCount === 1;
}

export class Loops {
  /** The `for await` loops that have not ended. */
  readonly active = new Set<Loop>();
  readonly #takers = new WeakMap<HeldRecord, Loop>();

  take(loop: Loop, record: HeldRecord): void {
    this.#takers.set(record, loop);
    loop.record = record;
  }

  moveOn(loop: Loop): void {
    if (loop.record?.state === "begun") loop.isConcurrent = true;
    loop.record = undefined;
  }

  /** The loops whose bodies have an unsettled record. */
  busy(): Loop[] {
    return [...this.active].filter(({ record }) => record?.state === "begun");
  }

  /** Counts the jobs that can finish: those in the loops' bodies, and any of `records` beside a loop. */
  jobsCount(records: readonly HeldRecord[] = []): number {
    const beside = records.filter((record) => this.#isPassed(record));
    const latest = this.busy().filter(
      (loop) =>
        loop.awaitsClose !== true &&
        (hasBody(loop) || records.some((record) => record === loop.record)),
    );
    return latest.length + beside.length;
  }

  /** Whether the record's job may go on after `close` or a signal has ended its loop. */
  isOutlivedBy(record: HeldRecord): boolean {
    return this.#isPassed(record) && this.#takers.get(record)?.isLeft !== true;
  }

  /**
   * Of the records that `close` has waited for, those that a loop left unsettled, unless its body is
   * still running. A pool has stopped if one of its jobs has finished and it has not asked for another.
   * A full pool of slow jobs looks the same as a batching helper that has dropped its iterator.
   * `isWithholding`: the worker has kept records from its loops, so a pool may otherwise have been full.
   */
  abandoned(awaited: readonly HeldRecord[], isWithholding: boolean): Abandoned[] {
    const settled = awaited.filter(({ state }) => state !== "begun");
    const freed = new Set(settled.map((record) => this.#takers.get(record)));
    const left = awaited.filter((record) => {
      const loop = this.#takers.get(record);
      if (record.state !== "begun" || loop === undefined) return false;
      return !(this.active.has(loop) && hasBody(loop) && loop.record === record);
    });
    return left.map((record) => {
      const loop = this.#takers.get(record)!;
      const hasStopped = isWithholding
        ? loop.isLeft === true
        : loop.isEnded === true || (!hasBody(loop) && freed.has(loop));
      return abandon(record, hasStopped, left.length === 1);
    });
  }

  /** Whether the record's loop has asked for the next. Its job then runs beside the loop, or is forgotten. */
  #isPassed(record: HeldRecord): boolean {
    const loop = this.#takers.get(record);
    return loop !== undefined && loop.record !== record;
  }
}
