/** The smallest plan found, in a bounded number of runs, that still breaks the same invariant. */
import { shrinkFaults } from "../../../src/simulation/faults/shrink.ts";
import type { FaultPlan } from "../faults/plan.ts";

export interface ShrinkOptions {
  readonly plan: FaultPlan;
  /** Whether the run with that plan fails as the first one did. */
  readonly fails: (plan: FaultPlan) => Promise<boolean>;
  readonly runsMax: number;
  /** Asked before each run. */
  readonly outOfTime: () => boolean;
}

export interface Shrunk {
  readonly plan: FaultPlan;
  readonly runsCount: number;
  /** Nothing more can be left out; otherwise the bound ended it. */
  readonly minimal: boolean;
}

class OutOfRuns extends Error {
  override readonly name = "OutOfRuns";
}

export async function shrinkPlan(options: ShrinkOptions): Promise<Shrunk> {
  let best = options.plan;
  let runsCount = 0;
  /** Keeps the plan if it fails too. */
  const keeps = async (plan: FaultPlan): Promise<boolean> => {
    if (runsCount >= options.runsMax || options.outOfTime()) throw new OutOfRuns();
    runsCount++;
    if (!(await options.fails(plan))) return false;
    best = plan;
    return true;
  };
  try {
    if (best.heal.mode === "core") await keeps({ ...best, heal: { mode: "whole" } });
    await shrinkFaults(best.faults, (faults) => keeps({ ...best, faults }));
  } catch (thrown) {
    if (!(thrown instanceof OutOfRuns)) throw thrown;
    return { plan: best, runsCount, minimal: false };
  }
  return { plan: best, runsCount, minimal: true };
}
