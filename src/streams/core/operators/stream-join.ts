/**
 * Joins two streams within a time difference. An input's row has the key (timestamp, n, side, record
 * key), where n tells equal timestamps apart. Each side of a record key lists its timestamps in order.
 *
 * A record is open until event time is `withinMs + graceMs` past it, and is late if it arrives after
 * that. Its row stays for another `withinMs`, so that every open record finds all its partners.
 */

import { type Arrival, type Batch, type Event, FAILED, interleave } from "../batch.ts";
import { DueRows } from "../due-rows.ts";
import { EventTime, storedTime } from "../event-time.ts";
import { KeyLists } from "../key-lists.ts";
import {
  dueOwner,
  type Format,
  type Operator,
  type Rows,
  readDue,
  type StateFormat,
  type Steps,
} from "../operator.ts";
import { afterNumbers, type Binary, EMITTED_ROW, sortable, timedRow, WITHIN_ROW } from "../rows.ts";
import type { StepTime } from "../time/task-clock.ts";
import type { JoinRule } from "./tables.ts";

export interface StreamJoinRule extends JoinRule {
  readonly withinMs: number;
  readonly graceMs: number;
  readonly closeAfterIdleMs: number | undefined;
}

export interface JoinStore {
  readonly rows: Rows;
  readonly key: Format;
  readonly left: StateFormat;
  readonly right: StateFormat;
}

/** A row's data starts with one of these. An unmatched row is joined with null when it closes. */
const UNMATCHED = "u";
const SETTLED = "s";
/** The row was joined with null, and no longer has its value. */
const REPORTED = "r";

const sideOf = (isLeft: boolean, id: Binary): Binary => (isLeft ? "l" : "r") + id;

/** A record with a key and a value, and the names of its key's two lists. */
interface Joining extends Arrival {
  readonly own: Binary;
  readonly other: Binary;
}

