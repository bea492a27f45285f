/** Says which records the steps could not use or have processed out of order, and why. */
import type { Dropped, Event, OrderWarning, OutOfOrder } from "../core/batch.ts";
import type { Taken } from "../core/time/input-merge.ts";
import type { Drop, InputRecord } from "../plan.ts";
import { keyName, recordName, recordOf, timedRecord } from "./failures.ts";
import { reachable, type Step, stepTitle, streamInputsOf } from "./graph.ts";
import type { Timing } from "./timing.ts";

const ORDER_PROBLEMS: Readonly<Record<OutOfOrder["reason"], string>> = {
  "newer-row":
    "a record is older than its table's row, so it found no row or a newer one; to apply the latest rows to old records, use table(topic, { timestamp: () => 0 })",
  "slow-row":
    "a table's row arrived after newer records had been joined without it; a larger idleAfterMs waits longer for the table",
  "closed-session":
    "a record arrived after a session within its gap had closed, and is counted in another; a larger graceMs keeps sessions open longer",
  "fired-timer":
    "a record is older than a timer that has already fired; set timers later, or raise idleAfterMs to wait longer for a slow input",
};

export function orderWarningOf({ count, event, reason }: OutOfOrder, by: Step): OrderWarning {
  const step = stepTitle(by);
  const explain = (): string =>
    `in the step ${step}, for the key ${keyName(event.id ?? "")} at ${event.timestamp}, ${ORDER_PROBLEMS[reason]}`;
  return { count, reason, step, explain };
}

export interface FinishedBatch {
  readonly taken: readonly Taken[];
  /** What each step has emitted. */
  readonly events: ReadonlyMap<Step, readonly Event[]>;
  /** Of the whole graph. */
  readonly steps: readonly Step[];
  readonly timing: Timing;
  readonly partition: number;
}

/** Returns each record to keep once, in the order of the input, with the first step that refused it. */
export function dropsOf(dropped: readonly Dropped[], batch: FinishedBatch): Drop[] {
  if (dropped.length === 0) return [];
  const { partition, steps, taken } = batch;
  const used = usedInputs(dropped, batch);
  const drops = new Map<InputRecord | Dropped["event"], Drop>();
  for (const each of dropped.toSorted((one, other) => one.event.input - other.event.input)) {
    const { event, reason } = each;
    if (reason === "null" && isDeletion(event, batch)) continue;
    const { isTimed } = event;
    const record = isTimed ? timedRecord(event, partition) : recordOf(event, taken);
    const subject = isTimed ? firstWithValue(event) : record;
    if (drops.has(subject)) continue;
    const step = steps[each.step]!;
    const message = `the step ${stepTitle(step)} could not use ${recordName(record)}: ${whyOf(each, step, taken)}`;
    // Other steps had a held record in an earlier batch.
    const isPartlyProcessed = !isTimed && (used.has(event.input) || wasHeld(event));
    const refusal = step.source && taken[event.input]!.entry.refusal;
    const keyPartition = refusal?.reason === "wrong-partition" ? refusal.keyPartition : undefined;
    drops.set(subject, { reason, record, message, isPartlyProcessed, keyPartition });
  }
  return [...drops.values()];
}

/** The inputs of the batch that have reached a store or a topic. */
function usedInputs(dropped: readonly Dropped[], { events }: FinishedBatch): Set<number> {
  const used = new Set<number>();
  const byStep = Map.groupBy(dropped, ({ step }) => step);
  for (const [step, emitted] of events) {
    if (step.store === undefined && step.sink === undefined) continue;
    const whole = byStep.get(step.id)?.filter(({ isPartial }) => !isPartial);
    const refused = new Set(whole?.map(({ event }) => event));
    // A join emits for a late record too, if partners are left.
    for (const list of [emitted, ...step.inputs.map((input) => events.get(input)!)])
      for (const event of list) if (!event.isTimed && !refused.has(event)) used.add(event.input);
  }
  return used;
}

/** A table's deletion is no input for an aggregate or a join, and nothing is lost without it. */
function isDeletion({ cause, step: id, value }: Dropped["event"], batch: FinishedBatch): boolean {
  if (value !== null) return false;
  const step = batch.steps[id!]!;
  if (cause !== undefined) return isTable(step) || isDeletion(cause, batch);
  // After a keyBy or a wait, only the graph tells where a null can come from.
  const before = (each: Step): readonly Step[] => {
    const writer = batch.timing.writerOf(each);
    return writer ? [writer] : streamInputsOf(each);
  };
  return reachable(before(step), before).some(isTable);
}

function isTable({ store }: Step): boolean {
  return store?.isQueryable === true && store.findWindows === undefined;
}

function wasHeld({ cause, record }: Dropped["event"]): boolean {
  return record !== undefined || (cause !== undefined && wasHeld(cause));
}

/** The branches that pass on a timed result unchanged have this event in common. */
function firstWithValue(event: Dropped["event"]): Dropped["event"] {
  const { cause } = event;
  return cause?.isTimed && cause.value === event.value ? firstWithValue(cause) : event;
}

function whyOf({ event, reason, timeMs }: Dropped, step: Step, taken: readonly Taken[]): string {
  const refusal = step.source && taken[event.input]!.entry.refusal;
  if (refusal && "why" in refusal) return refusal.why;
  if (reason === "null") return "it needs a key and a value, and one is null";
  if (reason === "unmatched")
    return "the table has no row for it; to drop such records on purpose, use leftJoin and filter";
  if (reason === "wrong-time")
    return `its time ${event.timestamp} is further ahead than the output topic's message.timestamp.after.max.ms allows`;
  const advice =
    step.label === "process"
      ? "the timer that it sets was due more than a minute ago"
      : "a larger graceMs or idleAfterMs accepts more";
  return `it is late, with the timestamp ${event.timestamp} at event time ${timeMs}; ${advice}`;
}
