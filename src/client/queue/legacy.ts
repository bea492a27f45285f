/**
 * Keeps programs working that break one of a worker's two rules, as 0.4.0 allowed them to:
 *
 * - A job must not await `close`, which waits for that job. `Legacy` ends such a wait early.
 * - A loop must settle every message, also after an error. One bad record can otherwise leave its whole
 *   batch unsettled. `Separation` spreads such records over other batches until the bad one stands out.
 */
import { AsyncContext } from "../../adapters/system/async-context.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { closedError } from "../errors.ts";
import { type HeldRecord, recordName } from "./core/held-record.ts";
import { isIsolated } from "./core/isolation.ts";
import type { QueueCore } from "./core/queue-core.ts";
import type { Settler } from "./message.ts";

/** How long `close` waits for a job that may never finish. */
const GRACE_MS = 30_000;
/** How long other jobs get once one awaits `close`. They may await it too, through a shared promise. */
const OTHER_JOBS_MS = 60_000;
/** By `unsettledCount`: how many records that were left unsettled may be held together. Then 1. */
const HELD_TOGETHER = [Infinity, Infinity, 8];
/** Below these counts, an outage or a deploy is as likely a cause as a bad record, so that limit yields. */
const YIELDS_BELOW = { whenIdle: 5, afterSuccess: 7 } as const;
const MAX_UNSETTLED_COUNT = 10;
/** How long a record is postponed if it must not join a batch. It rises while the loops get nothing. */
const APART_MS = { least: 5_000, most: 30_000 } as const;
/** A batch or pool that has not grown for this long is idle. A postponed record returns just after. */
const IDLE_MS = 4_000;
/** A record that keeps others out for this long may be hung or forgotten. */
const HUNG_MS = 10_000;
/** It may also be slow to fail. A record near its limit would take the blame, so that one waits this long. */
const SURELY_HUNG_MS = 30 * 60_000;
/** A record that is kept apart waits this long, doubled each time, so that the others get their turn. */
const FIRST_DELAY_MS = 1_000;

/** The records of the handler or the loop's body that the current code belongs to. */
const currentJob = new AsyncContext<readonly HeldRecord[]>();

export interface Loop {
  /** False if the application calls `next` on the result of `messages()` itself. */
  isForAwait: boolean;
  /** The latest record, until the loop asks for the next. */
  record?: HeldRecord | undefined;
  hasTaken?: boolean;
  /** Whether it has ever moved on from an unsettled record, as a batch or a pool does. */
  isConcurrent?: boolean;
  isEnded?: boolean;
  /** Whether a `break` or a throw ended it before any shutdown. */
  isLeft?: boolean;
}

interface Driver extends Settler {
  readonly core: QueueCore;
  readonly readersCount: number;
  report(operation: "process", record: HeldRecord, error: unknown): void;
  touch(): void;
}

export class Legacy {
  readonly separation: Separation;
  readonly #driver: Driver;
  readonly #nowMs: () => number;
  /** Since when each record's job awaits `close`. */
  readonly #awaitingSinceMs = new WeakMap<HeldRecord, number>();
  #firstAwaitMs = Infinity;
  #stopTracking: (() => void) | undefined;

  constructor(driver: Driver, nowMs: () => number) {
    this.#driver = driver;
    this.#nowMs = nowMs;
    const { locks } = driver.core;
    this.separation = new Separation((record) => {
      record.isPresumedHung = true;
      locks.reportStart(record);
      driver.touch();
    });
    locks.onFinished = (record) => this.separation.remove(record);
  }

  start(): void {
    this.#stopTracking ??= currentJob.use();
  }

  /** Calls a handler so that `close` can tell when the handler is its caller. */
  runHandler<Result>(records: readonly HeldRecord[], handler: () => Result): Result {
    return currentJob.run(records, handler);
  }

  /** The same for the body of a loop, which is the code that goes on after `next`. */
  runBody<Message>(
    loop: Loop,
    next: (records: HeldRecord[]) => Promise<IteratorResult<Message>>,
  ): Promise<IteratorResult<Message>> {
    const records: HeldRecord[] = [];
    const { hasTaken } = loop;
    const result = next(records);
    if (hasTaken === true) {
      currentJob.enter(records);
      return result;
    }
    // The first `next` shares its context with the code that started the loop, which is no job.
    return result.then((first) => {
      if (first.done === true) return first;
      return {
        done: false,
        get value() {
          currentJob.enter(records);
          return first.value;
        },
      };
    });
  }

