/** Which records the application's loops work on, so that `close` knows what to wait for. */
import type { HeldRecord } from "./held-record.ts";

export interface Loop {
  /** Where the functions with the `for await` are defined. Empty if `next` is called by hand. */
  places: readonly string[];
  /** The latest record, until the loop asks for the next. */
  record?: HeldRecord | undefined;
  /** Whether it has ever moved on from an unsettled record. */
  isConcurrent?: boolean;
  /** Whether it was left before any shutdown. An iterator cannot tell a `break` from a throw. */
  isLeft?: boolean;
  /** Whether `close` was called from outside its body, and so not because its record failed. */
  isInterrupted?: boolean;
  /** Whether its body awaits `close`, and so cannot finish before it. */
  awaitsClose?: boolean;
}

export class Loops {
  /** The `for await` loops that have not ended. */
  readonly active = new Set<Loop>();
  /** Records that were unsettled when their loop asked for the next. Each has a job beside the loop, or is forgotten. */
  readonly #passed = new WeakMap<HeldRecord, Loop>();

  moveOn(loop: Loop): void {
    if (loop.record?.state === "begun") {
      this.#passed.set(loop.record, loop);
      loop.isConcurrent = true;
    }
    loop.record = undefined;
  }

  /** The loops whose bodies have an unsettled record. */
  busy(): Loop[] {
    return [...this.active].filter(({ record }) => record?.state === "begun");
  }

  /** Counts the jobs that can finish: those in the loops' bodies, and any of `records` beside a loop. */
  jobsCount(records: readonly HeldRecord[] = []): number {
    const beside = records.filter((record) => this.#passed.has(record));
    return this.busy().filter(({ awaitsClose }) => awaitsClose !== true).length + beside.length;
  }

  /** Whether the record's job may go on after `close` or a signal has ended its loop. */
  isOutlivedBy(record: HeldRecord): boolean {
    const loop = this.#passed.get(record);
    return loop !== undefined && loop.isLeft !== true;
  }

  /**
   * The records that spend an attempt, because they may have made a loop throw. At first that is only
   * the loop's latest. A batch that fails again includes a retry, and then all its records count.
   */
  blamed(begun: readonly HeldRecord[]): HeldRecord[] {
    const running = new Set(this.busy().map(({ record }) => record));
    const left = begun.filter((record) => !running.has(record) && !this.isOutlivedBy(record));
    if (left.some((record) => record.deliveryCount > 1 || record.isLastDelivery)) return left;
    const latest = left.filter((record) => !this.#passed.has(record));
    return latest.length > 0 ? latest : left.slice(-1);
  }
}
