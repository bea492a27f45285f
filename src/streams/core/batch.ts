/**
 * The events of one batch. Each operator handles the whole batch before the next one starts, but the
 * results must not depend on where batches end. Every event therefore knows its cause, from which
 * `interleave` restores the order that passing one record at a time, depth first, would give.
 */

import type { KeptReason } from "./kept-records.ts";
import type { Binary, Row } from "./rows.ts";
import type { InputRecord } from "./time/input.ts";
import type { Moment } from "./time/task-clock.ts";

export interface Keyed {
  readonly key: unknown;
  /** The key's bytes, which decide whether two keys are equal. */
  readonly id: Binary | null;
}

export interface Event extends Keyed, Moment {
  readonly value: unknown;
  readonly timestamp: number;
  readonly cause: Event | undefined;
  /** The step that emitted the event. Steps are numbered in the order of their definition. */
  readonly step: number;
  /** Increases with each event of the batch. */
  readonly serial: number;
  /** The passing of time produced it, so no input record is to blame if it fails. */
  readonly isTimed: boolean;
  /** For the update of a table, the row that the key had before. */
  replaced: Row | undefined;
  /** For an event that was held. Its record need not be among the batch's inputs. */
  readonly record?: InputRecord;
}

/** A step could not use an event. */
export interface Dropped {
  /** A source has no event yet. */
  readonly event: Pick<Event, "id" | "input" | "isTimed" | "timestamp"> & Partial<Event>;
  readonly reason: KeptReason;
  readonly step: number;
  /** For a late event, the step's time. */
  readonly timeMs: number | undefined;
  /** The step has used the event in part, such as in another window. */
  readonly isPartial: boolean;
}

/** A record was processed, but not against the row, session or timer of its own time. */
export interface OutOfOrder extends Pick<Dropped, "event" | "step"> {
  readonly reason: "newer-row" | "slow-row" | "closed-session" | "fired-timer";
  readonly count: number;
}

export interface OrderWarning extends Pick<OutOfOrder, "count" | "reason"> {
  readonly step: string;
  readonly explain: () => string;
}

export interface Culprit
  extends Pick<Event, "input" | "isTimed">,
    Partial<Pick<Event, "id" | "record" | "timestamp" | "value">> {
  /** The stored value of a row that is due. */
  readonly data?: Binary | undefined;
}

export const FAILED = Symbol("failed");

export class Batch {
  readonly dropped: Dropped[] = [];
  readonly outOfOrder: OutOfOrder[] = [];
  /** How long the task has had nothing to read. Zero for a step that awaits an earlier window's results. */
  idleMs: number;
  /** Reports an error that an event caused. It throws unless the record can be dead-lettered. */
  readonly fail: (event: Culprit, error: unknown) => void;
  #step = 0;
  #serial = 0;
  #keepsUpdates = true;
  #events: Event[] = [];

  constructor(idleMs: number, fail: Batch["fail"]) {
    this.idleMs = idleMs;
    this.fail = fail;
  }

  get step(): number {
    return this.#step;
  }

  /** Returns the array that collects the step's events. Without `keepsUpdates`, `emit` adds none. */
  begin(step: number, keepsUpdates = true): readonly Event[] {
    this.#keepsUpdates = keepsUpdates;
    this.#step = step;
    this.#events = [];
    return this.#events;
  }

  emitInput(moment: Moment, keyed: Keyed, value: unknown, timestamp: number): void {
    this.#events.push(this.#create(undefined, moment, keyed, value, timestamp, false));
  }

  emit(cause: Event, value: unknown, timestamp = cause.timestamp, keyed: Keyed = cause): Event {
    const event = this.#create(cause, cause, keyed, value, timestamp, cause.isTimed);
    if (this.#keepsUpdates) this.#events.push(event);
    return event;
  }

  /** `when` is the moment at which the result is due, or the event that it follows from. */
  emitTimed(when: Moment | Event, value: unknown, timestamp: number, keyed: Keyed): void {
    this.#events.push(
      this.#create("cause" in when ? when : undefined, when, keyed, value, timestamp, true),
    );
  }

  /** Returns an event that was held for the running step. It follows whatever is due at its moment. */
  restore(
    moment: Moment,
    keyed: Keyed,
    value: unknown,
    { isTimed, record, timestamp }: Required<Pick<Event, "isTimed" | "record" | "timestamp">>,
  ): Event {
    const input = this.#create(undefined, moment, keyed, value, timestamp, false);
    return isTimed
      ? this.#create(input, moment, keyed, value, timestamp, true)
      : Object.assign(input, { record });
  }

  drop(event: Dropped["event"], reason: KeptReason, timeMs?: number, isPartial = false): void {
    this.dropped.push({ event, reason, step: this.#step, timeMs, isPartial });
  }

  reportOrder(event: Event, reason: OutOfOrder["reason"], count = 1): void {
    this.outOfOrder.push({ event, reason, step: this.#step, count });
  }

  /** Calls one of the application's functions for an event. */
  call<Result>(event: Culprit, action: () => Result): Result | typeof FAILED {
    try {
      return action();
    } catch (error) {
      this.fail(event, error);
      return FAILED;
    }
  }

  #create(
    cause: Event | undefined,
    { input, positionMs }: Moment,
    { key, id }: Keyed,
    value: unknown,
    timestamp: number,
    isTimed: boolean,
  ): Event {
    return {
      key,
      id,
      value: value ?? null,
      timestamp,
      input,
      positionMs,
      cause,
      step: this.#step,
      serial: this.#serial++,
      isTimed,
      replaced: undefined,
    };
  }
}

export interface Arrival {
  readonly event: Event;
  readonly isLeft: boolean;
}

/** As a receiver, it stands for the moment of emission, when a table's row has already changed. */
export const AT_EMISSION = -1;

/** Orders the events of two steps by when they reach the steps that receive them. */
export function interleave(
  [left = [], right = []]: readonly (readonly Event[])[],
  receiver: number,
  rightReceiver = receiver,
): Arrival[] {
  const arrivals: Arrival[] = [];
  let next = 0;
  for (const event of left) {
    while (next < right.length && compareEvents(right[next]!, event, rightReceiver, receiver) < 0) {
      arrivals.push({ event: right[next++]!, isLeft: false });
    }
    arrivals.push({ event, isLeft: true });
  }
  while (next < right.length) arrivals.push({ event: right[next++]!, isLeft: false });
  return arrivals;
}

export function compareEvents(
  one: Event,
  other: Event,
  receiver = AT_EMISSION,
  otherReceiver = AT_EMISSION,
): number {
  if (one.input !== other.input) return one.input - other.input;
  if (one.positionMs !== other.positionMs) return one.positionMs - other.positionMs;
  const path = [...pathOf(one), receiver];
  const otherPath = [...pathOf(other), otherReceiver];
  const at = path.findIndex((part, index) => part !== otherPath[index]);
  return at < 0 ? 0 : path[at]! - otherPath[at]!;
}

/** What is due precedes the record of its moment, and a step's own results precede what it then receives. */
function pathOf({ cause, isTimed, serial, step }: Event): number[] {
  return cause === undefined ? [isTimed ? -step : step, serial] : [...pathOf(cause), step, serial];
}
