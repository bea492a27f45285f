/**
 * The results of a case, one step after the other over the whole input. This follows the manual,
 * and must share no code with the library.
 */
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import {
  aggregate,
  joined,
  process,
  sessions,
  streamJoin,
  tablesJoin,
  windows,
} from "./batch-steps.ts";
import {
  type Case,
  copiesOf,
  END_MS,
  feedsTable,
  GLOBAL_ROWS,
  keeps,
  keyOf,
  mix,
  payloadOf,
  type Step,
  scheduleOf,
  upstreamOf,
  type Value,
} from "./case.ts";
import { byKey, byPosition, type Event, inLane, isOrdered } from "./order.ts";

export interface Expected {
  readonly events: readonly Event[];
  /**
   * What the input decides. A step that depends on an undefined order has only the "last" result of
   * each key, or "nothing".
   */
  readonly defined: "all" | "last" | "nothing";
  readonly delayMs: number;
}

/** The last row of every key is still defined if `hasLast`. */
type Outcome = readonly [events: readonly Event[], isDefined?: boolean, hasLast?: boolean];

export function batchResults(given: Case): Map<string, Expected> {
  const results = new Map<string, Expected>();
  for (const step of given.steps) {
    const inputs = step.inputs.map((name) => results.get(name)!);
    // The table side of a join only answers lookups.
    const timed = step.kind === "tableJoin" ? inputs.slice(0, 1) : inputs;
    const delayMs = Math.max(0, ...timed.map((input) => input.delayMs));
    const [events, isDefined = true, hasLast = false] = outcomeOf(given, step, inputs, delayMs);
    const isExact = inputs.every(({ defined }) => defined === "all");
    const hasRows =
      step.kind === "tablesJoin" && inputs.every(({ defined }) => defined !== "nothing");
    results.set(step.name, {
      events: events.toSorted(byPosition),
      defined: isExact && isDefined ? "all" : (isExact && hasLast) || hasRows ? "last" : "nothing",
      delayMs: delayMs + delayOf(step),
    });
  }
  return results;
}

function delayOf({ kind, isFinal, isLeft, spanMs = 0, graceMs = 0 }: Step): number {
  if (kind === "window" && isFinal) return spanMs + graceMs;
  return kind === "session" || (kind === "streamJoin" && isLeft) ? spanMs + graceMs + 1 : 0;
}

/** A lagging record, or a result that the wall clock causes, has no fixed place among the others. */
function dependsOnArrival({ closeAfterIdleMs, lag, steps }: Case, step: Step): boolean {
  const upstream = upstreamOf(steps, step.name);
  if (lag !== undefined) return upstream.has(lag.topic);
  const before = steps.filter((each) => each !== step && upstream.has(each.name));
  return (
    closeAfterIdleMs !== undefined &&
    before.some((each) => delayOf(each) > 0 || each.kind === "process")
  );
}

function outcomeOf(given: Case, step: Step, inputs: readonly Expected[], delayMs: number): Outcome {
  const [events = [], others = []] = inputs.map((input) => input.events);
  const both = [...inLane(events, "left"), ...inLane(others, "right")].sort(byPosition);
  const isPaced = dependsOnArrival(given, step);
  const hasOrder = !isPaced && isOrdered(both);
  const perKey = (compute: typeof windows, all = events): Event[] => {
    // Results keep the order of their causes, also between keys.
    const numbered = all.map((event, cause) => ({ ...event, cause }));
    const computed = byKey(numbered).flatMap((own) =>
      compute(step, own, delayMs),
    ) as typeof numbered;
    return computed.sort((one, other) => one.cause - other.cause);
  };
  switch (step.kind) {
    case "stream":
    case "table": {
      const own = scheduleOf(given).filter(
        ({ topic, atMs }) => topic === step.name && atMs < END_MS,
      );
      return [
        own.map((record) => ({
          ...record,
          value: payloadOf(step, record),
          lane: step.name,
          source: given.steps.indexOf(step),
        })),
      ];
    }
    case "toStream":
      return [events];
    case "filter":
      return [events.filter(({ value }) => keeps(step, value))];
    case "map":
    case "mapAsync":
      return [events.map((event) => ({ ...event, value: mix(event.key, event.value) }))];
    case "flatMap":
      return [
        events.flatMap((event) =>
          copiesOf(step, event.value).map((value) => ({ ...event, value })),
        ),
      ];
    case "merge":
      return [both];
    case "keyBy":
      return [events.map((event) => moved(given, step, event))];
    case "count":
    case "aggregate":
      return [perKey(aggregate, withValues(events)), hasOrder, !step.isFold];
    case "window":
      return [perKey(windows), hasOrder || (step.isFinal === true && !step.isFold)];
    case "session":
      return [perKey(sessions), hasOrder || step.isFinal === true];
    case "process":
      return [perKey(process), hasOrder];
    case "globalJoin":
      return [lookUp(step, events, ({ value }) => GLOBAL_ROWS.get(keyOf(step, value)))];
    case "tableJoin":
      return isPaced ? [[], false] : tableJoin(given, step, inputs[0]!, inputs[1]!);
    case "streamJoin":
      return [streamJoin(step, withValues(events), withValues(others), delayMs)];
    case "tablesJoin":
      return [
        perKey((_, own) => tablesJoin(step, own, ({ lane }) => lane.endsWith("left")), both),
        hasOrder,
      ];
  }
}

