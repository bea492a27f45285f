/** For each key, a list that locates its timed rows. A batch parses and writes each list once. */
import type { Rows, Steps } from "./operator.ts";
import { type Binary, keyedRow } from "./rows.ts";

export class KeyLists<Item> {
  readonly #rows: Rows;
  readonly #lists = new Map<Binary, Item[]>();

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  load(ids: readonly Binary[]): Steps {
    return this.#rows.load(ids.map(keyedRow));
  }

  /** `save` stores the changes that the caller makes to the array. */
  of(id: Binary): Item[] {
    let list = this.#lists.get(id);
    if (list === undefined) {
      list = JSON.parse(this.#stored(id)) as Item[];
      this.#lists.set(id, list);
    }
    return list;
  }

  save(): void {
    for (const [id, list] of this.#lists) {
      const data = JSON.stringify(list);
      if (data === this.#stored(id)) continue;
      this.#rows.set(keyedRow(id), list.length === 0 ? undefined : { timestamp: 0, data });
    }
    this.#lists.clear();
  }

  #stored(id: Binary): string {
    return this.#rows.get(keyedRow(id))?.data ?? "[]";
  }
}
