/**
 * Runs the application's handlers with a state and one timer for each key. A key's row has the timer
 * as its timestamp, and an empty timed row puts the timer in order among those of other keys.
 */

import { type Batch, type Event, FAILED } from "../batch.ts";
import { DueRows } from "../due-rows.ts";
import { EventTime } from "../event-time.ts";
import {
  dueOwner,
  type Operator,
  type Owner,
  type RecordInfo,
  readDue,
  type Steps,
  type Store,
} from "../operator.ts";
import { RecentKeys } from "../recent-keys.ts";
import { afterNumbers, type Binary, keyedRow, numberOf, timedRow } from "../rows.ts";
import type { StepTime } from "../time/task-clock.ts";
import { loadKeys } from "./tables.ts";

export interface ProcessContext<Key, State> extends RecordInfo<Key> {
  readonly state: State | undefined;
  /** When the key's timer fires, if it has one. */
  readonly timerMs: number | undefined;
}

/** A field that is left out changes nothing. */
export interface ProcessResult<State, Output> {
  /** Null deletes the state. */
  readonly state?: State | null | undefined;
  /** The event time at which `onTimer` runs. It replaces the key's timer, and null cancels that. */
  readonly timerMs?: number | null | undefined;
  readonly emit?: readonly Output[] | undefined;
}

type Context = ProcessContext<unknown, unknown>;
type Result = ProcessResult<unknown, unknown>;

export interface Handlers {
  onRecord(value: unknown, context: Context): Result;
  onTimer(context: Context): Result;
}

const NO_TIMER = -1;
/** A periodic timer skips a jump in time over more periods than this, which could be billions. */
const MAX_PERIODS = 1_000;
/** One watermark of a backlog can span days. */
const MAX_LINKED_PERIODS = 1_000_000;
/** A record is late if it sets a timer that is overdue by more, as each report of a slow clock would. */
const MAX_OVERDUE_MS = 60_000;
/** Precedes a state's bytes, which may be empty. */
const HAS_STATE = "s";

export class Process implements Operator {
  /** Whether idleness may have a timer left to fire. */
  isOpen = false;
  readonly #closeAfterIdleMs: number;
  readonly #store: Store;
  readonly #handlers: Handlers;
  readonly #time: EventTime;
  readonly #maxPeriods: number;
  readonly #timers: DueRows;
  readonly #firedMs = new RecentKeys();
  /** The shortest time from a timer to the one that it set. Undefined until one has fired. */
  #periodMs: number | undefined;

