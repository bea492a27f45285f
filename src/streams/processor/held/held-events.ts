/**
 * Orders the input of a step that gets records from before and after the same `keyBy`. Those from
 * before it arrive first, so they wait in a store until the step's stage has reached their position.
 */

import { type Batch, compareEvents, type Event } from "../../core/batch.ts";
import { HeldLane } from "../../core/held/held-input.ts";
import { LaggingTable } from "../../core/held/lagging-table.ts";
import type { Rows, Steps } from "../../core/operator.ts";
import type { Taken } from "../../core/time/input-merge.ts";
import type { BatchResult, InputRecord, ProcessorOptions } from "../../plan.ts";
import { recordName, recordOf, timedRecord, unreadableState, warnProcess } from "../failures.ts";
import { isStateful, type StatefulStep, type Step, stepTitle } from "../graph.ts";
import type { Naming } from "../naming.ts";
import type { TaskInputs } from "../task-inputs.ts";
import type { Timing } from "../timing.ts";
import { COPIES, type Copy, ValueForms } from "./held-format.ts";
import { type Arrived, HeldQueues, type QueuedEvent } from "./held-queues.ts";
import { hostOf } from "./holders.ts";

export interface HeldParts {
  readonly steps: readonly Step[];
  readonly stores: ReadonlyMap<string, Rows>;
  readonly inputs: TaskInputs;
  readonly naming: Naming;
  readonly timing: Timing;
  readonly options: ProcessorOptions;
}

interface Holder {
  readonly step: Step;
  readonly forms: ValueForms;
  /** For a join of tables, one for each side. */
  readonly tables: readonly LaggingTable[];
  /** It has had a value that cannot be stored, and takes its input as it comes. */
  isUnordered: boolean;
}

type Early = Arrived & { readonly event: Event };
type Rejects = Pick<BatchResult, "drops" | "failures">;
type Sides = readonly (readonly Event[])[];

function copyName({ offset, topic }: InputRecord, copy: Copy): string {
  return `${copy} ${topic} ${offset}`;
}

export class HeldEvents {
  readonly #parts: HeldParts;
  readonly #queues: HeldQueues;
  readonly #holders = new Map<Step, Holder>();
  /** What each step has held in the running batch. */
  #early: Early[][] = [];
  /** The records of the events that the running batch has taken from the queues. */
  readonly #released = new Set<InputRecord>();
  /** The names of the copies that the running batch's records have. */
  readonly #copies = new Set<string>();

  constructor(parts: HeldParts) {
    const { inputs, options, steps, stores, timing } = parts;
    this.#parts = parts;
    this.#queues = new HeldQueues(steps, stores, inputs, options.partition);
    for (const step of steps) if (timing.holds(step)) this.#add(step);
  }

  get isUsed(): boolean {
    return this.#holders.size > 0;
  }

  has(step: Step): boolean {
    return this.#holders.has(step);
  }

  tableOf(join: Step, side: number): LaggingTable | undefined {
    return this.#holders.get(join)?.tables[side];
  }

  /** Call it before the first batch. */
  *load(): Steps {
    const { inputs, timing } = this.#parts;
    for (const { lane, stage, step } of yield* this.#queues.load()) {
      this.#add(step);
      // A deployment has removed the loop, and the step now follows the clock that ran ahead.
      if (stage >= timing.stageOf(step)) inputs.timeOf(step).clock.rewind(lane.head!.timeMs);
    }
  }

