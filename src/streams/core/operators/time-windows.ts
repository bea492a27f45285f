/**
 * Aggregates in tumbling and hopping windows. A row's key is the window's start and then the record
 * key, so the rows are stored in the order in which they close and need no index.
 */

import { compareText } from "../../../core/base/text.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { type Batch, type Event, FAILED } from "../batch.ts";
import { DueRows } from "../due-rows.ts";
import { EventTime, storedTime } from "../event-time.ts";
import {
  type Aggregator,
  dueOwner,
  infoOf,
  type Operator,
  type Rows,
  readDue,
  type Steps,
  type Store,
  type Windowed,
} from "../operator.ts";
import { afterNumbers, type Binary, EMITTED_ROW, numberOf, timedRow } from "../rows.ts";
import type { StepTime } from "../time/task-clock.ts";
import { Final } from "./stateless.ts";

const MAX_QUERIED_WINDOWS = 100_000;

export interface TimeWindows {
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly graceMs: number;
  readonly keepClosedMs: number;
  readonly closeAfterIdleMs: number | undefined;
}

/** The start of the first window that ends after `timeMs`. */
function firstStart({ sizeMs, advanceMs }: TimeWindows, timeMs: number): number {
  return Math.floor(Math.max(0, timeMs - sizeMs + advanceMs) / advanceMs) * advanceMs;
}

export class TimeWindowAggregate implements Operator {
  readonly #store: Store;
  readonly #windows: TimeWindows;
  readonly #aggregator: Aggregator;
  readonly #emitsFinal: boolean;
  readonly #time: EventTime;
  readonly #expiring: DueRows;
  #closing: DueRows | undefined;

