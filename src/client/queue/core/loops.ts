/** Which records the application's loops work on, so that `close` knows what to wait for. */
import type { HeldRecord } from "./held-record.ts";

export interface Loop {
  /** Where the functions with the `for await` are defined. Empty if `next` is called by hand. */
  places: readonly string[];
  /** The latest record, until the loop asks for the next. */
  record?: HeldRecord | undefined;
  /** Whether it has ever moved on from an unsettled record. */
  isConcurrent?: boolean;
  /** How often the iterator's `next` property was read. A native `for await` reads it once. */
  nextReadsCount?: number;
  /** Whether a timeout signal ended it. That closes a batch, whereas other signals mean a shutdown. */
  isTimedOut?: boolean;
  /** Whether it was left before any shutdown. An iterator cannot tell a `break` from a throw. */
  isLeft?: boolean;
  /** Whether `close` was called from outside its body, and so not because its record failed. */
  isInterrupted?: boolean;
  /** Whether its body awaits `close`, and so cannot finish before it. */
  awaitsClose?: boolean;
}

/**
 * A batching helper or a pool that calls `next` itself may drop the iterator without `return` at a throw.
 * A transpiled `for await` also reads `next` each time, so that alone does not identify one.
 */
function hasBody({ isConcurrent, nextReadsCount }: Loop): boolean {
  return isConcurrent !== true || nextReadsCount === 1;
}

/** An older broker isolates last deliveries by itself, and cannot postpone them. */
function isLastRetry({ deliveryCount, isLastDelivery, terms }: HeldRecord): boolean {
  return isLastDelivery && deliveryCount > 1 && terms.servesWorkers && terms.keepsDelays;
}

/**
 * The records of a failed batch that get no outcome, because another may have been the cause. As at a
 * worker's death, the broker gives their last attempt back and makes them suspects.
 */
export function spared(blamed: readonly HeldRecord[]): HeldRecord[] {
  return blamed.length > 1
    ? blamed.filter((record) => isLastRetry(record) && !record.isSuspect)
    : [];
}

export class Loops {
  /** The `for await` loops that have not ended. */
  readonly active = new Set<Loop>();
  /** Records that were unsettled when their loop asked for the next. Each has a job beside the loop, or is forgotten. */
  readonly #passed = new WeakMap<HeldRecord, Loop>();
  #lastRetries: HeldRecord[] = [];

  /** Returns false if the record must go back: a suspect's last retry shares its batch with no other. */
  admit(record: HeldRecord): boolean {
    if (!isLastRetry(record)) return true;
    this.#lastRetries = this.#lastRetries.filter(({ state }) => state === "begun");
    const clashes = (other: HeldRecord): boolean =>
      this.#passed.has(other) && (other.isSuspect || record.isSuspect);
    if (this.#lastRetries.some(clashes)) return false;
    this.#lastRetries.push(record);
    return true;
  }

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
    const latest = this.busy().filter(
      (loop) =>
        loop.awaitsClose !== true &&
        (hasBody(loop) || records.some((record) => record === loop.record)),
    );
    return latest.length + beside.length;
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
    const left = begun.filter(
      (record) =>
        !running.has(record) &&
        (!this.isOutlivedBy(record) || this.#passed.get(record)?.isTimedOut === true),
    );
    if (left.some((record) => record.deliveryCount > 1 || record.isLastDelivery)) return left;
    const latest = left.filter((record) => !this.#passed.has(record));
    return latest.length > 0 ? latest : left.slice(-1);
  }
}
