/** For each key, a list that locates its timed rows. A transaction parses and writes each list once. */
import type { Rows, Steps } from "./operator.ts";
import { type Binary, keyedRow } from "./rows.ts";

interface List<Item> {
  readonly items: Item[];
  isChanged: boolean;
}

/** Above this weight, the lists are written and forgotten. An item weighs one. */
const MAX_WEIGHT = 500_000;
const LIST_WEIGHT = 20;

export class KeyLists<Item> {
  readonly #rows: Rows;
  readonly #lists = new Map<Binary, List<Item>>();
  #changed: Binary[] = [];
  #weight = 0;

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  /** Call it once at the start of a batch, with all keys that the batch needs. */
  *load(ids: readonly Binary[]): Steps {
    if (this.#weight > MAX_WEIGHT) {
      this.save();
      this.#lists.clear();
      this.#weight = 0;
    }
    const missing = [...new Set(ids.filter((id) => !this.#lists.has(id)))];
    const keys = missing.map(keyedRow);
    yield* this.#rows.load(keys);
    missing.forEach((id, at) => {
      const data = this.#rows.get(keys[at]!)?.data;
      const items = data === undefined ? [] : (JSON.parse(data) as Item[]);
      this.#lists.set(id, { items, isChanged: false });
      this.#weight += LIST_WEIGHT + items.length;
    });
  }

  of(id: Binary): readonly Item[] {
    return this.#lists.get(id)!.items;
  }

  /** As `Array.splice`. `save` stores the result. */
  splice(id: Binary, at: number, removedCount: number, ...added: Item[]): void {
    const list = this.#lists.get(id)!;
    // Most changes are at one end, where `splice` is much slower.
    if (at === 0 && removedCount === 1 && added.length === 0) list.items.shift();
    else if (at === list.items.length) list.items.push(...added);
    else list.items.splice(at, removedCount, ...added);
    this.#weight += added.length - removedCount;
    if (!list.isChanged) this.#changed.push(id);
    list.isChanged = true;
  }

  save(): void {
    for (const id of this.#changed) {
      const list = this.#lists.get(id)!;
      list.isChanged = false;
      const row =
        list.items.length === 0 ? undefined : { timestamp: 0, data: JSON.stringify(list.items) };
      this.#rows.set(keyedRow(id), row);
    }
    this.#changed = [];
  }
}
