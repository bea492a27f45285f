/** One input partition of a task, as the merge sees it. */
import { assert } from "../../../core/base/assert.ts";

/** The time of an input that has had no record, and of a record that has no usable time. */
export const NO_TIME = -1;

export interface InputRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
}

export interface Entry {
  readonly record: InputRecord;
  /** Decides the record's place in the merge. */
  readonly timeMs: number;
  /** The clock by which the record was judged, if its time is ahead of that. */
  readonly clockMs?: number;
  /** The record's own time, if that is too far ahead to move event time. */
  readonly ownMs?: number;
  /** Why no step gets the record. It then has no time. */
  readonly refusal?: Refusal;
}

export type Refusal =
  | { readonly reason: "failed"; readonly error: unknown }
  | { readonly reason: "wrong-time"; readonly why: string }
  | { readonly reason: "wrong-partition"; readonly why: string; readonly keyPartition: number }
  /** It is a copy, and the application reads its original too. */
  | { readonly reason: "redriven" };

export function refused(record: InputRecord, refusal: Refusal): Entry {
  return { record, timeMs: NO_TIME, refusal };
}

/** Nothing more is expected at or below these times. */
export interface Watermark {
  /** For records on the same timeline, whose event time follows it. */
  readonly ownMs: number;
  /** For records on other timelines, such as a table's. It moves no event time. */
  readonly othersMs: number;
}

export const NO_WATERMARK: Watermark = { ownMs: NO_TIME, othersMs: NO_TIME };

export function watermarkAt(timeMs: number): Watermark {
  return { ownMs: timeMs, othersMs: timeMs };
}

/** A queue whose latest removals can be undone until the next `compact`. */
export class Lane<Item extends Entry = Entry> {
  /** False for records whose order is unknown. */
  readonly movesTime: boolean;
  #entries: Item[] = [];
  #head = 0;

  constructor(movesTime = true) {
    this.movesTime = movesTime;
  }

  get head(): Item | undefined {
    return this.#entries[this.#head];
  }

  push(entry: Item): void {
    this.#entries.push(entry);
  }

  shift(): void {
    this.#head++;
  }

  unshift(): void {
    assert(this.#head > 0, "only records of the running batch are put back");
    this.#head--;
  }

  /** Returns the entries that it forgets. */
  compact(): readonly Item[] {
    const taken = this.#entries.splice(0, this.#head);
    this.#head = 0;
    return taken;
  }
}

export interface Input {
  readonly topic: string;
  /** The largest time that the partition is known to hold. Idle inputs of other tasks give way to it. */
  seenMs: number;
  /** The lane whose head is the input's next record, if that is certain. */
  next(): Lane | undefined;
  /** Holds while there is no `next`. */
  watermark(): Watermark;
  /** A writer that was idle can come back at the very time of its watermark, so no later record may rely on it. */
  readonly mayRepeatTime?: boolean;
  /** Whether the input was found idle after this record of another input had been written. */
  isIdleSince(record: InputRecord): boolean;
  /** A time that the input's timeline is known to reach in other tasks. */
  readonly reachedMs: number;
  /** The offset of the first unprocessed record. Undefined if all that were read are processed. */
  readonly pendingOffset: number | undefined;
}