  constructor(
    store: Store,
    time: StepTime,
    windows: TimeWindows,
    aggregator: Aggregator,
    emitsFinal: boolean,
  ) {
    this.#store = store;
    this.#windows = windows;
    this.#aggregator = aggregator;
    this.#emitsFinal = emitsFinal;
    const limitMs = windows.sizeMs + windows.graceMs;
    this.#time = new EventTime(store.rows, time, windows.graceMs, {
      afterMs: windows.closeAfterIdleMs,
      limitMs,
    });
    this.#expiring = new DueRows(store.rows);
  }

  get aheadMs(): number {
    return this.#time.aheadMs;
  }

  get hasBacklog(): boolean {
    return this.#expiring.hasBacklog || this.#closing?.hasBacklog === true;
  }

  *horizon(): Steps<number> {
    if (!this.#emitsFinal) return Infinity;
    const closing = yield* this.#closingRows();
    const { restMs } = yield* closing.preview(this.#firstOpen(yield* this.#time.load()));
    return this.#time.positionOf(this.#closesAt(restMs));
  }

  get isOpen(): boolean {
    return this.#time.isOpen || this.hasBacklog;
  }

  *nextDue(): Steps<number> {
    return this.#time.positionOf(this.#closesAt(this.#firstOpen(yield* this.#time.load())));
  }

  *run(batch: Batch, [events = []]: readonly (readonly Event[])[]): Steps {
    const { rows, value: format } = this.#store;
    const { advanceMs, sizeMs } = this.#windows;
    const { add, initial } = this.#aggregator;
    const endTimeMs = yield* this.#time.load(batch.idleMs);
    if (this.#emitsFinal) yield* this.#loadClosing(endTimeMs);
    const closesAny = this.#firstOpen(endTimeMs) > this.#firstOpen();
    const keys = yield* rows.load(this.#rowKeys(events));
    yield* this.#close(batch);
    let next = 0;
    for (const event of events) {
      if (event.id === null) {
        batch.drop(event, "null");
        continue;
      }
      const wasOpenMs = this.#firstOpen();
      this.#time.observe(event);
      const openMs = this.#firstOpen();
      if (openMs > wasOpenMs) yield* this.#close(batch);
      let startMs = firstStart(this.#windows, event.timestamp);
      for (; startMs <= event.timestamp; startMs += advanceMs) {
        const key = keys[next++]!;
        if (startMs < openMs) {
          batch.drop(event, "late", this.#time.nowMs, openMs <= event.timestamp);
          continue;
        }
        const row = rows.get(key);
        const before = row === undefined ? initial() : yield format.read(row.data, event);
        if (before === FAILED) continue;
        const value = batch.call(event, () => add(before, event.value, infoOf(event)));
        const data = value === FAILED ? FAILED : yield format.write(value, event);
        if (data === FAILED) continue;
        const timestamp = Math.max(event.timestamp, row?.timestamp ?? 0);
        rows.set(key, { timestamp, data: data as Binary });
        if (row === undefined) this.#closing?.add(key);
        batch.emit(event, { startMs, endMs: startMs + sizeMs, value }, timestamp);
      }
    }
    this.#time.finish(closesAny);
    yield* this.#close(batch);
    yield* this.#expire();
  }

  #closesAt(startMs: number): number {
    return startMs + this.#windows.sizeMs + this.#windows.graceMs;
  }

  #firstOpen(timeMs = this.#time.nowMs): number {
    return firstStart(this.#windows, this.#time.earliestMs(timeMs));
  }

  /** One key for each window of each event, in the order in which `run` visits them. */
  #rowKeys(events: readonly Event[]): Binary[] {
    const keys: Binary[] = [];
    let last = { startMs: -1, prefix: "" };
    for (const { id, timestamp } of events) {
      if (id === null) continue;
      let startMs = firstStart(this.#windows, timestamp);
      for (; startMs <= timestamp; startMs += this.#windows.advanceMs) {
        if (startMs !== last.startMs) last = { startMs, prefix: timedRow(startMs) };
        keys.push(last.prefix + id);
      }
    }
    return keys;
  }

  *#closingRows(): Steps<DueRows> {
    const { rows } = this.#store;
    yield* rows.load([EMITTED_ROW]);
    this.#closing ??= new DueRows(rows, rows.get(EMITTED_ROW)?.data);
    return this.#closing;
  }

  *#loadClosing(endTimeMs: number): Steps {
    const closing = yield* this.#closingRows();
    const from = closing.end;
    yield* closing.load(timedRow(this.#firstOpen(endTimeMs)));
    if (closing.end !== from)
      this.#store.rows.set(EMITTED_ROW, { timestamp: 0, data: closing.end });
  }

  *#close(batch: Batch): Steps {
    const store = this.#store;
    for (;;) {
      const due = this.#closing?.take(this.#firstOpen());
      if (due === undefined) return;
      const { data, timestamp } = store.rows.get(due)!;
      const startMs = numberOf(due, 0);
      const id = afterNumbers(due, 1);
      const row = yield* readDue(batch, store.key, store.value, dueOwner(id, timestamp, data));
      if (row === FAILED) continue;
      const result = new Final({
        startMs,
        endMs: startMs + this.#windows.sizeMs,
        value: row.value,
      });
      batch.emitTimed(this.#time.momentOf(this.#closesAt(startMs)), result, timestamp, row);
    }
  }

  /** A window is never deleted before its final result has been emitted. */
  *#expire(): Steps {
    const keptMs = firstStart(this.#windows, this.#time.earliestMs() - this.#windows.keepClosedMs);
    const kept = timedRow(keptMs);
    const emitted = this.#closing?.end ?? kept;
    yield* this.#expiring.load(compareText(emitted, kept) < 0 ? emitted : kept);
    for (let due = this.#expiring.take(keptMs); due; due = this.#expiring.take(keptMs)) {
      this.#store.rows.set(due, undefined);
    }
  }
}

/** The key's stored windows that overlap the range, oldest first. */
export function* findTimeWindows(
  windows: TimeWindows,
  rows: Rows,
  id: Binary,
  { fromMs, toMs }: Readonly<Record<"fromMs" | "toMs", number>>,
): Steps<Windowed<Binary>[]> {
  const { advanceMs, graceMs, keepClosedMs, sizeMs } = windows;
  const { lastRecordMs, nowMs } = yield* storedTime(rows);
  const firstMs = firstStart(windows, Math.max(fromMs, nowMs - graceMs - keepClosedMs));
  const length = Math.floor((Math.min(toMs, lastRecordMs) - firstMs) / advanceMs) + 1;
  if (length > MAX_QUERIED_WINDOWS) {
    const message = `fromMs and toMs span ${length} windows; expected at most ${MAX_QUERIED_WINDOWS}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "fromMs" });
  }
  const starts = Array.from({ length }, (_, index) => firstMs + index * advanceMs);
  yield* rows.load(starts.map((startMs) => timedRow(startMs, id)));
  return starts.flatMap((startMs) => {
    const row = rows.get(timedRow(startMs, id));
    return row === undefined ? [] : [{ startMs, endMs: startMs + sizeMs, value: row.data }];
  });
}
