/** A task's committed state in memory, for tests. A scan looks at every row of the store. */
import type { Entry } from "../../ports/key-value-store.ts";
import type { Binary } from "../core/rows.ts";
import type { ScanRange, StateChange, StateReader } from "../plan.ts";
import { binaryOf, bytesOf } from "./formats.ts";

export class MemoryState implements StateReader {
  readonly #stores = new Map<string, Map<Binary, Uint8Array>>();

  apply(changes: readonly StateChange[]): void {
    for (const { store, key, value } of changes) {
      if (value === null) this.#rows(store).delete(binaryOf(key));
      else this.#rows(store).set(binaryOf(key), value);
    }
  }

  async getMany(store: string, keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return keys.map((key) => this.#rows(store).get(binaryOf(key)));
  }

  async scan(store: string, range: ScanRange): Promise<Entry[]> {
    const rows = this.#rows(store);
    const [gte, lt] = [binaryOf(range.gte), binaryOf(range.lt)];
    return [...rows.keys()]
      .filter((key) => key >= gte && key < lt)
      .sort((one, other) => (one < other ? -1 : 1))
      .slice(0, range.limit)
      .map((key) => ({ key: bytesOf(key), value: rows.get(key)! }));
  }

  #rows(store: string): Map<Binary, Uint8Array> {
    if (!this.#stores.has(store)) this.#stores.set(store, new Map());
    return this.#stores.get(store)!;
  }
}
