/** Manifests, pages and footers that were read lately. They never change, so none is ever stale. */

/** An entry is an object, a block or an aborted transaction: about 200 bytes in memory. */
const ENTRIES_COUNT = 50_000;
/** What a document costs without its entries. */
const BASE_ENTRIES_COUNT = 8;

interface Cached {
  readonly value: Promise<unknown>;
  entriesCount: number;
}

export class DocumentCache {
  /** Least recently used first. */
  readonly #documents = new Map<string, Cached>();
  #entriesCount = 0;

  /** Concurrent calls share one read. A failure is not kept. */
  get<Value>(
    key: string,
    read: () => Promise<Value>,
    entriesOf: (value: Value) => number,
  ): Promise<Value> {
    const known = this.#documents.get(key);
    this.#documents.delete(key);
    this.#documents.set(key, known ?? this.#load(key, read(), entriesOf));
    return this.#documents.get(key)?.value as Promise<Value>;
  }

  #load<Value>(key: string, value: Promise<Value>, entriesOf: (value: Value) => number): Cached {
    const cached = { value, entriesCount: 0 };
    value.then(
      (document) => {
        cached.entriesCount = BASE_ENTRIES_COUNT + entriesOf(document);
        this.#entriesCount += cached.entriesCount;
        this.#trim(cached);
      },
      () => this.#documents.delete(key),
    );
    return cached;
  }

  #trim(newest: Cached): void {
    for (const [key, cached] of this.#documents) {
      if (this.#entriesCount <= ENTRIES_COUNT) return;
      if (cached.entriesCount === 0 || cached === newest) continue;
      this.#documents.delete(key);
      this.#entriesCount -= cached.entriesCount;
    }
  }
}
