/**
 * The contract of an operator. It gets a whole batch, loads the rows of the batch's keys in one read,
 * and then works through the events in order.
 */
import { type Batch, type Culprit, type Event, FAILED } from "./batch.ts";
import type { Binary, Row } from "./rows.ts";

/**
 * An operator yields whatever may have to be waited for: a read, or the result of a codec. Its host
 * resumes it with the settled value, and does so synchronously if there is nothing to wait for.
 * It yields at least once for each call of the application, so that the host can interrupt it.
 */
export type Steps<Result = void> = Generator<unknown, Result, unknown>;

export interface Operator {
  /** For windows, after a batch: some may be left to close. */
  readonly isOpen?: boolean;
  /** See `EventTime.aheadMs`. */
  readonly aheadMs?: number;
  /** `inputs` has the events of each step that feeds this one. Results go to `batch.emit`. */
  run(batch: Batch, inputs: readonly (readonly Event[])[]): Steps;
  /** Before `run`: the position past which more than `limit` rows would be due. The batch ends there. */
  horizon?(limit: number): Steps<number>;
  /** After `run`: until this position, time alone changes no result. It may be too early. */
  nextDue?(): Steps<number>;
  /** Before a commit: writes the rows that it has changed only in its own memory. */
  save?(): void;
  /** More rows were due than one batch may handle. */
  readonly hasBacklog?: boolean;
}

/** A codec that is bound to its topic. Both results must be yielded. */
export interface Format {
  encode(value: unknown): unknown;
  decode(data: Binary): unknown;
}

/**
 * A store's codec. Every result must be yielded. It is FAILED if the event has been reported to
 * `batch.fail`, and the operator must then leave its rows as they are.
 */
export interface StateFormat {
  read(data: Binary, owner: Owner): unknown;
  /** Encodes a value, and checks that it fits the changelog and can be read back. */
  write(value: unknown, owner: Owner): unknown;
  /** Checks that data which is already encoded fits the changelog. */
  admit(data: Binary, owner: Owner): unknown;
  /** The same for one of `KeyLists`, with one more item. */
  admitItem(list: readonly unknown[], item: unknown, owner: Owner): unknown;
}

export type Owner = Pick<Event, "id" | "input" | "isTimed">;

/** No record is to blame for a row that is due, so its dead letter holds the row's `data`. */
export function dueOwner(id: Binary, timestamp: number, data: Binary | undefined): Owner & Culprit {
  return { id, input: -1, isTimed: true, timestamp, data };
}

/** Decodes the key and the value of a row that is due. */
export function* readDue(
  batch: Batch,
  keys: Format,
  values: StateFormat,
  owner: Owner & Culprit,
): Steps<Pick<Event, "id" | "key" | "value"> | typeof FAILED> {
  const { data, id } = owner;
  const value = data === undefined ? undefined : yield values.read(data, owner);
  if (value === FAILED) return FAILED;
  try {
    return { id, key: yield keys.decode(id!), value };
  } catch (error) {
    batch.fail(owner, error);
    return FAILED;
  }
}

/** One store, including its uncommitted changes. */
export interface Rows {
  /** Returns equal keys, with which `get` and `set` are fastest. */
  load(keys: readonly Binary[]): Steps<readonly Binary[]>;
  /** Loads at most `limit` rows from the start of a range, and fewer if the task is slow. */
  loadRange(gte: Binary, lt: Binary, limit: number): Steps<LoadedRange>;
  /** No row of the range is below the returned key, which is `lt` for an empty range. */
  firstKey(gte: Binary, lt: Binary): Steps<Binary>;
  /** The key must have been loaded or set in this batch. */
  get(key: Binary): Row | undefined;
  set(key: Binary, row: Row | undefined): void;
}

export interface LoadedRange {
  /** Includes every key below `end` that has a row, in any order. */
  readonly keys: readonly Binary[];
  readonly end: Binary;
}

export interface Store {
  readonly rows: Rows;
  readonly key: Format;
  readonly value: StateFormat;
}

/** The second argument of a step's function. */
export interface RecordInfo<Key> {
  readonly key: Key;
  /** In ms since the Unix epoch. */
  readonly timestamp: number;
}

export type Mapper<Result = unknown> = (value: unknown, info: RecordInfo<unknown>) => Result;
export type Joiner = (left: unknown, right: unknown) => unknown;

export interface Aggregator {
  initial(): unknown;
  add(aggregate: unknown, value: unknown, info: RecordInfo<unknown>): unknown;
}

/** The aggregate of one key in one window. */
export interface Windowed<Value> {
  readonly startMs: number;
  /** Exclusive for a time window. For a session, the timestamp of its last record. */
  readonly endMs: number;
  readonly value: Value;
}

export function infoOf({ key, timestamp }: Event): RecordInfo<unknown> {
  return { key, timestamp };
}
