/**
 * Finds the record that makes a loop fail. The worker sees no error, only that records were left
 * unsettled, and one bad record can leave a whole batch so. Each time, a record therefore gets less
 * company of such records, and it is given up only once it has failed among new records again and again.
 */
import { runsAlone } from "./company.ts";
import type { HeldRecord } from "./held-record.ts";

/** By `unsettledCount`: how many records that were left unsettled may be held together. Then 1. */
const COMPANY = [Infinity, Infinity, 8];
/** Below these counts, an outage or a deploy is as likely a cause as a bad record, so that limit yields. */
const YIELDS_BELOW = { whenIdle: 5, afterSuccess: 7 } as const;
const MAX_UNSETTLED_COUNT = 10;
/** How long a record is postponed if it must not join a batch. It rises while the loops get nothing. */
export const APART_MS = { least: 5_000, most: 30_000 } as const;
/** A batch or pool that has not grown for this long is idle. A postponed record returns just after. */
const IDLE_MS = 4_000;
/** A record that keeps others out for this long may be hung or forgotten. */
const HUNG_MS = 10_000;
/** It may also be slow to fail. A record near its limit would take the blame, so that one waits this long. */
const SURELY_HUNG_MS = 30 * 60_000;
/** A record without such company waits this long, doubled each time, so that the others get their turn. */
const FIRST_DELAY_MS = 1_000;

export interface Abandoned {
  readonly record: HeldRecord;
  /** Whether it spends an attempt. */
  readonly isCounted: boolean;
  readonly delayMs: number;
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

/** Whether a death of the worker would make the record a dead letter. */
export function isIsolated(record: HeldRecord): boolean {
  return runsAlone(record) && isTracked(record);
}

/** Keeps records that were left unsettled apart. It covers all loops, because they may feed one batch. */
export class Separation {
  /** By `unsettledCount`, oldest first, so that admitting a record does not scan a large batch. */
  readonly #held = new Map<number, Set<HeldRecord>>();
  readonly #excused = new Set<HeldRecord>();
  /** Each accepted record makes room for one more, so the limit doubles with each batch that succeeds. */
  #acceptedCount = 0;
  #latestOrdinary: HeldRecord | undefined;
  /** When the newest accepted record began. */
  #progressMs = 0;
  #admittedMs = 0;
  #withholdsUntilMs = 0;
  readonly #excuse: (record: HeldRecord) => void;

  /** `excuse` gets a record that is no longer kept apart, so that this delivery cannot count against it. */
  constructor(excuse: (record: HeldRecord) => void) {
    this.#excuse = excuse;
  }

  /** Takes a record that has just begun. Returns how long to postpone it, or 0 if a loop may have it. */
  admit(record: HeldRecord): number {
    const { sinceMs: nowMs, unsettledCount } = record;
    // Deaths raise the count only at the last attempt, but a suspect has been in a failed batch too.
    const hasFailed = wasUnsettled(record) || (record.companyLimit > 0 && isTracked(record));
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
    this.#excused.delete(record);
    if (record.outcome !== "accept") return;
    this.#progressMs = Math.max(this.#progressMs, record.sinceMs);
    if (wasHeld && record.unsettledCount > 1) this.#acceptedCount++;
  }

  isWithholding(nowMs: number): boolean {
    return nowMs < this.#withholdsUntilMs;
  }

  /** A record does not wait for its batch if a much later one was accepted, and hardly if no batch is filling. */
  #fitsBesideHung(record: HeldRecord, nowMs: number): boolean {
    const isIdle =
      this.#latestOrdinary?.state !== "begun" && record.unsettledCount < YIELDS_BELOW.whenIdle;
    const hungMs =
      (isIdle ? nowMs : this.#progressMs) - (isNearLimit(record) ? SURELY_HUNG_MS : HUNG_MS);
    for (const group of this.#held.values()) {
      for (const other of group) {
        if (other.sinceMs > hungMs) break;
        group.delete(other);
        this.#excused.add(other);
        this.#excuse(other);
      }
    }
    return this.#fits(record, nowMs);
  }

  #fits(record: HeldRecord, nowMs: number): boolean {
    if (isNearLimit(record)) {
      for (const { sinceMs } of this.#excused)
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
      return heldCount < (COMPANY[unsettledCount] ?? 1) + earnedCount;
    });
  }
}

/** The reason for a dead letter, if no loop may get the record again. */
export function reasonToGiveUp(record: HeldRecord): string | undefined {
  if (!wasUnsettled(record) || record.unsettledCount < limitOf(record)) return undefined;
  return `it was left unsettled ${record.unsettledCount} times in a row, as its workers closed or died`;
}

/**
 * `hasStopped` says that the record's loop has ended, so its job may have thrown. The last attempt is
 * spent only if no other record can be the cause, and if a single `break` cannot be either.
 */
export function abandon(record: HeldRecord, hasStopped: boolean, isAlone: boolean): Abandoned {
  if (!isTracked(record)) return { record, isCounted: hasStopped, delayMs: 0 };
  const count = record.unsettledCount + 1;
  const isToBlame = hasStopped && isAlone && count > 1;
  const waits = !isToBlame && count >= COMPANY.length && count < limitOf(record);
  return {
    record,
    isCounted: record.isLastDelivery ? isToBlame : hasStopped,
    delayMs: waits
      ? FIRST_DELAY_MS * 2 ** (Math.min(count, MAX_UNSETTLED_COUNT) - COMPANY.length)
      : 0,
  };
}
