interface Entry<Value> {
  value: Value;
  weight: number;
}

/**
 * A map in least recently used order, with the sum of its entries' weights. Only `trim` evicts, so
 * that a cache can keep entries that are loading or in use.
 */
export class Lru<Key, Value> {
  readonly #entries = new Map<Key, Entry<Value>>();
  /** Repeated hits of one key need not reorder the map. */
  #newest: Entry<Value> | undefined;
  #weight = 0;

  get size(): number {
    return this.#entries.size;
  }

  get weight(): number {
    return this.#weight;
  }

  /** Counts as a use. */
  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined && entry !== this.#newest) {
      this.#entries.delete(key);
      this.#entries.set(key, entry);
      this.#newest = entry;
    }
    return entry?.value;
  }

  /** Does not count as a use. */
  peek(key: Key): Value | undefined {
    return this.#entries.get(key)?.value;
  }

  set(key: Key, value: Value, weight: number): void {
    this.delete(key);
    this.#newest = { value, weight };
    this.#entries.set(key, this.#newest);
    this.#weight += weight;
  }

  /** Changes an entry without counting a use. Does nothing if the key is missing. */
  update(key: Key, value: Value, weight: number): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#weight += weight - entry.weight;
    entry.value = value;
    entry.weight = weight;
  }

  delete(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#weight -= entry.weight;
    if (entry === this.#newest) this.#newest = undefined;
  }

  /** Evicts the oldest entries that `mayEvict` allows until the weight fits. */
  trim(
    maxWeight: number,
    mayEvict?: (value: Value, weight: number) => boolean,
    onEvicted?: (value: Value) => void,
  ): void {
    for (const [key, { value, weight }] of this.#entries) {
      if (this.#weight <= maxWeight) break;
      if (mayEvict?.(value, weight) === false) continue;
      this.delete(key);
      onEvicted?.(value);
    }
  }

  /** The least recently used comes first. Entries may be deleted during the iteration. */
  keys(): IterableIterator<Key> {
    return this.#entries.keys();
  }
}
