/** Hands out a store's timed rows in key order as they become due, without keeping them in memory. */
import { Heap } from "../../core/base/heap.ts";
import type { LoadedRange, Rows, Steps } from "./operator.ts";
import { type Binary, numberOf, timedRow } from "./rows.ts";

/** One record can close millions of windows. It waits while they close, batch by batch. */
export const MAX_DUE_ROWS = 10_000;
/** Bounds the deleted rows, such as cancelled timers, that a search for the next row has to skip. */
const LOOK_AHEAD_MS = 10_000;

export class DueRows {
  readonly #rows: Rows;
  readonly #heap = new Heap<Binary>((left, right) => left < right);
  #end: Binary;
  #hasBacklog = false;
  #previewed: LoadedRange | undefined;

  constructor(rows: Rows, from = timedRow(0)) {
    this.#rows = rows;
    this.#end = from;
  }

  /** Every row below this key has been queued. Scans start here, past the deleted rows. */
  get end(): Binary {
    return this.#end;
  }

  get hasBacklog(): boolean {
    return this.#hasBacklog;
  }

  /**
   * Reads the rows whose time is below `timeMs`, for a `load` in this batch with at most that bound.
   * `restMs` is the time from which they did not fit, or Infinity.
   */
  *preview(timeMs: number): Steps<{ readonly keys: readonly Binary[]; readonly restMs: number }> {
    const bound = timedRow(timeMs);
    if (bound <= this.#end) return { keys: [], restMs: Infinity };
    this.#previewed = yield* this.#rows.loadRange(this.#end, bound, MAX_DUE_ROWS);
    const { end, keys } = this.#previewed;
    return { keys, restMs: end < bound ? numberOf(end, 0) : Infinity };
  }

  /** Queues the rows below `bound`, and returns their keys. The batch must take all of them. */
  *load(bound: Binary): Steps<readonly Binary[]> {
    const previewed = this.#previewed;
    this.#previewed = undefined;
    if (bound <= this.#end) return [];
    const range = previewed ?? (yield* this.#rows.loadRange(this.#end, bound, MAX_DUE_ROWS));
    const end = range.end < bound ? range.end : bound;
    const keys = range.keys.filter((key) => key < end);
    for (const key of keys) this.#heap.push(key);
    this.#end = end;
    this.#hasBacklog = end < bound;
    return keys;
  }

  /** Between batches: no row that has yet to be taken has an earlier time. */
  *nextMs(): Steps<number> {
    const bound = timedRow(numberOf(this.#end, 0) + LOOK_AHEAD_MS);
    return numberOf(this.#heap.peek() ?? (yield* this.#rows.firstKey(this.#end, bound)), 0);
  }

  /** Reports a new row, which may become due in this batch. */
  add(key: Binary): void {
    if (key < this.#end) this.#heap.push(key);
  }

  /** Takes the key of the first row whose time is below `timeMs`. */
  take(timeMs: number): Binary | undefined {
    while (this.#heap.size > 0 && numberOf(this.#heap.peek()!, 0) < timeMs) {
      const key = this.#heap.pop()!;
      if (this.#rows.get(key) !== undefined) return key;
    }
    return undefined;
  }
}
