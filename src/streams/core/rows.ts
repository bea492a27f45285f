/**
 * A store's rows and their keys. The changelog has the same keys, so they must never change.
 *
 * | Key | Row |
 * |---|---|
 * | `k` record key | A key's value or state, or the list of its timed rows |
 * | `t` time ... record key | A window, session, join input or timer, in the order in which they end |
 * | `h` ... | A table's replaced rows (table-history.ts) |
 * | `q` queue, number | Events that wait for a later stage (held/stored-queue.ts) |
 * | `r` ... | The rows that such events replaced (held/lagging-table.ts) |
 * | `s` ... | The dead letters and late copies of held records (held/expiring-set.ts) |
 * | `m` name | A fact about the whole store |
 */

/** Bytes as a string with one character each. It is compact, keys a Map, and sorts like the bytes. */
export type Binary = string;

/**
 * Rows hold encoded values. A function therefore gets its own copy, which it may modify, and gets the
 * same value whether or not the row has been on disk.
 */
export interface Row {
  readonly timestamp: number;
  readonly data: Binary;
}

/** The row's timestamp is the operator's time, and its data the largest timestamp of its input. */
export const TIME_ROW: Binary = "mtime";
/** The row's data is the grace at that time. Its timestamp is how far earlier graces have closed. */
export const GRACE_ROW: Binary = "mgrace";
/** The row's data is a join's `withinMs`. Its timestamp is the earliest whose partners were all stored when that was set. */
export const WITHIN_ROW: Binary = "mwithin";
/** The row describes the operator that writes the store. */
export const LAYOUT_ROW: Binary = "mlayout";
/** The row holds the first key whose final result has not been emitted. */
export const EMITTED_ROW: Binary = "memitted";
/** The row lists the queues of held events that are not empty. Its timestamp is the next event's serial. */
export const HELD_ROW: Binary = "mheld";

export const AFTER_TIMED_ROWS: Binary = "u";

const NUMBER_BYTES = 8;
const TWO_32 = 0x1_0000_0000;

export function isStoreFact(key: Binary): boolean {
  return key[0] === "m";
}

export function isTimedRow(key: Binary): boolean {
  return key[0] === "t";
}

export function keyedRow(id: Binary): Binary {
  return `k${id}`;
}

/** Without `rest`, this is the bound below all rows of that time. A negative time counts as 0. */
export function timedRow(timeMs: number, rest: Binary = ""): Binary {
  return `t${sortable(Math.max(0, timeMs))}${rest}`;
}

/** An unsigned 64-bit big-endian integer. */
export function sortable(value: number): Binary {
  const high = Math.floor(value / TWO_32);
  const low = value >>> 0;
  // biome-ignore format: one line for each half
  return String.fromCharCode(
    high >>> 24, (high >>> 16) & 255, (high >>> 8) & 255, high & 255,
    low >>> 24, (low >>> 16) & 255, (low >>> 8) & 255, low & 255,
  );
}

/** Reads one of the numbers at the start of a timed row's key. Number 0 is its time. */
export function numberOf(row: Binary, index: number): number {
  const start = 1 + index * NUMBER_BYTES;
  let value = 0;
  for (let at = start; at < start + NUMBER_BYTES; at++) value = value * 256 + row.charCodeAt(at);
  return value;
}

/** The part of a timed row's key that follows its `count` numbers. */
export function afterNumbers(row: Binary, count: number): Binary {
  return row.slice(1 + count * NUMBER_BYTES);
}
