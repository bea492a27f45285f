/** Manifests, pages and footers that were read lately. They never change, so none is ever stale. */
import { Lru } from "../../../core/base/lru.ts";

/** An entry is an object, a block or an aborted transaction: about 200 bytes in memory. */
const ENTRIES_COUNT = 50_000;
/** What a document costs without its entries. */
const BASE_ENTRIES_COUNT = 8;

export class DocumentCache {
  /** A document has no weight while it loads, and is not evicted. */
  readonly #documents = new Lru<string, Promise<unknown>>();

  /** Concurrent calls share one read. A failure is not kept. */
  get<Value>(
    key: string,
    read: () => Promise<Value>,
    entriesOf: (value: Value) => number,
  ): Promise<Value> {
    const known = this.#documents.get(key);
    if (known !== undefined) return known as Promise<Value>;
    const value = read();
    this.#documents.set(key, value, 0);
    value.then(
      (document) => {
        this.#documents.update(key, value, BASE_ENTRIES_COUNT + entriesOf(document));
        this.#documents.trim(ENTRIES_COUNT, (other, weight) => weight > 0 && other !== value);
      },
      () => this.#documents.delete(key),
    );
    return value;
  }
}
