/**
 * A set of names in a store. They expire in the order in which they were added.
 *
 * | Key after `s` | Timestamp | Data |
 * |---|---|---|
 * | None | The first entry's number | The number after the last entry |
 * | `e` number | Its expiry | The name |
 * | `n` name | | |
 */
import type { Rows, Steps } from "../operator.ts";
import { type Binary, sortable } from "../rows.ts";

const RANGE_ROW: Binary = "s";
const READ_ENTRIES = 256;

const entryRow = (number: number): Binary => `se${sortable(number)}`;
const nameRow = (name: Binary): Binary => `sn${name}`;

export class ExpiringSet {
  readonly #rows: Rows;

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  /** Returns those of the names that it has. An empty set does not ask for them. */
  *find(namesOf: () => readonly Binary[]): Steps<Binary[]> {
    const [first, end] = yield* this.#range();
    const names = first < end ? namesOf() : [];
    yield* this.#rows.load(names.map(nameRow));
    return names.filter((name) => this.#rows.get(nameRow(name)));
  }

  *add(name: Binary, expiry: number): Steps {
    const [first, end] = yield* this.#range();
    this.#rows.set(entryRow(end), { timestamp: expiry, data: name });
    this.#rows.set(nameRow(name), { timestamp: 0, data: "" });
    this.#setRange(first, end + 1);
  }

  *expire(through: number): Steps {
    const [first, end] = yield* this.#range();
    for (let at = first; at < end; at++) {
      if ((at - first) % READ_ENTRIES === 0) {
        const length = Math.min(READ_ENTRIES, end - at);
        yield* this.#rows.load(Array.from({ length }, (_, index) => entryRow(at + index)));
      }
      const { data: name, timestamp: expiry } = this.#rows.get(entryRow(at))!;
      if (expiry > through) return;
      this.#rows.set(entryRow(at), undefined);
      this.#rows.set(nameRow(name), undefined);
      this.#setRange(at + 1, end);
    }
  }

  *#range(): Steps<[first: number, end: number]> {
    yield* this.#rows.load([RANGE_ROW]);
    const row = this.#rows.get(RANGE_ROW);
    return [row?.timestamp ?? 0, Number(row?.data ?? 0)];
  }

  #setRange(first: number, end: number): void {
    this.#rows.set(RANGE_ROW, first < end ? { timestamp: first, data: String(end) } : undefined);
  }
}
