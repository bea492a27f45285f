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
  /** Whether its body awaits `close`, and so cannot finish before it. */
  awaitsClose?: boolean;
}

export class Loops {
  /** The `for await` loops that have not ended. */
  readonly active = new Set<Loop>();
  /** Records that were unsettled when their loop asked for the next. Their jobs run beside the loop. */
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

  /** Counts the jobs that can finish, in the bodies of `for await` loops and beside them. */
  jobsCount(begun: readonly HeldRecord[]): number {
    const beside = begun.filter((record) => this.#passed.get(record)?.places.length);
    return this.busy().filter(({ awaitsClose }) => awaitsClose !== true).length + beside.length;
  }

  /** Whether the record's job may go on after `close` or a signal has ended its loop. */
  isOutlivedBy(record: HeldRecord): boolean {
    const loop = this.#passed.get(record);
    return loop !== undefined && loop.isLeft !== true;
  }
}