/** How many of these ascending times are below `timeMs`. */
function countBelow(times: readonly number[], timeMs: number): number {
  let low = 0;
  for (let high = times.length; low < high;) {
    const middle = (low + high) >> 1;
    if (times[middle]! < timeMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class StreamJoin implements Operator {
  readonly #store: JoinStore;
  readonly #rule: StreamJoinRule;
  readonly #openForMs: number;
  readonly #time: EventTime;
  readonly #expiring: DueRows;
  readonly #timestamps: KeyLists<number>;
  /** Only a left join has results when records close. */
  #closing: DueRows | undefined;
  /** An earlier deployment may have deleted the partners of records before this time. */
  #completeFromMs = 0;

  constructor(store: JoinStore, time: StepTime, rule: StreamJoinRule) {
    this.#store = store;
    this.#rule = rule;
    this.#openForMs = rule.withinMs + rule.graceMs;
    this.#time = new EventTime(store.rows, time, rule.graceMs, {
      afterMs: rule.closeAfterIdleMs,
      limitMs: this.#openForMs + 1,
    });
    this.#expiring = new DueRows(store.rows);
    this.#timestamps = new KeyLists(store.rows);
  }

  get aheadMs(): number {
    return this.#time.aheadMs;
  }

  get hasBacklog(): boolean {
    return this.#expiring.hasBacklog || this.#closing?.hasBacklog === true;
  }

  get isOpen(): boolean {
    return this.#time.isOpen || this.hasBacklog;
  }

  *horizon(): Steps<number> {
    if (!this.#rule.isLeftJoin) return Infinity;
    return yield* this.#time.horizon(yield* this.#closingRows(), this.#openForMs + 1);
  }

  *nextDue(): Steps<number> {
    if (this.#closing === undefined) return Infinity;
    return this.#time.positionOf((yield* this.#closing.nextMs()) + this.#openForMs + 1);
  }

  *run(batch: Batch, inputs: readonly (readonly Event[])[]): Steps {
    const { isLeftJoin, joiner } = this.#rule;
    const arrivals = interleave(inputs, batch.step);
    const joining = arrivals
      .filter(({ event }) => event.id !== null && event.value !== null)
      .map(({ event, isLeft }): Joining => {
        const id = event.id!;
        return { event, isLeft, own: sideOf(isLeft, id), other: sideOf(!isLeft, id) };
      });
    const hasDue = yield* this.#load(joining, batch.idleMs);
    if (hasDue || arrivals.length > 0) yield* this.#loadCompleteFrom();
    let next = 0;
    for (const { event, isLeft } of arrivals) {
      this.#time.observe(event);
      if (isLeftJoin) yield* this.#close(batch);
      if (event.value === null || (event.id === null && !(isLeft && isLeftJoin))) {
        batch.drop(event, "null");
      } else if (event.id === null) {
        const value = batch.call(event, () => joiner(event.value, null));
        if (value !== FAILED) batch.emit(event, value);
        yield;
      } else {
        yield* this.#join(batch, joining[next++]!);
      }
    }
    this.#time.finish(hasDue || arrivals.length > 0);
    yield* this.#close(batch);
    this.#expire();
  }

  save(): void {
    this.#timestamps.save();
  }

  *#closingRows(): Steps<DueRows> {
    const { rows } = this.#store;
    yield* rows.load([EMITTED_ROW]);
    this.#closing ??= new DueRows(rows, rows.get(EMITTED_ROW)?.data);
    return this.#closing;
  }

  /** The earliest timestamp that can be the partner of an open record. */
  #keptFromMs(timeMs?: number): number {
    return this.#time.earliestMs(timeMs) - 2 * this.#rule.withinMs;
  }

  /** Returns whether any row is due. */
  *#load(arrivals: readonly Joining[], idleMs: number): Steps<boolean> {
    const endTimeMs = yield* this.#time.load(idleMs);
    let kept = timedRow(this.#keptFromMs(endTimeMs));
    let closesAny = false;
    if (this.#rule.isLeftJoin) {
      const closing = yield* this.#closingRows();
      closesAny = (yield* closing.load(timedRow(endTimeMs - this.#openForMs))).length > 0;
      if (closesAny) this.#store.rows.set(EMITTED_ROW, { timestamp: 0, data: closing.end });
      // A row is never deleted before it has closed.
      if (closing.end < kept) kept = closing.end;
    }
    const due = yield* this.#expiring.load(kept);
    const sides = due.map((key) => afterNumbers(key, 2));
    for (const { other, own } of arrivals) sides.push(own, other);
    yield* this.#timestamps.load(sides);
    const partners: Binary[] = [];
    for (const arrival of arrivals) for (const key of this.#partnersOf(arrival)) partners.push(key);
    yield* this.#store.rows.load(partners);
    return closesAny || due.length > 0;
  }

  *#loadCompleteFrom(): Steps {
    const { rows } = this.#store;
    const data = String(this.#rule.withinMs);
    yield* rows.load([WITHIN_ROW]);
    let row = rows.get(WITHIN_ROW);
    if (row?.data !== data) {
      row = { timestamp: this.#time.earliestMs((yield* storedTime(rows)).nowMs), data };
      rows.set(WITHIN_ROW, row);
    }
    this.#completeFromMs = row.timestamp;
  }

  #partnersOf({ event: { timestamp }, other }: Joining): Binary[] {
    const { withinMs } = this.#rule;
    const times = this.#timestamps.of(other);
    const keys: Binary[] = [];
    let nth = 0;
    let at = countBelow(times, Math.max(this.#keptFromMs(), timestamp - withinMs));
    for (; at < times.length && times[at]! <= timestamp + withinMs; at++) {
      nth = keys.length > 0 && times[at] === times[at - 1] ? nth + 1 : 0;
      keys.push(timedRow(times[at]!, sortable(nth) + other));
    }
    return keys;
  }

  *#join(batch: Batch, arrival: Joining): Steps {
    const { event, isLeft, own } = arrival;
    const { left, right, rows } = this.#store;
    const { isLeftJoin, joiner, withinMs } = this.#rule;
    const found = this.#partnersOf(arrival);
    const partners = isLeftJoin ? found.filter((key) => rows.get(key)!.data !== REPORTED) : found;
    const isOpen =
      event.timestamp >= Math.max(this.#completeFromMs, this.#time.earliestMs() - withinMs);
    const isStored = event.timestamp >= this.#keptFromMs();
    if (!isOpen || partners.length < found.length)
      batch.drop(event, "late", this.#time.nowMs, isStored);
    // A late record still joins the partners that are left, which would otherwise be reported as unmatched.
    if (!isStored) return;
    const mark = isOpen && isLeft && isLeftJoin && partners.length === 0 ? UNMATCHED : SETTLED;
    const encoded = yield (isLeft ? left : right).write(event.value, event);
    if (encoded === FAILED) return;
    const timestamps = this.#timestamps.of(own);
    if ((yield left.admitItem(timestamps, event.timestamp, event)) === FAILED) return;
    this.#keep(arrival, mark + (encoded as Binary));
    for (const key of partners) {
      const { data, timestamp } = rows.get(key)!;
      if (data[0] === UNMATCHED) rows.set(key, { timestamp, data: SETTLED + data.slice(1) });
      const partner = yield (isLeft ? right : left).read(data.slice(1), event);
      if (partner === FAILED) continue;
      const value = batch.call(event, () =>
        isLeft ? joiner(event.value, partner) : joiner(partner, event.value),
      );
      if (value !== FAILED) batch.emit(event, value, Math.max(timestamp, event.timestamp));
    }
  }

  #keep({ event: { timestamp }, own }: Joining, data: Binary): void {
    const times = this.#timestamps.of(own);
    const at = countBelow(times, timestamp + 1);
    const key = timedRow(timestamp, sortable(at - countBelow(times, timestamp)) + own);
    this.#timestamps.splice(own, at, 0, timestamp);
    this.#store.rows.set(key, { timestamp, data });
    this.#expiring.add(key);
    if (data[0] === UNMATCHED) this.#closing?.add(key);
  }

  #expire(): void {
    const keptMs = this.#keptFromMs();
    for (let due = this.#expiring.take(keptMs); due; due = this.#expiring.take(keptMs)) {
      this.#store.rows.set(due, undefined);
      this.#timestamps.splice(afterNumbers(due, 2), 0, 1);
    }
  }

  *#close(batch: Batch): Steps {
    const store = this.#store;
    const { joiner } = this.#rule;
    for (;;) {
      const due = this.#closing?.take(this.#time.nowMs - this.#openForMs);
      if (due === undefined) return;
      const { data, timestamp } = store.rows.get(due)!;
      if (data[0] !== UNMATCHED) continue;
      store.rows.set(due, { timestamp, data: REPORTED });
      const owner = dueOwner(afterNumbers(due, 2).slice(1), timestamp, data.slice(1));
      const left = yield* readDue(batch, store.key, store.left, owner);
      if (left === FAILED) continue;
      const value = batch.call(owner, () => joiner(left.value, null));
      if (value === FAILED) continue;
      batch.emitTimed(this.#time.momentOf(timestamp + this.#openForMs + 1), value, timestamp, left);
    }
  }
}