function withValues(events: readonly Event[]): Event[] {
  return events.filter(({ value }) => value !== null);
}

function lookUp(
  step: Step,
  events: readonly Event[],
  rowOf: (event: Event) => Value | undefined,
): Event[] {
  return withValues(
    withValues(events).map((event) => ({
      ...event,
      value: joined(step, event.value, rowOf(event)),
    })),
  );
}

/**
 * Ties go by upstream partition. That is the order of sending only at the first `keyBy`, and an input
 * can become idle between two sends.
 */
function moved({ partitions, steps }: Case, step: Step, event: Event): Event {
  const writer = partitionOfKey(event.key, partitions);
  const from = event.lane.includes("moved") ? writer : "";
  return {
    ...event,
    key: keyOf(step, event.value),
    lane: `${event.lane} moved${from}`,
    source: steps.indexOf(step),
    writers: [writer, ...(event.writers ?? [])],
  };
}

/** Whether the record is held for a `keyBy` that brings this due result at the record's own position. */
function isHeldFor({ steps }: Case, record: Event, result: Event): boolean {
  if (record.position !== result.position || byPosition(result, record) >= 0) return false;
  if (result.source === undefined || result.source === record.source) return false;
  return upstreamOf(steps, steps[result.source]!.name).has(steps[record.source!]!.name);
}

/** Another record of this position can make a result due before this record is sent. */
function sharesPosition(given: Case, record: Event): boolean {
  return scheduleOf(given).filter(({ position }) => position === record.position).length > 1;
}

function tableJoin(given: Case, step: Step, stream: Expected, table: Expected): Outcome {
  const { steps } = given;
  const upstream = upstreamOf(steps, step.inputs[1]!);
  const isTableLate =
    table.delayMs > 0 || steps.some(({ kind, name }) => kind === "process" && upstream.has(name));
  let isDefined = true;
  const events = lookUp(step, stream.events, (event) => {
    const rowOf = (isSeen: (update: Event) => boolean): Value =>
      table.events.findLast((update) => update.key === event.key && isSeen(update))?.value ?? null;
    const asOfMs = Math.max(event.atMs, event.position - stream.delayMs);
    // The join is defined if the row is the same whichever way an open tie goes.
    const winsTie = event.topic !== null && !feedsTable(steps, event.topic);
    const mayBeSeen = (update: Event): boolean =>
      !isHeldFor(given, event, update) || sharesPosition(given, event);
    const mustBeSeen = (update: Event): boolean =>
      !isHeldFor(given, event, update) && (winsTie || byPosition(update, event) < 0);
    const rows = (isTableLate ? [asOfMs, event.position] : [asOfMs]).flatMap((limit) => [
      rowOf((update) => update.position <= limit && mayBeSeen(update)),
      rowOf((update) => update.position <= limit && mustBeSeen(update)),
    ]);
    isDefined &&= new Set(rows).size === 1;
    return rows[0];
  });
  return [events, isDefined];
}