  /** The loop asks for another record. */
  moveOn(loop: Loop): void {
    if (loop.record?.state === "begun") loop.isConcurrent = true;
    loop.record = undefined;
  }

  /** Returns false if it has settled the record instead of giving it to the loop. */
  admit(loop: Loop, record: HeldRecord): boolean {
    const driver = this.#driver;
    // A pool calls `next` concurrently, so another call may have got a record meanwhile.
    this.moveOn(loop);
    if (wasUnsettled(record) && record.unsettledCount >= limitOf(record)) {
      const reason = `it was left unsettled ${record.unsettledCount} times in a row, as its workers closed or died`;
      const message = `${recordName(record)} is given up: ${reason}`;
      driver.report("process", record, new OttlaError("INVALID_RECORD_STATE", message));
      driver.settle(record, "reject", reason);
      return false;
    }
    // In a batch, an isolated record would take the blame for a death that another one causes.
    const isAtRisk = isIsolated(record) && isTracked(record);
    record.unsettled =
      isAtRisk && loop.isConcurrent === true && driver.core.locks.begun().length > 1;
    const delayMs = record.unsettled ? APART_MS.least : this.separation.admit(record);
    if (delayMs > 0) {
      driver.postpone(record, delayMs);
      return false;
    }
    record.loop = loop;
    loop.record = record;
    loop.hasTaken = true;
    return true;
  }

