/**
 * A table as a join of tables sees it while some of its updates are held. The join's store has the
 * rows that those updates replaced.
 *
 * | Key after `r` and the side | Data |
 * |---|---|
 * | The key of the table's row | The range of its held updates' numbers |
 * | `v` number, the key of the table's row | The row that this update replaced, if there was one |
 */
import type { Event } from "../batch.ts";
import type { Rows, Steps } from "../operator.ts";
import { type Binary, keyedRow, type Row, sortable } from "../rows.ts";

export class LaggingTable implements Pick<Rows, "load" | "get"> {
  readonly #table: Rows;
  readonly #join: Rows;
  readonly #prefix: Binary;

  constructor(table: Rows, join: Rows, side: number) {
    this.#table = table;
    this.#join = join;
    this.#prefix = `r${side}`;
  }

  *load(keys: readonly Binary[]): Steps<readonly Binary[]> {
    yield* this.#table.load(keys);
    yield* this.#loadRanges(keys);
    yield* this.#join.load(keys.flatMap((key) => this.#oldest(key) ?? []));
    return keys;
  }

  get(key: Binary): Row | undefined {
    const oldest = this.#oldest(key);
    return oldest === undefined ? this.#table.get(key) : this.#join.get(oldest);
  }

  *hold(updates: readonly Event[]): Steps {
    const keys = updates.map(({ id }) => keyedRow(id!));
    yield* this.#loadRanges(keys);
    for (const [at, key] of keys.entries()) {
      const [first, end] = this.#rangeOf(key);
      this.#join.set(this.#versionRow(key, end), updates[at]!.replaced);
      this.#setRange(key, first, end + 1);
    }
  }

  /** Returns the row that each update replaced. */
  *release(updates: readonly Pick<Event, "id">[]): Steps<(Row | undefined)[]> {
    const keys = updates.map(({ id }) => keyedRow(id!));
    yield* this.#loadRanges(keys);
    const versions = keys.map((key) => {
      const [first, end] = this.#rangeOf(key);
      this.#setRange(key, first + 1, end);
      return this.#versionRow(key, first);
    });
    yield* this.#join.load(versions);
    const replaced = versions.map((key) => this.#join.get(key));
    for (const key of versions) this.#join.set(key, undefined);
    return replaced;
  }

  #loadRanges(keys: readonly Binary[]): Steps<unknown> {
    return this.#join.load(keys.map((key) => this.#prefix + key));
  }

  #rangeOf(key: Binary): [first: number, end: number] {
    const [first = 0, end = 0] =
      this.#join
        .get(this.#prefix + key)
        ?.data.split(",")
        .map(Number) ?? [];
    return [first, end];
  }

  #setRange(key: Binary, first: number, end: number): void {
    this.#join.set(
      this.#prefix + key,
      first < end ? { timestamp: 0, data: `${first},${end}` } : undefined,
    );
  }

  #oldest(key: Binary): Binary | undefined {
    const [first, end] = this.#rangeOf(key);
    return first < end ? this.#versionRow(key, first) : undefined;
  }

  #versionRow(key: Binary, version: number): Binary {
    return `${this.#prefix}v${sortable(version)}${key}`;
  }
}
