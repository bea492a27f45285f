/** What a history says of transactions: their sends, their offsets and their outcomes. */
import type { Source } from "./format.ts";
import type { Outcome } from "./outcome.ts";

export interface TransactionalSend {
  readonly key: string;
  /** The value's id in its key's table. */
  readonly value: number;
  readonly source: Source | undefined;
}

export interface GroupOffset {
  readonly group: string;
  readonly key: string;
  readonly offset: number;
}

export interface Transaction {
  readonly name: string;
  readonly invokedAt: number;
  /** A delayed EndTxn request may end it at any point, so nothing is promised about it. */
  readonly excused: boolean;
  readonly sends: TransactionalSend[];
  readonly offsets: GroupOffset[];
  /** The line of its `committing` event; -1 if the client never asked to commit. */
  committingAt: number;
  completedAt: number;
  outcome: Outcome;
  /** The first line that shows its effect to a read_committed client; -1 if none does. */
  observedAt: number;
}

/** One offset that a `fetchOffsets` returned. */
export interface FetchedOffset extends GroupOffset {
  readonly invokedAt: number;
  readonly completedAt: number;
}
