/** Finds which state depends on which input, for the checks of offsets and deployments. */
import type { Lineage, PendingRules, StoreOrigin } from "../lineage.ts";
import { isStateful, reachable, type Step, stepTitle, streamInputsOf } from "./graph.ts";
import { hostOf } from "./held/holders.ts";
import type { Naming } from "./naming.ts";
import { rowCheckOf } from "./stored-rows.ts";
import type { Timing } from "./timing.ts";

export function lineageOf(steps: readonly Step[], naming: Naming, timing: Timing): Lineage {
  const sources = new Map<string, Step>();
  const origins = new Map<string, StoreOrigin>();
  for (const step of steps) {
    if (step.source) sources.set(naming.topic(step.source), step);
    if (step.store) origins.set(step.store.name, originOf(step, naming));
  }
  for (const name of timing.sinkStores(steps)) origins.set(name, { type: "records" });
  const downstream = (first: Step): Step[] => {
    const found = new Set([first]);
    for (const step of found) {
      const { sink } = step;
      // A join emits nothing for the updates of a table in which it only looks rows up.
      const outputs = step.outputs.filter(({ inputs, table }) => !table || inputs[0] === step);
      const reader = sink && sources.get(naming.topic(sink));
      for (const next of reader ? [reader] : outputs) found.add(next);
    }
    return [...found].slice(1);
  };
  const accumulates = ({ store }: Step): boolean =>
    store !== undefined && origins.get(store.name)?.type === "records";
  const topicsOf = (step: Step): string[] => {
    if (isStateful(step) && accumulates(step)) return [naming.changelog(step.store)];
    return step.source?.isRepartition && downstream(step).some(accumulates)
      ? [naming.topic(step.source)]
      : [];
  };
  const fed = new Map(
    [...sources].map(([topic, step]) => [topic, downstream(step).flatMap(topicsOf)]),
  );
  const timelines = new Map<string, string[]>();
  for (const step of steps.filter((each) => each.usesTime || each.source?.isRepartition)) {
    const sharing = [...sources]
      .filter(([, source]) => timing.timelineOf(source) === timing.timelineOf(step))
      .map(([topic]) => topic);
    for (const topic of topicsOf(step)) timelines.set(topic, sharing);
  }
  const isDelayed = (step: Step): boolean =>
    (step.usesTime === true || step.kind === "lookup") && timing.delayOf(step) > 0;
  const pending = new Map<string, PendingRules>();
  for (const step of steps.filter(isStateful).filter(({ usesTime }) => usesTime)) {
    const held = step.outputs
      .filter((reader) => [reader, ...downstream(reader)].some(isDelayed))
      .flatMap((reader) => step.holdsMs?.(reader) ?? []);
    pending.set(naming.changelog(step.store), {
      ...sidesOf(step, naming, timing),
      holdsMs: held[0],
    });
  }
  const keepHolds: Lineage["keepHolds"] = (earlierMs) => {
    timing.setDelays(({ store }) => (store ? earlierMs(naming.changelog(store)) : 0));
    for (const [changelog, rules] of pending) {
      if (rules.holdsMs === undefined) continue;
      pending.set(changelog, { ...rules, holdsMs: Math.max(rules.holdsMs, earlierMs(changelog)) });
    }
  };
  const rowChecks = new Map(
    steps
      .filter(isStateful)
      .map((step) => [naming.changelog(step.store), rowCheckOf(step, naming)]),
  );
  const reachedBy = reachingTopics(steps, naming, timing);
  return { fed, timelines, reachedBy, rowChecks, origins, pending, keepHolds };
}

function reachingTopics(
  steps: readonly Step[],
  naming: Naming,
  timing: Timing,
): Lineage["reachedBy"] {
  const feeders = ({ inputs, source }: Step): readonly Step[] =>
    source
      ? steps.filter(({ sink }) => sink && naming.topic(sink) === naming.topic(source))
      : inputs;
  const found = new Map<string, string[]>();
  for (const step of steps) {
    const topics = reachable([step], feeders).flatMap(({ global, source }) =>
      source?.isRepartition ? [] : ((source ?? global)?.name ?? []),
    );
    const add = (name: string) =>
      found.set(name, [...new Set([...(found.get(name) ?? []), ...topics])]);
    if (step.store || timing.holds(step)) add(naming.changelog({ name: hostOf(step)! }));
    if (step.source?.isRepartition) add(naming.topic(step.source));
  }
  return found;
}

function sidesOf({ inputs }: Step, naming: Naming, timing: Timing): PendingRules {
  const [left, right] = inputs.map((input) => [
    ...timing.recordSources(input).map(({ source }) => naming.topic(source)),
    ...streamSteps(input)
      .filter(({ store }) => store)
      .map(stepTitle),
  ]);
  if (left === undefined || right === undefined) return {};
  return {
    sides: {
      left: left.filter((name) => !right.includes(name)),
      right: right.filter((name) => !left.includes(name)),
    },
    paths: { left: pathTo(inputs[0]!), right: pathTo(inputs[1]!) },
  };
}

/** A step and those before it in its subtopology, without the tables that are only looked up. */
function streamSteps(last: Step): Step[] {
  return reachable([last], streamInputsOf);
}

function pathTo(last: Step): string {
  const titles = streamSteps(last).map((step) => {
    const table = step.table?.store ?? step.global;
    return table ? `${step.label} with "${table.name}"` : stepTitle(step);
  });
  return titles.reverse().join(", ");
}

function originOf({ inputs, label }: Step, naming: Naming): StoreOrigin {
  if (label === "table") return { type: "topic", topic: naming.topic(inputs[0]!.keyTopic) };
  const [left, right] = inputs.map(({ store }) => (store?.isQueryable ? store.name : undefined));
  if (left === undefined || right === undefined) return { type: "records" };
  return {
    type: "tables",
    definition: `${left}.${label}(${right})`,
    tables: [left, right],
    required: label === "leftJoin" ? [left] : [left, right],
  };
}
