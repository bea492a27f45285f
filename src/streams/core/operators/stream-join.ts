/**
 * Joins two streams within a time difference. An input's row has the key (timestamp, n, side, record
 * key), where n tells equal timestamps apart. Each side of a record key lists its timestamps in order.
 */

import { type Arrival, type Batch, type Event, FAILED, interleave } from "../batch.ts";
import { DueRows } from "../due-rows.ts";
import { EventTime } from "../event-time.ts";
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
import { afterNumbers, type Binary, sortable, timedRow } from "../rows.ts";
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

/** A row's data starts with one of these. An unmatched row is joined with null when it expires. */
const UNMATCHED = "u";
const SETTLED = "s";

const sideOf = (isLeft: boolean, id: Binary): Binary => (isLeft ? "l" : "r") + id;

export class StreamJoin implements Operator {
  readonly #store: JoinStore;
  readonly #rule: StreamJoinRule;
  readonly #time: EventTime;
  readonly #expiring: DueRows;
  readonly #timestamps: KeyLists<number>;

  constructor(store: JoinStore, time: StepTime, rule: StreamJoinRule) {
    this.#store = store;
    this.#rule = rule;
    this.#time = new EventTime(store.rows, time, rule.graceMs, {
      afterMs: rule.closeAfterIdleMs,
      limitMs: rule.withinMs + rule.graceMs + 1,
    });
    this.#expiring = new DueRows(store.rows);
    this.#timestamps = new KeyLists(store.rows);
  }

  get aheadMs(): number {
    return this.#time.aheadMs;
  }

  get hasBacklog(): boolean {
    return this.#expiring.hasBacklog;
  }

  get isOpen(): boolean {
    return this.#time.isOpen || this.hasBacklog;
  }

  horizon(): Steps<number> {
    return this.#time.horizon(this.#expiring, this.#rule.withinMs + this.#rule.graceMs + 1);
  }

  *nextDue(): Steps<number> {
    const { graceMs, withinMs } = this.#rule;
    return this.#time.positionOf((yield* this.#expiring.nextMs()) + withinMs + graceMs + 1);
  }

  *run(batch: Batch, inputs: readonly (readonly Event[])[]): Steps {
    const { isLeftJoin, joiner } = this.#rule;
    const arrivals = interleave(inputs, batch.step);
    const hasDue = yield* this.#load(
      arrivals.filter(({ event }) => event.id !== null && event.value !== null),
      batch.idleMs,
    );
    for (const arrival of arrivals) {
      const { event, isLeft } = arrival;
      this.#time.observe(event);
      yield* this.#expire(batch);
      if (event.value === null || (event.id === null && !(isLeft && isLeftJoin))) {
        batch.drop(event, "null");
      } else if (event.id === null) {
        const value = batch.call(event, () => joiner(event.value, null));
        if (value !== FAILED) batch.emit(event, value);
        yield;
      } else if (event.timestamp < this.#time.earliestMs()) {
        batch.drop(event, "late", this.#time.nowMs);
      } else {
        yield* this.#join(batch, arrival);
      }
    }
    this.#time.finish(hasDue || arrivals.length > 0);
    yield* this.#expire(batch);
    this.#timestamps.save();
  }

  /** Returns whether any row is due. */
  *#load(arrivals: readonly Arrival[], idleMs: number): Steps<boolean> {
    const { graceMs, withinMs } = this.#rule;
    const events = arrivals.map(({ event }) => event);
    const endTimeMs = yield* this.#time.load(idleMs);
    const due = yield* this.#expiring.load(timedRow(endTimeMs - withinMs - graceMs));
    yield* this.#timestamps.load([
      ...events.flatMap(({ id }) => [sideOf(true, id!), sideOf(false, id!)]),
      ...due.map((key) => afterNumbers(key, 2)),
    ]);
    yield* this.#store.rows.load(arrivals.flatMap((arrival) => this.#partnersOf(arrival)));
    return due.length > 0;
  }

  #partnersOf({ event, isLeft }: Arrival): Binary[] {
    const side = sideOf(!isLeft, event.id!);
    const timestamps = this.#timestamps.of(side);
    const keys: Binary[] = [];
    let nth = 0;
    timestamps.forEach((timestamp, index) => {
      if (Math.abs(timestamp - event.timestamp) > this.#rule.withinMs) return;
      nth = timestamp === timestamps[index - 1] ? nth + 1 : 0;
      keys.push(timedRow(timestamp, sortable(nth) + side));
    });
    return keys;
  }

  *#join(batch: Batch, arrival: Arrival): Steps {
    const { event, isLeft } = arrival;
    const { left, right, rows } = this.#store;
    const { isLeftJoin, joiner } = this.#rule;
    const partners = this.#partnersOf(arrival);
    const mark = isLeft && isLeftJoin && partners.length === 0 ? UNMATCHED : SETTLED;
    const encoded = yield (isLeft ? left : right).write(event.value, event);
    if (encoded === FAILED) return;
    const timestamps = this.#timestamps.of(sideOf(isLeft, event.id!));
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

  #keep({ event: { id, timestamp }, isLeft }: Arrival, data: Binary): void {
    const side = sideOf(isLeft, id!);
    const timestamps = this.#timestamps.of(side);
    const last = timestamps.findLastIndex((each) => each <= timestamp);
    const nth = last - timestamps.findLastIndex((each) => each < timestamp);
    timestamps.splice(last + 1, 0, timestamp);
    const key = timedRow(timestamp, sortable(nth) + side);
    this.#store.rows.set(key, { timestamp, data });
    this.#expiring.add(key);
  }

  *#expire(batch: Batch): Steps {
    const store = this.#store;
    const { graceMs, isLeftJoin, joiner, withinMs } = this.#rule;
    for (;;) {
      const due = this.#expiring.take(this.#time.nowMs - withinMs - graceMs);
      if (due === undefined) return;
      const { data, timestamp } = store.rows.get(due)!;
      const side = afterNumbers(due, 2);
      store.rows.set(due, undefined);
      this.#timestamps.of(side).shift();
      // The row may be from a deployment in which this was a left join.
      if (data[0] !== UNMATCHED || !isLeftJoin) continue;
      const owner = dueOwner(side.slice(1), timestamp, data.slice(1));
      const left = yield* readDue(batch, store.key, store.left, owner);
      if (left === FAILED) continue;
      const value = batch.call(owner, () => joiner(left.value, null));
      if (value === FAILED) continue;
      batch.emitTimed(
        this.#time.momentOf(timestamp + withinMs + graceMs + 1),
        value,
        timestamp,
        left,
      );
    }
  }
}
