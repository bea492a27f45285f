/**
 * A map by a partition's key and two numbers, as a leader epoch and an offset. To join them to one
 * string, for each batch on each replica, costs more than the checks that look things up.
 */
export class PositionMap<Value> {
  readonly #keys = new Map<string, Map<number, Map<number, Value>>>();

  get(key: string, major: number, minor: number): Value | undefined {
    return this.#keys.get(key)?.get(major)?.get(minor);
  }

  set(key: string, major: number, minor: number, value: Value): void {
    entryOf(entryOf(this.#keys, key, newMap), major, newMap).set(minor, value);
  }
}

/** What the map has under `key`; made and put there if it has nothing. */
export function entryOf<Key, Value>(
  map: Map<Key, Value>,
  key: Key,
  make: () => NoInfer<Value>,
): Value {
  let value = map.get(key);
  if (value === undefined) {
    value = make();
    map.set(key, value);
  }
  return value;
}

export function newMap<Key, Value>(): Map<Key, Value> {
  return new Map();
}
