/** Defines the steps that have a store, from the options that the application gave. */
import { checkArray, invalidArgument, isObject } from "../../client/arguments.ts";
import { optional, type Shape } from "../../client/shapes.ts";
import { type Codec, codecs } from "../codecs.ts";
import { Process, type ProcessResult } from "../core/operators/process.ts";
import { findSessions, SessionAggregate } from "../core/operators/sessions.ts";
import { StreamJoin } from "../core/operators/stream-join.ts";
import {
  aggregate,
  type JoinRule,
  sourceTable,
  type TableView,
  tableTableJoin,
} from "../core/operators/tables.ts";
import { findTimeWindows, TimeWindowAggregate } from "../core/operators/time-windows.ts";
import {
  type GraphStore,
  type GraphTopic,
  isStateful,
  type StatefulDefinition,
} from "../processor/graph.ts";
import {
  type Callback,
  callback,
  codec,
  duration,
  exactly,
  positiveDuration,
  stepName,
} from "./arguments.ts";
import type {
  SessionWindowOptions,
  StreamJoinOptions,
  TableJoinOptions,
  TimeWindowOptions,
} from "./types.ts";

export type AggregateDefiner = (name: unknown, options: unknown) => StatefulDefinition;

/** Each record updates `sizeMs / advanceMs` rows. */
const MAX_WINDOWS_PER_RECORD = 1_000;

export const COUNT = {
  initial: (): number => 0,
  add: (count: number): number => count + 1,
  merge: (one: number, other: number): number => one + other,
  value: codecs.json<number>(),
} as const;

const aggregateOptions = exactly<{
  initial: Callback;
  add: Callback;
  merge: Callback | undefined;
  value: Codec<unknown>;
}>("the aggregate", { initial: callback, add: callback, merge: optional(callback), value: codec });

function tableStore(name: unknown, value: Codec<unknown>, layout = "a table"): GraphStore {
  return { name: stepName(name), layout, value, isQueryable: true };
}

export function joinLabel({ isLeftJoin }: JoinRule): string {
  return isLeftJoin ? "leftJoin" : "join";
}

export function tableStep({ name, value }: GraphTopic): StatefulDefinition {
  return {
    kind: "stateful",
    label: "table",
    store: { valueTopic: name, ...tableStore(name, value) },
    operator: (task, step) =>
      sourceTable(
        task.store(step),
        step.outputs.some(({ inputs }) => inputs.length > 1),
      ),
  };
}

export function aggregateStep(name: unknown, options: unknown): StatefulDefinition {
  const aggregator = aggregateOptions(options);
  return {
    kind: "stateful",
    label: "aggregate",
    needsOrder: options !== COUNT,
    store: tableStore(name, aggregator.value),
    operator: (task, step) => aggregate(task.store(step), aggregator),
  };
}

export function windowedSteps(options: unknown): AggregateDefiner {
  return isObject(options) && "gapMs" in options ? sessionSteps(options) : timeWindowSteps(options);
}

/** No default is safe: with 0, ordinary records are late, and with more, every result waits. */
const grace: Shape<number> = (value, field) => {
  if (value !== undefined) return duration(value, field);
  const allowed = "how many ms a record may arrive after its window's end, such as 5000";
  throw invalidArgument(field, value, allowed);
};

const WINDOW_FIELDS = { graceMs: grace, closeAfterIdleMs: optional(positiveDuration) };

const timeWindowOptions = exactly<TimeWindowOptions>("the window", {
  sizeMs: positiveDuration,
  advanceMs: optional(positiveDuration),
  keepClosedMs: optional(duration),
  ...WINDOW_FIELDS,
});

function timeWindowSteps(given: unknown): AggregateDefiner {
  const parsed = timeWindowOptions(given);
  const { sizeMs, advanceMs = sizeMs, graceMs, keepClosedMs = 0, closeAfterIdleMs } = parsed;
  const leastMs = Math.ceil(sizeMs / MAX_WINDOWS_PER_RECORD);
  if (advanceMs < leastMs || advanceMs > sizeMs) {
    throw invalidArgument("advanceMs", advanceMs, `${leastMs} to ${sizeMs} for this sizeMs`);
  }
  const windows = { sizeMs, advanceMs, graceMs, keepClosedMs, closeAfterIdleMs };
  return (name, options) => {
    const aggregator = aggregateOptions(options);
    return {
      kind: "stateful",
      label: "aggregate",
      closeAfterIdleMs,
      needsOrder: true,
      usesTime: true,
      graceMs,
      holdsMs: ({ label }) => (label === "final" ? sizeMs + graceMs : undefined),
      store: {
        ...tableStore(name, aggregator.value, `windows of ${sizeMs} ms every ${advanceMs} ms`),
        findWindows: (rows, id, range) => findTimeWindows(windows, rows, id, range),
      },
      operator: (task, step) => {
        const emitsFinal = step.outputs.some(({ label }) => label === "final");
        return new TimeWindowAggregate(
          task.store(step),
          task.time(step),
          { ...windows, closeAfterIdleMs: task.closeAfterIdleMs(step) },
          aggregator,
          emitsFinal,
        );
      },
    };
  };
}

