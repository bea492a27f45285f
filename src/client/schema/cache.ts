/** The results of asynchronous lookups. A hit is synchronous, and concurrent misses share a lookup. */
export class LookupCache<Key, Value extends object> {
  readonly capacity: number;
  readonly #entries = new Map<Key, Value | Promise<Value>>();
  #newest: Key | undefined;

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  /** A failed lookup is not kept. The least recently used entry is dropped first. */
  get(key: Key, lookUp: () => Promise<Value>): Value | Promise<Value> {
    const known = this.#entries.get(key);
    if (known !== undefined) {
      if (key !== this.#newest) this.set(key, known);
      return known;
    }
    const pending = lookUp();
    this.set(key, pending);
    pending.then(
      (value) => this.#entries.get(key) === pending && this.#entries.set(key, value),
      () => this.#entries.get(key) === pending && this.#entries.delete(key),
    );
    return pending;
  }

  set(key: Key, value: Value | Promise<Value>): void {
    this.#entries.delete(key);
    this.#entries.set(key, value);
    this.#newest = key;
    if (this.#entries.size > this.capacity) {
      this.#entries.delete(this.#entries.keys().next().value as Key);
    }
  }
}
