/**
 * Aggregates in session windows. A session's row has the key (end, start, record key), and each record
 * key lists its sessions by ascending end. A session is deleted when it closes.
 */

import { type Batch, type Event, FAILED } from "../batch.ts";
import { DueRows } from "../due-rows.ts";
import { EventTime } from "../event-time.ts";
import { KeyLists } from "../key-lists.ts";
import {
  type Aggregator,
  dueOwner,
  infoOf,
  type Joiner,
  type Operator,
  type Rows,
  readDue,
  type Steps,
  type Store,
  type Windowed,
} from "../operator.ts";
import { RecentKeys } from "../recent-keys.ts";
import { afterNumbers, type Binary, numberOf, sortable, timedRow } from "../rows.ts";
import type { StepTime } from "../time/task-clock.ts";
import { Final } from "./stateless.ts";

export interface SessionWindows {
  readonly gapMs: number;
  readonly graceMs: number;
  readonly closeAfterIdleMs: number | undefined;
}

export interface SessionAggregator extends Aggregator {
  readonly merge: Joiner;
}

type Span = readonly [startMs: number, endMs: number];

const rowOf = (id: Binary, [startMs, endMs]: Span): Binary =>
  timedRow(endMs, sortable(startMs) + id);

function overlapping(spans: readonly Span[], fromMs: number, toMs: number): Span[] {
  return spans.filter(([startMs, endMs]) => endMs >= fromMs && startMs <= toMs);
}

export class SessionAggregate implements Operator {
  readonly #store: Store;
  readonly #gapMs: number;
  /** A session stays open until the time is more than this far past its end. */
  readonly #openForMs: number;
  readonly #aggregator: SessionAggregator;
  readonly #time: EventTime;
  readonly #closing: DueRows;
  readonly #spans: KeyLists<Span>;
  readonly #closedEndMs = new RecentKeys();

