/** The offsets of a window as contiguous ranges, each with one state. */

import { assert } from "../base/assert.ts";
import type { Offset } from "../model/ids.ts";
import type { RetryDelay, StoredDeliveryState } from "../model/share-state.ts";

export interface Range {
  first: Offset;
  /** Inclusive. */
  last: Offset;
  state: StoredDeliveryState | "acquired" | "delayed";
  /** Includes the current delivery of an acquired range. */
  deliveryCount: number;
  /** A value of `SUSPICION`. */
  suspicion: number;
  /** See `AcquiredRange.unsettledCount`. */
  unsettledCount: number;
  /** Of an acquired range. Only a worker's lock can be unstarted. */
  owner: string;
  isWorker: boolean;
  isKafkaClient: boolean;
  isStarted: boolean;
  /** When a worker started the range, if this leader saw that. */
  startedMs: number | undefined;
  /** A suspect that runs this long is cleared. It is not stored. */
  probationMs: number;
  /** When the lock or the delay ends, on the clock of the locks. */
  deadlineMs: number;
  /** Of a delayed range. */
  delay: RetryDelay | undefined;
  /** Of an archiving range: why, and the version of the window in which it began. */
  reason: string;
  sinceVersion: number;
}

export function newRange(first: Offset, last: Offset, state: Range["state"]): Range {
  return {
    first,
    last,
    state,
    deliveryCount: 0,
    suspicion: 0,
    unsettledCount: 0,
    owner: "",
    isWorker: false,
    isKafkaClient: false,
    isStarted: false,
    startedMs: undefined,
    probationMs: Infinity,
    deadlineMs: 0,
    delay: undefined,
    reason: "",
    sinceVersion: 0,
  };
}

export function sizeOf({ first, last }: Pick<Range, "first" | "last">): number {
  return last - first + 1;
}

export function isFinished({ state }: Range): boolean {
  return state === "acknowledged" || state === "archived";
}

function areAlike(a: Range, b: Range): boolean {
  if (isFinished(a) && isFinished(b)) return true;
  if (a.state !== b.state || a.deliveryCount !== b.deliveryCount) return false;
  if (a.suspicion !== b.suspicion || a.probationMs !== b.probationMs) return false;
  if (a.unsettledCount !== b.unsettledCount) return false;
  if (a.state === "acquired") {
    if (a.startedMs !== b.startedMs) return false;
    return a.owner === b.owner && a.deadlineMs === b.deadlineMs && a.isStarted === b.isStarted;
  }
  if (a.state === "delayed") {
    return a.deadlineMs === b.deadlineMs && a.delay?.dueAtMs === b.delay?.dueAtMs;
  }
  return a.state === "available" || (a.reason === b.reason && a.sinceVersion === b.sinceVersion);
}

export class Ranges {
  #all: Range[] = [];
  #start: Offset;
  #end: Offset;

  constructor(start: Offset) {
    this.#start = start;
    this.#end = start;
  }

  get all(): readonly Range[] {
    return this.#all;
  }

  get start(): Offset {
    return this.#start;
  }

  /** Exclusive. */
  get end(): Offset {
    return this.#end;
  }

  /** Adds the offsets from `end` to `last`. */
  extend(last: Offset, state: Range["state"]): Range {
    const range = newRange(this.#end, last, state);
    this.#all.push(range);
    this.#end = last + 1;
    return range;
  }

  /** The ranges with an offset from `first` to `last`. */
  overlapping(first: Offset, last: Offset): Range[] {
    if (first > last || first >= this.#end || last < this.#start) return [];
    return this.#all.slice(this.#indexOf(first), this.#indexOf(last) + 1);
  }

  /** Splits `range`, and returns its part from `first` to `last`. */
  cut(range: Range, first: Offset, last: Offset): Range {
    if (first <= range.first && last >= range.last) return range;
    const at = this.#indexOf(range.first);
    if (last < range.last) {
      this.#all.splice(at + 1, 0, { ...range, first: last + 1 });
      range.last = last;
    }
    if (first > range.first) {
      this.#all.splice(at, 0, { ...range, last: first - 1 });
      range.first = first;
    }
    return range;
  }

  /**
   * Merges neighbours, and moves the start past finished offsets. Accepted and archived neighbours
   * merge too, which bounds the number of ranges by the number of unfinished records.
   */
  tidy(): void {
    const merged: Range[] = [];
    let previous: Range | undefined;
    let next = this.#start;
    for (const range of this.#all) {
      assert(range.first === next && range.last >= next, "ranges are contiguous and not empty");
      next = range.last + 1;
      if (previous === undefined && isFinished(range)) this.#start = range.last + 1;
      else if (previous !== undefined && areAlike(previous, range)) {
        previous.last = range.last;
        if (range.state === "archived") previous.state = "archived";
      } else {
        merged.push(range);
        previous = range;
      }
    }
    assert(next === this.#end, "the ranges reach the window's end");
    this.#all = merged;
  }

  /** The index of the first range that ends at or after `offset`. */
  #indexOf(offset: Offset): number {
    let low = 0;
    let high = this.#all.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#all[middle] as Range).last < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
