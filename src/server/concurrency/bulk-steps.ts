/** How many steps of bulk appends or reads a turn of the event loop earns for the next one. */
import type { Clock } from "../../ports/clock.ts";
import type { Turns } from "../../ports/turns.ts";

/** So many light batches earn one step, because they take at least as long. */
const LIGHT = { perStepCount: 16, mostStepsCount: 16 } as const;

export interface StepPorts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly turns: Pick<Turns, "light">;
}

/**
 * Begins to measure a turn, and returns a function that gives its steps. A turn earns one step, and more
 * for its length and its light batches, so that other work cannot starve the bulk work. A step must take
 * a slow machine far less than `usual` ms, or each long turn would cause a longer one.
 */
export function measureTurn(
  { clock, turns }: StepPorts,
  turnMs: { readonly usual: number; readonly longest: number },
): () => number {
  const sinceMs = clock.monotonicMs();
  const earlierCount = turns.light?.batchesCount ?? 0;
  return () => {
    const tookMs = Math.min(turnMs.longest, clock.monotonicMs() - sinceMs);
    const lightCount = (turns.light?.batchesCount ?? 0) - earlierCount;
    const forLight = Math.min(LIGHT.mostStepsCount, lightCount / LIGHT.perStepCount);
    return Math.max(1, tookMs / turnMs.usual) + forLight;
  };
}