  constructor(
    store: Store,
    time: StepTime,
    handlers: Handlers,
    closeAfterIdleMs: number | undefined,
  ) {
    this.#closeAfterIdleMs = closeAfterIdleMs ?? Infinity;
    this.#store = store;
    this.#maxPeriods = time.clock.isLinked ? MAX_LINKED_PERIODS : MAX_PERIODS;
    this.#handlers = handlers;
    this.#time = new EventTime(store.rows, time, 0, {
      afterMs: closeAfterIdleMs,
      limitMs: Infinity,
    });
    this.#timers = new DueRows(store.rows);
  }

  get aheadMs(): number {
    return this.#time.aheadMs;
  }

  get hasBacklog(): boolean {
    return this.#timers.hasBacklog;
  }

  /** A timer that sets the next one can fire many times in a batch, and each time counts. */
  *horizon(limit: number): Steps<number> {
    const { keys, restMs } = yield* this.#timers.preview((yield* this.#time.load()) + 1);
    if (keys.length === 0) return this.#time.positionOf(restMs);
    const firstMs = keys.reduce((least, key) => Math.min(least, numberOf(key, 0)), Infinity);
    const repeatsMs = (this.#periodMs ?? 0) * Math.max(1, Math.floor(limit / keys.length));
    return this.#time.positionOf(Math.min(restMs, firstMs + repeatsMs));
  }

  *nextDue(): Steps<number> {
    return this.#time.positionOf(yield* this.#timers.nextMs());
  }

  *run(batch: Batch, [events = []]: readonly (readonly Event[])[]): Steps {
    const endTimeMs = yield* this.#time.load(batch.idleMs);
    const due = yield* this.#timers.load(timedRow(endTimeMs + 1));
    yield* this.#store.rows.load(due.map((key) => keyedRow(afterNumbers(key, 1))));
    yield* loadKeys(this.#store, events);
    for (const event of events) {
      const { id, key, timestamp } = event;
      if (id === null) {
        batch.drop(event, "null");
        continue;
      }
      this.#time.observe(event);
      yield* this.#fireDue(batch, undefined);
      // After a step that holds results back, a record can be ahead of the time.
      while ((this.#timerOf(id) ?? Infinity) <= Math.max(this.#time.nowMs, timestamp))
        yield* this.#fire(batch, event, id);
      const state = yield this.#stateOf(event);
      if (state === FAILED) continue;
      const context = { key, timestamp, state, timerMs: this.#timerOf(id) };
      const result = batch.call(event, () => this.#handlers.onRecord(event.value, context));
      if (result === FAILED) continue;
      const timerMs = result.timerMs ?? NO_TIMER;
      if (timerMs > timestamp && timerMs < this.#time.nowMs - MAX_OVERDUE_MS) {
        batch.drop(event, "late", this.#time.nowMs);
        continue;
      }
      if (timestamp < this.#firedMs.upperBound(id)) batch.reportOrder(event, "fired-timer");
      if (!(yield* this.#save(event, result))) continue;
      for (const value of result.emit ?? []) batch.emit(event, value);
      yield* this.#fireDue(batch, event);
    }
    this.#time.finish(events.length + due.length > 0);
    yield* this.#fireDue(batch, undefined);
    this.isOpen = this.#time.isOpen || this.hasBacklog;
    if (!this.isOpen || batch.idleMs < this.#closeAfterIdleMs) return;
    const end = timedRow(this.#time.idleEndMs + 1);
    this.isOpen = (yield* this.#store.rows.firstKey(this.#timers.end, end)) < end;
  }

  /** `cause` is the record that has set a timer in the past. */
  *#fireDue(batch: Batch, cause: Event | undefined): Steps {
    const boundMs = this.#time.nowMs + 1;
    for (let due = this.#timers.take(boundMs); due; due = this.#timers.take(boundMs)) {
      yield* this.#fire(batch, cause, afterNumbers(due, 1));
    }
  }

  *#fire(batch: Batch, cause: Event | undefined, id: Binary): Steps {
    const timestamp = this.#timerOf(id)!;
    this.#firedMs.set(id, timestamp);
    const owner = dueOwner(id, timestamp, this.#dataOf(id));
    const row = yield* readDue(batch, this.#store.key, this.#store.value, owner);
    if (row === FAILED) return this.#write(id, null);
    const context = { key: row.key, timestamp, state: row.value, timerMs: undefined };
    const result = batch.call(owner, () => this.#handlers.onTimer(context));
    if (result === FAILED) return this.#write(id, null);
    const { emit = [], state, timerMs = null } = result;
    const jumpEndMs = cause
      ? Math.max(this.#time.nowMs, cause.timestamp)
      : this.#time.jumpEnd(timestamp);
    const periodMs = (timerMs ?? Infinity) - timestamp;
    const skips = periodMs <= 0 || jumpEndMs - timestamp > periodMs * this.#maxPeriods;
    const nextMs = skips ? Math.max(jumpEndMs, timestamp) + 1 : timerMs;
    this.#periodMs = Math.min(this.#periodMs ?? Infinity, skips ? Infinity : periodMs);
    if (!(yield* this.#save(owner, { state, timerMs: nextMs }))) return this.#write(id, nextMs);
    for (const value of emit)
      batch.emitTimed(cause ?? this.#time.momentOf(timestamp), value, timestamp, row);
  }

  #timerOf(id: Binary): number | undefined {
    const timerMs = this.#store.rows.get(keyedRow(id))?.timestamp;
    return timerMs === NO_TIMER ? undefined : timerMs;
  }

  #dataOf(id: Binary): Binary | undefined {
    const data = this.#store.rows.get(keyedRow(id))?.data;
    return data ? data.slice(HAS_STATE.length) : undefined;
  }

  #stateOf(owner: Owner): unknown {
    const data = this.#dataOf(owner.id!);
    return data === undefined ? undefined : this.#store.value.read(data, owner);
  }

  /** Returns false, and changes nothing, if the state cannot be stored. */
  *#save(owner: Owner, { state, timerMs }: Result): Steps<boolean> {
    const id = owner.id!;
    const { rows, value: format } = this.#store;
    let data = rows.get(keyedRow(id))?.data ?? "";
    if (state === null) data = "";
    else if (state !== undefined) {
      const encoded = yield format.write(state, owner);
      if (encoded === FAILED) return false;
      data = HAS_STATE + (encoded as Binary);
    }
    if (data === "" && (yield format.admit(data, owner)) === FAILED) return false;
    this.#write(id, timerMs, data);
    return true;
  }

  #write(id: Binary, timerMs: Result["timerMs"], newData?: Binary): void {
    const { rows } = this.#store;
    const before = rows.get(keyedRow(id)) ?? { timestamp: NO_TIMER, data: "" };
    const timestamp = timerMs === undefined ? before.timestamp : (timerMs ?? NO_TIMER);
    const data = newData ?? before.data;
    if (timestamp === before.timestamp && data === before.data) return;
    rows.set(keyedRow(id), timestamp === NO_TIMER && data === "" ? undefined : { timestamp, data });
    if (timestamp === before.timestamp) return;
    if (before.timestamp !== NO_TIMER) rows.set(timedRow(before.timestamp, id), undefined);
    if (timestamp === NO_TIMER) return;
    rows.set(timedRow(timestamp, id), { timestamp, data: "" });
    this.#timers.add(timedRow(timestamp, id));
  }
}
