/**
 * A join, timer or window without `closeAfterIdleMs` follows the wall clock if all its results go to
 * steps with the option. Otherwise it would hold back the results that those steps wait for.
 */
import { reachable, type Step } from "./graph.ts";
import { holdsResults } from "./quiet-time.ts";

type Feeders = (step: Step) => readonly Step[];

/** Each step's own option, or that of the later steps if they get all of its results. */
export function withInheritedOptions(steps: readonly Step[], feeders: Feeders): Map<Step, number> {
  const allowed = new Map<Step, number>();
  for (const step of steps.toReversed()) {
    const later = steps
      .filter((each) => feeders(each).includes(step))
      .map((each) => (each.table === step ? Infinity : allowed.get(each)!));
    allowed.set(step, step.closeAfterIdleMs ?? (later.length > 0 ? Math.max(...later) : Infinity));
  }
  return new Map(
    [...allowed].filter(
      ([step, afterMs]) => afterMs < Infinity && (step.closeAfterIdleMs || holdsResults(step)),
    ),
  );
}

/**
 * Timers that only inherit the option stop when the windows of the last input have closed. The steps
 * after them stop at the same distance from the clock, so that the next timer's result is not late.
 */
export function inheritedReachMs(
  step: Step,
  feeders: Feeders,
  delayOf: (step: Step) => number,
): number {
  const steps = reachable([step], (each) => [
    ...feeders(each),
    ...step.graph.steps.filter((later) => feeders(later).includes(each)),
  ]);
  if (steps.some((each) => each.label === "process" && each.closeAfterIdleMs)) return Infinity;
  const holdsMs = (each: Step): number => each.holdsMs?.({ label: "final" }) ?? 0;
  // A timer's result can extend the last input's session by another gap.
  const extensionMs = steps
    .filter(({ store }) => store?.layout === "sessions")
    .reduce((sum, each) => sum + holdsMs(each), 0);
  return Math.max(...steps.map((each) => holdsMs(each) + delayOf(each))) + extensionMs;
}
