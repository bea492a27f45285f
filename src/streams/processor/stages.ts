/**
 * Numbers the sources of subtopologies that read their own `keyBy`. Each number is a stage with its own
 * merge. In one merge, every timestamp would wait for its round trip through the repartition topic.
 */
import type { Step } from "./graph.ts";

/** The stage of `later` is at least that of `earlier` plus `gap`. */
export interface StageRule {
  readonly earlier: Step;
  readonly later: Step;
  readonly gap: 0 | 1;
}

/** Keeps each rule that agrees with the ones before it. A source without an entry is in stage 0. */
export function assignStages(rules: readonly StageRule[]): ReadonlyMap<Step, number> {
  const highest = rules.filter(({ gap }) => gap > 0).length;
  const kept: StageRule[] = [];
  let stages = new Map<Step, number>();
  for (const rule of highest === 0 ? [] : rules) {
    kept.push(rule);
    const next = new Map(stages);
    const least = ({ earlier, gap }: StageRule): number => (next.get(earlier) ?? 0) + gap;
    const isBroken = (each: StageRule): boolean => (next.get(each.later) ?? 0) < least(each);
    let broken = kept.find(isBroken);
    for (; broken !== undefined && least(broken) <= highest; broken = kept.find(isBroken)) {
      next.set(broken.later, least(broken));
    }
    if (broken === undefined) stages = next;
    else kept.pop();
  }
  return stages;
}
