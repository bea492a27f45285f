import { Lru } from "../../core/base/lru.ts";

/** The results of asynchronous lookups. A hit is synchronous, and concurrent misses share a lookup. */
export class LookupCache<Key, Value extends object> {
  readonly capacity: number;
  readonly #entries = new Lru<Key, Value | Promise<Value>>();

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  /** A failed lookup is not kept. The least recently used entry is dropped first. */
  get(key: Key, lookUp: () => Promise<Value>): Value | Promise<Value> {
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    const pending = lookUp();
    this.set(key, pending);
    pending.then(
      (value) => this.#entries.peek(key) === pending && this.#entries.update(key, value, 1),
      () => this.#entries.peek(key) === pending && this.#entries.delete(key),
    );
    return pending;
  }

  set(key: Key, value: Value | Promise<Value>): void {
    this.#entries.set(key, value, 1);
    this.#entries.trim(this.capacity);
  }
}
