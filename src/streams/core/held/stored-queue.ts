/** A queue of lines in a store. They are packed into rows of a limited size, so a line can have any length. */
import type { Rows, Steps } from "../operator.ts";
import { type Binary, sortable } from "../rows.ts";

const ROW_BYTES = 16 << 10;
const READ_ROWS = 16;

export type Cursor = readonly [row: number, at: number];

export interface Line {
  readonly data: Binary;
  readonly next: Cursor;
}

/** The owner stores this. */
export interface Extent {
  /** Unique among the queues of a store. */
  readonly id: number;
  first: Cursor;
  endRow: number;
}

export class StoredQueue {
  readonly extent: Extent;
  readonly #rows: Rows;
  #unread: Cursor;

  constructor(rows: Rows, extent: Extent) {
    this.#rows = rows;
    this.extent = extent;
    this.#unread = extent.first;
  }

  get hasUnread(): boolean {
    return this.#unread[0] < this.extent.endRow;
  }

  append(lines: readonly Binary[]): void {
    const text = `${lines.join("\n")}\n`;
    for (let at = 0; at < text.length; at += ROW_BYTES) {
      const data = text.slice(at, at + ROW_BYTES);
      this.#rows.set(this.#keyOf(this.extent.endRow++), { timestamp: 0, data });
    }
  }

  /** Returns some of the lines after those that it has returned, and at least one if `hasUnread`. */
  *read(): Steps<Line[]> {
    const lines: Line[] = [];
    let [row, at] = this.#unread;
    let begun = "";
    while (lines.length === 0 && row < this.extent.endRow) {
      const length = Math.min(READ_ROWS, this.extent.endRow - row);
      const keys = Array.from({ length }, (_, index) => this.#keyOf(row + index));
      yield* this.#rows.load(keys);
      for (const key of keys) {
        const { data } = this.#rows.get(key)!;
        for (let end = data.indexOf("\n", at); end >= 0; end = data.indexOf("\n", at)) {
          this.#unread = end + 1 === data.length ? [row + 1, 0] : [row, end + 1];
          lines.push({ data: begun + data.slice(at, end), next: this.#unread });
          begun = "";
          at = end + 1;
        }
        begun += data.slice(at);
        row++;
        at = 0;
      }
    }
    return lines;
  }

  deleteBefore(cursor: Cursor): void {
    for (let [row] = this.extent.first; row < cursor[0]; row++)
      this.#rows.set(this.#keyOf(row), undefined);
    this.extent.first = cursor;
  }

  #keyOf(row: number): Binary {
    return `q${sortable(this.extent.id)}${sortable(row)}`;
  }
}
