/**
 * Tells which deduplication ids the database of an index cannot have, so that a new id needs no read.
 * A filter forgets nothing, so a full one is replaced by a scan of the ids that are still stored.
 */
import { utf8 } from "../../core/base/bytes.ts";
import { KeyFilter } from "../../core/schedule/key-filter.ts";
import { encode } from "../../core/schedule/slab.ts";
import type { WriteOperation } from "../../ports/key-value-store.ts";
import type { IndexStore } from "./index-store.ts";

export interface StoredIdsOptions {
  readonly store: Pick<IndexStore, "scan">;
  /** An estimate of the most ids that the database can have. */
  readonly count: () => number;
  readonly capacityCount?: number;
}

const CAPACITY_COUNT = 2 ** 20;
const HOLDERS = { gte: utf8("u"), lt: utf8("v") } as const;

export class StoredIds {
  readonly #options: StoredIdsOptions;
  #filter: KeyFilter | undefined;
  /** The filter has every id of the database. */
  #isComplete = false;
  /** Only a write can make a new filter useful. */
  #mayRefill = true;
  #closed = false;

  constructor(options: StoredIdsOptions) {
    this.#options = options;
  }

  /** Takes a holder's key. The first call starts the scan, so a follower has no filter. */
  mayHave(key: string): boolean {
    if (this.#mayRefill) this.#refill();
    return !this.#isComplete || this.#filter?.mayHave(encode(key)) !== false;
  }

  /** Must be called after the write, because a scan that began during it may have missed its ids. */
  onWritten(operations: readonly WriteOperation[]): void {
    const filter = this.#filter;
    this.#mayRefill = filter === undefined || this.#isComplete;
    if (filter === undefined) return;
    for (const { key, type } of operations) {
      if (type === "put" && key[0] === HOLDERS.gte[0]) filter.add(key);
    }
  }

  /** Ends a running scan. */
  close(): void {
    this.#closed = true;
  }

  #refill(): void {
    const { capacityCount = CAPACITY_COUNT, count, store } = this.#options;
    this.#mayRefill = false;
    // With more ids, the new filter would be full before it had saved the cost of its scan.
    if (this.#filter?.isFull === false || count() > capacityCount / 2) return;
    const filter = new KeyFilter(capacityCount);
    this.#filter = filter;
    this.#isComplete = false;
    const scan = store.scan(HOLDERS, ({ key }) => {
      filter.add(key);
      return !this.#closed;
    });
    // The store reports its own failure, which closes the index.
    scan.then(
      () => {
        this.#isComplete = !this.#closed;
      },
      () => undefined,
    );
  }
}
