/** Decides whether a transaction committed, from what its client and the readers saw. */
import { FAIL, OK } from "./outcome.ts";
import type { FetchedOffset, Transaction } from "./transaction-tables.ts";

/** Its client never asked to commit, or learned that it was aborted. */
export function isAborted({ committingAt, excused, outcome }: Transaction): boolean {
  return !excused && (outcome === FAIL || committingAt === -1);
}

/** Its commit was acknowledged, or a read_committed client saw a part of it. */
export function mustBeWhole(transaction: Transaction): boolean {
  const { excused, observedAt, outcome } = transaction;
  return !excused && !isAborted(transaction) && (outcome === OK || observedAt !== -1);
}

export function observe(transaction: Transaction, at: number): void {
  if (transaction.observedAt === -1 || at < transaction.observedAt) transaction.observedAt = at;
}

/** Finds the transactions that carried an offset. */
export class OffsetWriters {
  readonly #writers = new Map<string, Transaction[]>();

  constructor(transactions: Iterable<Transaction>) {
    for (const transaction of transactions) {
      for (const { group, key, offset } of transaction.offsets) {
        const id = `${group} ${key} ${offset}`;
        this.#writers.set(id, [...(this.#writers.get(id) ?? []), transaction]);
      }
    }
  }

  of({ group, key, offset }: FetchedOffset): readonly Transaction[] {
    return this.#writers.get(`${group} ${key} ${offset}`) ?? [];
  }

  /** Those that can have committed by the time the offset was fetched. */
  possible(fetched: FetchedOffset): readonly Transaction[] {
    return this.of(fetched).filter(
      (each) => each.excused || (!isAborted(each) && each.committingAt < fetched.completedAt),
    );
  }
}
