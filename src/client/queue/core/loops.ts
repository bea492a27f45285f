/** Which records the application's loops work on, so that `close` knows what to wait for and to charge. */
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

/** An older broker isolates last deliveries by itself, and cannot postpone them. */
function isLastAttempt({ isLastDelivery, terms }: HeldRecord): boolean {
  return isLastDelivery && terms.servesWorkers && terms.keepsDelays;
}

/** `isSuspect` is also true of a record that the dead worker had only fetched ahead. */
function ranAtDeath({ companyLimit }: HeldRecord): boolean {
  return companyLimit > 0;
}

/**
 * Whether an abandoned record gets no outcome, because another record or the shutdown may have been
 * the cause. As at a worker's death, the broker gives its last attempt back and makes it a suspect.
 * This happens only once: the broker clears a suspect that waits for its batch to fill, so it would
 * never give that record up by itself.
 */
export function isSpared(record: HeldRecord): boolean {
  return isLastAttempt(record) && !ranAtDeath(record);
}

export class Loops {
  /** The `for await` loops that have not ended. */
  readonly active = new Set<Loop>();
  readonly #takers = new WeakMap<HeldRecord, Loop>();
  #lastRetries: HeldRecord[] = [];

  /** Returns false if the record must go back: a suspect's last retry shares its batch with no other. */
  take(loop: Loop, record: HeldRecord): boolean {
    if (isLastAttempt(record) && (record.deliveryCount > 1 || ranAtDeath(record))) {
      this.#lastRetries = this.#lastRetries.filter(({ state }) => state === "begun");
      const clashes = (other: HeldRecord): boolean =>
        this.#isPassed(other) && (ranAtDeath(other) || ranAtDeath(record));
      if (this.#lastRetries.some(clashes)) return false;
      this.#lastRetries.push(record);
    }
    this.#takers.set(record, loop);
    loop.record = record;
    return true;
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
   * Of the records that `close` has waited for, those that a stopped loop left unsettled. Each spends
   * an attempt, because its job may have thrown. A pool has also stopped if one of its jobs has
   * finished and it has not asked for another. A full pool is never charged, or deploys would use up
   * the attempts of its slow jobs.
   */
  abandoned(awaited: readonly HeldRecord[]): HeldRecord[] {
    const settled = awaited.filter(({ state }) => state !== "begun");
    const freed = new Set(settled.map((record) => this.#takers.get(record)));
    return awaited.filter((record) => {
      const loop = this.#takers.get(record);
      if (record.state !== "begun" || loop === undefined) return false;
      return loop.isEnded === true || (!hasBody(loop) && freed.has(loop));
    });
  }

  /** Whether the record's loop has asked for the next. Its job then runs beside the loop, or is forgotten. */
  #isPassed(record: HeldRecord): boolean {
    const loop = this.#takers.get(record);
    return loop !== undefined && loop.record !== record;
  }
}
