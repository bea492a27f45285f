/** Runs ranges of simulator seeds in tests. */
import type { SimulationResult } from "../../tools/sim/simulations/run-world.ts";

export interface SeedsResult {
  readonly failures: readonly string[];
  readonly acknowledgedCount: number;
  readonly faultsCount: number;
}

/** Runs seeds 1 to `count` and adds up their results. */
export async function runSeeds(
  count: number,
  run: (seed: number) => Promise<SimulationResult>,
): Promise<SeedsResult> {
  const failures: string[] = [];
  let acknowledgedCount = 0;
  let faultsCount = 0;
  for (let seed = 1; seed <= count; seed++) {
    const result = await run(seed);
    if (result.failure !== undefined) failures.push(`seed ${seed}: ${result.failure.message}`);
    acknowledgedCount += result.acknowledgedCount;
    faultsCount += result.faultsCount;
  }
  return { failures, acknowledgedCount, faultsCount };
}