  constructor(
    store: Store,
    time: StepTime,
    windows: SessionWindows,
    aggregator: SessionAggregator,
  ) {
    this.#store = store;
    this.#gapMs = windows.gapMs;
    this.#openForMs = windows.gapMs + windows.graceMs;
    this.#aggregator = aggregator;
    const limitMs = this.#openForMs + 1;
    this.#time = new EventTime(store.rows, time, windows.graceMs, {
      afterMs: windows.closeAfterIdleMs,
      limitMs,
    });
    this.#closing = new DueRows(store.rows);
    this.#spans = new KeyLists(store.rows);
  }

  get aheadMs(): number {
    return this.#time.aheadMs;
  }

  get hasBacklog(): boolean {
    return this.#closing.hasBacklog;
  }

  horizon(): Steps<number> {
    return this.#time.horizon(this.#closing, this.#openForMs + 1);
  }

  get isOpen(): boolean {
    return this.#time.isOpen || this.hasBacklog;
  }

  *nextDue(): Steps<number> {
    return this.#time.positionOf((yield* this.#closing.nextMs()) + this.#openForMs + 1);
  }

  *run(batch: Batch, [all = []]: readonly (readonly Event[])[]): Steps {
    const events = all.filter(({ id }) => id !== null);
    for (const event of all) if (event.id === null) batch.drop(event, "null");
    const endTimeMs = yield* this.#time.load(batch.idleMs);
    const due = yield* this.#closing.load(timedRow(endTimeMs - this.#openForMs));
    yield* this.#spans.load([
      ...events.map(({ id }) => id!),
      ...due.map((key) => afterNumbers(key, 2)),
    ]);
    yield* this.#store.rows.load(
      events.flatMap((event) => this.#touchedBy(event).map((span) => rowOf(event.id!, span))),
    );
    for (const event of events) {
      this.#time.observe(event);
      yield* this.#close(batch);
      yield* this.#add(batch, event, event.id!);
    }
    this.#time.finish(events.length + due.length > 0);
    yield* this.#close(batch);
  }

  save(): void {
    this.#spans.save();
  }

  #touchedBy({ id, timestamp }: Event): Span[] {
    const fromMs = Math.max(timestamp - this.#gapMs, this.#time.nowMs - this.#openForMs);
    return overlapping(this.#spans.of(id!), fromMs, timestamp + this.#gapMs);
  }

  *#add(batch: Batch, event: Event, id: Binary): Steps {
    const { rows, value: format } = this.#store;
    const { add, initial, merge } = this.#aggregator;
    const touched = this.#touchedBy(event);
    const startMs = Math.min(event.timestamp, ...touched.map(([start]) => start));
    const endMs = Math.max(event.timestamp, ...touched.map(([, end]) => end));
    if (endMs + this.#gapMs < this.#time.earliestMs()) {
      batch.drop(event, "late", this.#time.nowMs);
      return;
    }
    if (event.timestamp - this.#gapMs <= this.#closedEndMs.upperBound(id))
      batch.reportOrder(event, "closed-session");
    const parts: unknown[] = [];
    for (const span of touched)
      parts.push(yield format.read(rows.get(rowOf(id, span))!.data, event));
    if (parts.includes(FAILED)) return;
    const value = batch.call(event, () => {
      const before = parts.length === 0 ? initial() : parts.reduce((one, two) => merge(one, two));
      return add(before, event.value, infoOf(event));
    });
    if (value === FAILED) return;
    const data = yield format.write(value, event);
    if (data === FAILED) return;
    const spans = this.#spans.of(id);
    if (touched.length === 0 && (yield format.admitItem(spans, [startMs, endMs], event)) === FAILED)
      return;
    for (const span of touched) {
      rows.set(rowOf(id, span), undefined);
      this.#spans.splice(id, spans.indexOf(span), 1);
      if (startMs === endMs) continue;
      batch.emit(event, { startMs: span[0], endMs: span[1], value: null }, span[1]);
    }
    this.#spans.splice(id, spans.findLastIndex(([, end]) => end < endMs) + 1, 0, [startMs, endMs]);
    const key = rowOf(id, [startMs, endMs]);
    rows.set(key, { timestamp: endMs, data: data as Binary });
    this.#closing.add(key);
    batch.emit(event, { startMs, endMs, value }, endMs);
  }

  *#close(batch: Batch): Steps {
    const store = this.#store;
    for (;;) {
      const due = this.#closing.take(this.#time.nowMs - this.#openForMs);
      if (due === undefined) return;
      const { data, timestamp: endMs } = store.rows.get(due)!;
      const id = afterNumbers(due, 2);
      store.rows.set(due, undefined);
      this.#spans.splice(id, 0, 1);
      this.#closedEndMs.set(id, endMs);
      const row = yield* readDue(batch, store.key, store.value, dueOwner(id, endMs, data));
      if (row === FAILED) continue;
      const result = new Final({ startMs: numberOf(due, 1), endMs, value: row.value });
      batch.emitTimed(this.#time.momentOf(endMs + this.#openForMs + 1), result, endMs, row);
    }
  }
}

/**
 * The key's open sessions that overlap the range, oldest first. Undefined if a commit replaced one of
 * them between the two reads.
 */
export function* findSessions(
  rows: Rows,
  id: Binary,
  { fromMs, toMs }: Readonly<Record<"fromMs" | "toMs", number>>,
): Steps<Windowed<Binary>[] | undefined> {
  const lists = new KeyLists<Span>(rows);
  yield* lists.load([id]);
  const spans = overlapping(lists.of(id), fromMs, toMs);
  yield* rows.load(spans.map((span) => rowOf(id, span)));
  const found = spans.map((span) => rows.get(rowOf(id, span)));
  if (found.includes(undefined)) return undefined;
  return spans.map(([startMs, endMs], index) => ({ startMs, endMs, value: found[index]!.data }));
}
