/**
 * A scenario reproduces, step by step on a cluster, one known failure of replicated logs.
 * `scenarios/all.ts` lists them, and `npm run sim -- --scenario NAME` runs one.
 */
import type { SimulationResult } from "../simulations/cluster-simulation.ts";

export interface Scenario {
  /** Of the command line, in kebab-case; unique. */
  readonly name: string;
  /** One line for people: what happens and what must hold. */
  readonly title: string;
  /** Plays it from its own fixed seed; a broken promise is in the result, never thrown. */
  run(): Promise<SimulationResult>;
}