  /** Returns the step's input for this batch: without the early events, and with those whose turn has come. */
  *exchange(step: Step, batch: Batch, taken: readonly Taken[], sides: Sides): Steps<Sides> {
    const holder = this.#holders.get(step)!;
    const early = yield* this.#encodeEarly(holder, taken, sides);
    const due = taken.flatMap(({ entry, lane, positionMs }, input) =>
      lane instanceof HeldLane && (entry as QueuedEvent).step === step
        ? { queued: entry as QueuedEvent, input, positionMs }
        : [],
    );
    // An event that cannot wait must not overtake those before it.
    for (const queued of early ? [] : yield* this.#queues.drain(step))
      due.push({ queued, input: due.at(-1)?.input ?? -1, positionMs: queued.timeMs });
    this.#early.push(early ?? []);
    const passing: Event[][] = [];
    for (const [side, events] of sides.entries()) {
      const held = new Set(early?.flatMap((each) => (each.held.side === side ? each.event : [])));
      const own = due.filter(({ queued }) => queued.side === side);
      const table = holder.tables[side];
      const replaced = table ? yield* table.release(own.map(({ queued }) => queued)) : [];
      if (table) yield* table.hold([...held]);
      const all = events.filter((event) => !held.has(event));
      for (const [at, { input, positionMs, queued }] of own.entries()) {
        const { copies, id, record } = queued;
        this.#released.add(record);
        for (const copy of copies) this.#copies.add(copyName(record, copy));
        try {
          const key = yield holder.forms.read(queued.key, "key", record);
          const value = yield holder.forms.read(queued.value, "value", record);
          const event = batch.restore({ input, positionMs }, { id, key }, value, queued);
          event.replaced = replaced[at];
          all.push(event);
        } catch (error) {
          throw unreadableState(hostOf(step)!, "held record of the key", id ?? "", error);
        }
      }
      passing.push(own.length === 0 ? all : all.sort((one, other) => one.input - other.input));
    }
    return passing;
  }

  /** Ends a batch. Returns its rejects, without a second dead letter or kept copy of any record. */
  *finish(all: Rejects): Steps<Rejects> {
    const copies = this.#copies;
    const namesOf = (): string[] =>
      [...this.#released].flatMap((record) => COPIES.map((copy) => copyName(record, copy)));
    for (const name of yield* this.#queues.recall(namesOf)) copies.add(name);
    // Another step's queue can have the same record, without a note of these copies.
    const unnoted: string[] = [];
    const isFirst = (record: InputRecord, copy: Copy): boolean => {
      const name = copyName(record, copy);
      if (copies.has(name)) return false;
      copies.add(name);
      if (this.#released.has(record)) unnoted.push(name);
      return true;
    };
    const failures = all.failures.filter(
      ({ record }) => record.topic === "" || isFirst(record, "dead"),
    );
    const drops = all.drops.filter(({ record }) => record.topic === "" || isFirst(record, "late"));
    // Events keep the order in which they would have reached their steps.
    const early = this.#early.flat();
    this.#early = [];
    early.sort((one, other) => compareEvents(one.event, other.event, one.step.id, other.step.id));
    yield* this.#queues.update(early, ({ record }) =>
      COPIES.filter((copy) => copies.size > 0 && copies.has(copyName(record, copy))),
    );
    yield* this.#queues.remember(unnoted);
    copies.clear();
    this.#released.clear();
    return { drops, failures };
  }

  /** Returns undefined if the step cannot hold events. */
  *#encodeEarly(holder: Holder, taken: readonly Taken[], sides: Sides): Steps<Early[] | undefined> {
    const { inputs, options, timing } = this.#parts;
    const { forms, step } = holder;
    if (holder.isUnordered) return undefined;
    const early: Early[] = [];
    for (const [side, events] of (step.kind === "lookup" ? sides.slice(0, 1) : sides).entries()) {
      for (const event of events) {
        const origin = this.#originOf(event);
        const stage = timing.stageOf(origin);
        if (stage >= timing.stageOf(step)) continue;
        const { id, input, isTimed, timestamp } = event;
        const record = isTimed
          ? timedRecord({ id, input, isTimed }, options.partition)
          : recordOf(event, taken);
        const key = yield* forms.write(event, "key", record);
        const value = yield* forms.write(event, "value", record);
        if (key === undefined || value === undefined) {
          holder.isUnordered = true;
          const message = `the step ${stepTitle(step)} gets records from before and after the same keyBy, and their order now depends on timing, because the ${key ? "value" : "key"} from ${recordName(record)} cannot be stored while it waits; use plain data there, or pass that side through a keyBy of its own`;
          (options.alert ?? warnProcess)(
            "OTTLA_STREAMS_UNORDERED",
            { step: stepTitle(step) },
            message,
          );
          return undefined;
        }
        const timeMs = inputs.timeOf(origin).clock.clamp(event.positionMs);
        const held = { timeMs, side, timestamp, id, key, value, isTimed, record };
        early.push({ step, stage, event, held });
      }
    }
    return early;
  }

  /** The step in whose stage the event is: the last holder that it has passed, or else its start. */
  #originOf({ cause, step: id }: Event): Step {
    const step = this.#parts.steps[0]!.graph.steps[id]!;
    return cause === undefined || this.has(step) ? step : this.#originOf(cause);
  }

  #add(step: Step): void {
    const { inputs, naming, stores } = this.#parts;
    const rowsOf = ({ store }: StatefulStep): Rows => stores.get(store.name)!;
    const isTablesJoin = isStateful(step) && step.store.isQueryable && step.inputs.length > 1;
    const tables = isTablesJoin
      ? step.inputs
          .filter(isStateful)
          .map((table, side) => new LaggingTable(rowsOf(table), rowsOf(step), side))
      : [];
    this.#holders.set(step, {
      step,
      forms: new ValueForms(step, naming, this.#parts.options.alert),
      tables,
      isUnordered: false,
    });
    inputs.heldInputOf(step);
  }
}