const sessionOptions = exactly<SessionWindowOptions>("the session window", {
  gapMs: positiveDuration,
  ...WINDOW_FIELDS,
});

function sessionSteps(given: unknown): AggregateDefiner {
  const { gapMs, graceMs, closeAfterIdleMs } = sessionOptions(given);
  return (name, options) => {
    const { initial, add, merge, value } = aggregateOptions(options);
    if (merge === undefined)
      throw invalidArgument("merge", merge, "a function that combines two sessions");
    return {
      kind: "stateful",
      label: "aggregate",
      closeAfterIdleMs,
      needsOrder: true,
      usesTime: true,
      graceMs,
      // The update that removes a session also has the timestamp of its end.
      holdsMs: () => gapMs + graceMs + 1,
      store: { ...tableStore(name, value, "sessions"), findWindows: findSessions },
      operator: (task, step) =>
        new SessionAggregate(
          task.store(step),
          task.time(step),
          { gapMs, graceMs, closeAfterIdleMs: task.closeAfterIdleMs(step) },
          { initial, add, merge },
        ),
    };
  };
}

const streamJoinOptions = exactly<StreamJoinOptions<unknown, unknown>>("options", {
  name: stepName,
  withinMs: duration,
  graceMs: duration,
  left: codec,
  right: codec,
  closeAfterIdleMs: optional(positiveDuration),
});

export function streamJoinStep(rule: JoinRule, options: unknown): StatefulDefinition {
  const { name, left, right, closeAfterIdleMs, ...times } = streamJoinOptions(options);
  if (closeAfterIdleMs !== undefined && !rule.isLeftJoin)
    throw invalidArgument(
      "closeAfterIdleMs",
      closeAfterIdleMs,
      "none, because only a leftJoin holds results",
    );
  return {
    kind: "stateful",
    label: joinLabel(rule),
    needsOrder: true,
    usesTime: true,
    graceMs: times.graceMs,
    closeAfterIdleMs,
    holdsMs: () => (rule.isLeftJoin ? times.withinMs + times.graceMs + 1 : undefined),
    store: { name, layout: "the inputs of a join", value: left, otherValue: right },
    operator: (task, step) => {
      const { rows, key, value } = task.store(step);
      const store = { rows, key, left: value, right: task.otherFormat(step, right) };
      return new StreamJoin(store, task.time(step), {
        ...rule,
        ...times,
        closeAfterIdleMs: task.closeAfterIdleMs(step),
      });
    },
  };
}

const tableJoinOptions = exactly<TableJoinOptions<unknown>>("options", {
  name: stepName,
  value: codec,
});

export function tableJoinStep(rule: JoinRule, options: unknown): StatefulDefinition {
  const { name, value } = tableJoinOptions(options);
  return {
    kind: "stateful",
    label: joinLabel(rule),
    needsOrder: true,
    store: tableStore(name, value),
    operator: (task, step) => {
      const tables = step.inputs.filter(isStateful).map((input) => task.store(input));
      const tableOf = (side: number): TableView => {
        const { rows, value: format } = tables[side]!;
        return { rows: task.laggingTable(step, side) ?? rows, value: format };
      };
      return tableTableJoin(tableOf, task.store(step), rule);
    },
  };
}

const processOptions = exactly<{
  state: Codec<unknown>;
  onRecord: Callback;
  onTimer: Callback | undefined;
  closeAfterIdleMs: number | undefined;
}>("options", {
  state: codec,
  onRecord: callback,
  onTimer: optional(callback),
  closeAfterIdleMs: optional(positiveDuration),
});

const processResult = exactly<ProcessResult<unknown, unknown>>("the handler's result", {
  state: (state) => state,
  timerMs: (timerMs, field) =>
    timerMs === null || timerMs === undefined ? timerMs : duration(timerMs, field),
  emit: optional((values, field) => {
    checkArray(field, values);
    return values as readonly unknown[];
  }),
});

export function processStep(name: unknown, options: unknown): StatefulDefinition {
  const { state, onRecord, onTimer, closeAfterIdleMs } = processOptions(options);
  if (closeAfterIdleMs !== undefined && onTimer === undefined)
    throw invalidArgument("onTimer", onTimer, "a function, because closeAfterIdleMs is set");
  return {
    kind: "stateful",
    label: "process",
    needsOrder: true,
    usesTime: onTimer !== undefined,
    closeAfterIdleMs,
    holdsMs: () => (onTimer === undefined ? undefined : 0),
    store: { name: stepName(name), layout: "states and timers", value: state },
    operator: (task, step) =>
      new Process(
        task.store(step),
        task.time(step),
        {
          onRecord(value, context) {
            const result = processResult(onRecord(value, context) ?? {});
            if (onTimer !== undefined || typeof result.timerMs !== "number") return result;
            throw invalidArgument("onTimer", onTimer, "a function, because onRecord sets a timer");
          },
          onTimer: (context) => processResult(onTimer?.(context) ?? {}),
        },
        task.closeAfterIdleMs(step),
      ),
  };
}
