/**
 * Finds the record that makes a loop fail. The worker sees no error, only that records were left
 * unsettled, and one bad record can leave a whole batch so. Each time, a record therefore gets less
 * company of such records, and it is given up only once it has failed among new records again and again.
 */
import { runsAlone } from "./company.ts";
import type { HeldRecord } from "./held-record.ts";

/** By `unsettledCount`: how many records that were left unsettled may be held together. Then 1. */
const COMPANY = [Infinity, Infinity, 8];
const MAX_UNSETTLED_COUNT = 10;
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

export function wasUnsettled(record: HeldRecord): boolean {
  return record.unsettledCount > 0 && isTracked(record);
}

/** Whether a death of the worker would make the record a dead letter. */
export function isIsolated(record: HeldRecord): boolean {
  return runsAlone(record) && isTracked(record);
}

export function mayShareBatch(records: readonly HeldRecord[]): boolean {
  return records.every(({ unsettledCount }) => records.length <= (COMPANY[unsettledCount] ?? 1));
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
