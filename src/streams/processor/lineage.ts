/** Finds which state depends on which input, for the checks of offsets and deployments. */
import type { Lineage, PendingRules, StoreOrigin } from "../plan.ts";
import type { Step } from "./graph.ts";
import type { Naming } from "./naming.ts";
import type { Timing } from "./timing.ts";

export function lineageOf(steps: readonly Step[], naming: Naming, timing: Timing): Lineage {
  const sources = new Map<string, Step>();
  const origins = new Map<string, StoreOrigin>();
  for (const step of steps) {
    if (step.source) sources.set(naming.topic(step.source), step);
    if (step.store) origins.set(step.store.name, originOf(step, naming));
  }
  const downstream = (first: Step): Step[] => {
    const found = new Set([first]);
    for (const step of found) {
      const { sink } = step;
      // A join emits nothing for the updates of a table in which it only looks rows up.
      const outputs = step.outputs.filter(
        ({ inputs, joinsTable }) => !joinsTable || inputs[0] === step,
      );
      const reader = sink && sources.get(naming.topic(sink));
      for (const next of reader ? [reader] : outputs) found.add(next);
    }
    return [...found].slice(1);
  };
  const accumulates = ({ store }: Step): boolean =>
    store !== undefined && origins.get(store.name)?.type === "records";
  const topicsOf = (step: Step): string[] => {
    if (accumulates(step)) return [naming.changelog(step.store!)];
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
    (step.usesTime === true || step.joinsTable === true) && timing.delayOf(step) > 0;
  const pending = new Map<string, PendingRules>();
  for (const step of steps.filter(({ usesTime }) => usesTime)) {
    const held = step.outputs
      .filter((reader) => [reader, ...downstream(reader)].some(isDelayed))
      .flatMap((reader) => step.holdsMs?.(reader) ?? []);
    pending.set(naming.changelog(step.store!), {
      sides: sidesOf(step, naming, timing),
      holdsMs: held[0],
    });
  }
  return { fed, timelines, origins, pending };
}

function sidesOf({ inputs }: Step, naming: Naming, timing: Timing): PendingRules["sides"] {
  const [left, right] = inputs.map((input) =>
    timing.recordSources(input).map(({ source }) => naming.topic(source!)),
  );
  if (left === undefined || right === undefined) return undefined;
  return {
    left: left.filter((topic) => !right.includes(topic)),
    right: right.filter((topic) => !left.includes(topic)),
  };
}

function originOf({ inputs, label }: Step, naming: Naming): StoreOrigin {
  if (label === "table") return { type: "topic", topic: naming.topic(inputs[0]!.keyTopic) };
  const [left, right] = inputs.map(({ store }) => (store?.isQueryable ? store.name : undefined));
  if (left === undefined || right === undefined) return { type: "records" };
  return {
    type: "tables",
    definition: `${left}.${label}(${right})`,
    required: label === "leftJoin" ? [left] : [left, right],
  };
}