  /** Notes which jobs await the result, because that may be a deadlock. */
  watch(closing: Promise<void>): Promise<void> {
    const records = currentJob.value ?? [];
    return whenAwaited(closing, () => {
      this.#firstAwaitMs = Math.min(this.#firstAwaitMs, this.#nowMs());
      for (const record of [...records, ...(currentJob.value ?? [])]) {
        if (!this.#awaitingSinceMs.has(record)) this.#awaitingSinceMs.set(record, this.#nowMs());
      }
    });
  }

  /** Called when `close` begins. `hasTimeout` says that the application has chosen a deadline. */
  beginClose(hasTimeout: boolean): LegacyClose {
    const begun = this.#driver.core.locks.begun();
    const isRead = this.#driver.readersCount > 0;
    const isWithholding = this.separation.isWithholding(this.#nowMs());
    let lastRunningMs = this.#nowMs();
    // Code that a job has only started looks the same as the job, so the wait doubles with each cut.
    const single = begun.filter((record) => loopOf(record)?.isConcurrent !== true);
    const factor = 2 ** single.reduce((most, each) => Math.max(most, each.unsettledCount), 0);
    const isStuck = (jobs: readonly HeldRecord[]): boolean => {
      const nowMs = this.#nowMs();
      let mayFinish = false;
      for (const record of jobs) {
        const loop = loopOf(record);
        if (loop?.isLeft === true && !isRead) {
          // A pool's other jobs go on after one has thrown.
          mayFinish ||= loop.isConcurrent === true && nowMs < lastRunningMs + GRACE_MS;
          continue;
        }
        const isRunning = loop === undefined || isInBody(loop, record);
        const sinceMs = isRunning ? this.#awaitingSinceMs.get(record) : undefined;
        if (sinceMs !== undefined) {
          if (!hasTimeout && nowMs >= sinceMs + factor * OTHER_JOBS_MS) return true;
          mayFinish ||= nowMs < sinceMs + factor * GRACE_MS;
          continue;
        }
        // After an error, a pool may drop its iterator and await `close`. Its body only seems to run.
        const mayBeDropped = loop?.isConcurrent === true && nowMs > this.#firstAwaitMs + GRACE_MS;
        if (isRunning && !mayBeDropped) lastRunningMs = nowMs;
        mayFinish ||= hasTimeout || nowMs < lastRunningMs + GRACE_MS;
      }
      return jobs.length > 0 && !mayFinish;
    };
    const end = (): void => {
      if (single.some((record) => this.#awaitingSinceMs.has(record))) this.#markCut(single);
      this.#releaseUnsettled(begun, isWithholding);
      this.#stopTracking?.();
    };
    return { isStuck, end };
  }

  #markCut(records: readonly HeldRecord[]): void {
    const message =
      "close() has cut a running job, because a job or code that it started awaits close(); write void queue.close() there, and await run() instead";
    for (const record of records.filter(({ state }) => state === "begun")) {
      record.unsettled = isTracked(record);
      this.#driver.report("process", record, new OttlaError("SLOW_HANDLER", message));
    }
  }

  /**
   * A record spends an attempt if its loop has stopped, because its job may have thrown. A pool has
   * stopped if one of its jobs has finished and it has not asked for another. That says nothing while
   * the worker withholds records from its loops.
   */
  #releaseUnsettled(awaited: readonly HeldRecord[], isWithholding: boolean): void {
    const settled = awaited.filter(({ state }) => state !== "begun");
    const freed = new Set(settled.map((record) => loopOf(record)));
    const unsettled = awaited.flatMap((record) => {
      const loop = loopOf(record);
      if (record.state !== "begun" || loop === undefined) return [];
      return isInBody(loop, record) && loop.isConcurrent !== true ? [] : [{ loop, record }];
    });
    for (const { loop, record } of unsettled) {
      const hasStopped = isWithholding
        ? loop.isLeft === true
        : loop.isEnded === true || (loop.isConcurrent === true && freed.has(loop));
      const awaitsClose = isInBody(loop, record) && this.#awaitingSinceMs.has(record);
      markUnsettled(record, hasStopped && !awaitsClose, unsettled.length === 1);
      this.#driver.core.locks.giveUp(record, closedError("queue consumer"));
    }
  }
}

export interface LegacyClose {
  /** Whether `close` should stop waiting for these jobs before its deadline. */
  isStuck(jobs: readonly HeldRecord[]): boolean;
  /** Releases the records that loops have left unsettled. */
  end(): void;
}

function loopOf({ loop }: HeldRecord): Loop | undefined {
  return loop as Loop | undefined;
}

function isInBody(loop: Loop, record: HeldRecord): boolean {
  return loop.isForAwait && loop.isEnded !== true && loop.record === record;
}

/** The language specifies that `await` calls a thenable's `then` with both callbacks. */
function whenAwaited<Value>(promise: Promise<Value>, onAwait: () => void): Promise<Value> {
  const thenable: Omit<Promise<Value>, symbol> = {
    // biome-ignore lint/suspicious/noThenProperty: it stands in for a promise
    then: (onValue, onError) => {
      if (onValue && onError) onAwait();
      return whenAwaited(promise.then(onValue, onError), onAwait);
    },
    catch: (onError) => whenAwaited(promise.catch(onError), onAwait),
    finally: (onEnd) => whenAwaited(promise.finally(onEnd), onAwait),
  };
  return Object.setPrototypeOf(thenable, Promise.prototype);
}

/** An older broker does not count unsettled deliveries, or cannot postpone a record. */
function isTracked({ terms }: HeldRecord): boolean {
  return terms.servesWorkers && terms.keepsDelays;
}

function limitOf({ terms }: HeldRecord): number {
  return Math.max(MAX_UNSETTLED_COUNT, terms.deliveryCountLimit);
}

function wasUnsettled(record: HeldRecord): boolean {
  return record.unsettledCount > 0 && isTracked(record);
}

function isNearLimit({ unsettledCount }: HeldRecord): boolean {
  return unsettledCount >= YIELDS_BELOW.afterSuccess;
}

/** Keeps records that were left unsettled apart. It covers all loops, because they may feed one batch. */
export class Separation {
  /** By `unsettledCount`, oldest first, so that admitting a record does not scan a large batch. */
  readonly #held = new Map<number, Set<HeldRecord>>();
  readonly #hung = new Set<HeldRecord>();
  /** Each accepted record makes room for one more, so the limit doubles with each batch that succeeds. */
  #acceptedCount = 0;
  #latestOrdinary: HeldRecord | undefined;
  /** When the newest accepted record began. */
  #progressMs = 0;
  #admittedMs = 0;
  #withholdsUntilMs = 0;
  readonly #onHung: (record: HeldRecord) => void;

  /** `onHung` gets a record that is no longer kept apart, so that this delivery cannot count against it. */
  constructor(onHung: (record: HeldRecord) => void) {
    this.#onHung = onHung;
  }

  /** Takes a record that has just begun. Returns how long to postpone it, or 0 if a loop may have it. */
  admit(record: HeldRecord): number {
    const { sinceMs: nowMs, unsettledCount } = record;
    // Deaths raise the count only at the last attempt, but a suspect has been in a failed batch too.
    const hasFailed = wasUnsettled(record) || (record.suspectLimit > 0 && isTracked(record));
    if (!hasFailed || record.state !== "begun") this.#latestOrdinary = record;
    else if (this.#fits(record, nowMs) || this.#fitsBesideHung(record, nowMs)) {
      this.#held.set(unsettledCount, (this.#held.get(unsettledCount) ?? new Set()).add(record));
    } else {
      const waitedMs = Math.ceil(nowMs - this.#admittedMs);
      const delayMs = Math.min(Math.max(waitedMs, APART_MS.least), APART_MS.most);
      this.#withholdsUntilMs = Math.max(this.#withholdsUntilMs, nowMs + delayMs + IDLE_MS);
      return delayMs;
    }
    this.#admittedMs = nowMs;
    return 0;
  }

  /** Takes any record that has got its outcome or lost its lock. */
  remove(record: HeldRecord): void {
    const wasHeld = this.#held.get(record.unsettledCount)?.delete(record) === true;
    this.#hung.delete(record);
    if (record.outcome !== "accept") return;
    this.#progressMs = Math.max(this.#progressMs, record.sinceMs);
    if (wasHeld && record.unsettledCount > 1) this.#acceptedCount++;
  }

  isWithholding(nowMs: number): boolean {
    return nowMs < this.#withholdsUntilMs;
  }

  /**
   * A hung record must not keep the others out forever. A record counts as hung if a much later one was
   * accepted, or if it is old and no batch is filling.
   */
  #fitsBesideHung(record: HeldRecord, nowMs: number): boolean {
    const isIdle =
      this.#latestOrdinary?.state !== "begun" && record.unsettledCount < YIELDS_BELOW.whenIdle;
    const hungMs =
      (isIdle ? nowMs : this.#progressMs) - (isNearLimit(record) ? SURELY_HUNG_MS : HUNG_MS);
    for (const group of this.#held.values()) {
      for (const other of group) {
        if (other.sinceMs > hungMs) break;
        group.delete(other);
        this.#hung.add(other);
        this.#onHung(other);
      }
    }
    return this.#fits(record, nowMs);
  }

  #fits(record: HeldRecord, nowMs: number): boolean {
    if (isNearLimit(record)) {
      for (const { sinceMs } of this.#hung)
        if (this.#progressMs - sinceMs < SURELY_HUNG_MS) return false;
    }
    const groups = [...this.#held.values()];
    const heldCount = groups.reduce((sum, { size }) => sum + size, 0);
    const oldest = groups.flatMap(([first]) => first ?? []);
    const hasWaited = (each: HeldRecord | undefined): boolean =>
      each?.state !== "begun" || nowMs - each.sinceMs >= IDLE_MS;
    const isIdle = oldest.some(hasWaited) && hasWaited(this.#latestOrdinary);
    return [record, ...oldest].every(({ unsettledCount }) => {
      if (isIdle && unsettledCount < YIELDS_BELOW.whenIdle) return true;
      const earnedCount = unsettledCount < YIELDS_BELOW.afterSuccess ? this.#acceptedCount : 0;
      return heldCount < (HELD_TOGETHER[unsettledCount] ?? 1) + earnedCount;
    });
  }
}

/**
 * `hasStopped` says that the record's loop has ended, so its job may have thrown. The last attempt is
 * spent only if no other record can be the cause, and if a single `break` cannot be either.
 */
function markUnsettled(record: HeldRecord, hasStopped: boolean, isAlone: boolean): void {
  record.unsettled = true;
  record.uncounted = !hasStopped;
  if (!isTracked(record)) return;
  const count = record.unsettledCount + 1;
  const isToBlame = hasStopped && isAlone && count > 1;
  if (record.isLastDelivery) record.uncounted = !isToBlame;
  if (isToBlame || count < HELD_TOGETHER.length || count >= limitOf(record)) return;
  record.delayMs =
    FIRST_DELAY_MS * 2 ** (Math.min(count, MAX_UNSETTLED_COUNT) - HELD_TOGETHER.length);
}
