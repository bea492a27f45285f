/** Hands out a store's timed rows in key order as they become due, without keeping them in memory. */
import { Heap } from "../../core/base/heap.ts";
import type { Rows, Steps } from "./operator.ts";
import { type Binary, timedRow } from "./rows.ts";

/** One record can close millions of windows. The rest follow in batches without input. */
export const MAX_DUE_ROWS = 10_000;

export class DueRows {
  readonly #rows: Rows;
  readonly #heap = new Heap<Binary>((left, right) => left < right);
  #end: Binary;
  #hasBacklog = false;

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

  /** Queues the rows below `bound`, and returns their keys. The batch must take all of them. */
  *load(bound: Binary): Steps<readonly Binary[]> {
    if (bound <= this.#end) return [];
    const { keys, end } = yield* this.#rows.loadRange(this.#end, bound, MAX_DUE_ROWS);
    for (const key of keys) this.#heap.push(key);
    this.#end = end;
    this.#hasBacklog = end < bound;
    return keys;
  }

  /** Reports a new row, which may become due in this batch. */
  add(key: Binary): void {
    if (key < this.#end) this.#heap.push(key);
  }

  /** Takes the key of the first row whose time is below `timeMs`. */
  take(timeMs: number): Binary | undefined {
    while (this.#heap.size > 0 && this.#heap.peek()! < timedRow(timeMs)) {
      const key = this.#heap.pop()!;
      if (this.#rows.get(key) !== undefined) return key;
    }
    return undefined;
  }
}
