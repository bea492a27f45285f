/** A map that is copied at its first change. */
export class CopyOnWrite<Key, Value> {
  #map: ReadonlyMap<Key, Value>;
  #copy: Map<Key, Value> | undefined;

  constructor(base: ReadonlyMap<Key, Value>) {
    this.#map = base;
  }

  get current(): ReadonlyMap<Key, Value> {
    return this.#map;
  }

  change(): Map<Key, Value> {
    if (this.#copy === undefined) {
      this.#copy = new Map(this.#map);
      this.#map = this.#copy;
    }
    return this.#copy;
  }
}
