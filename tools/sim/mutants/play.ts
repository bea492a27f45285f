/**
 * The child process of one mutant: `start.js SCENARIOS KIND FROM SEEDS`. It plays the scenarios (a list
 * with commas, or "-"), then seeds until one fails, and prints a line of JSON for each.
 */
import { startProductionBroker as startBroker } from "../../../src/simulation/cluster/production-broker.ts";
import { SCENARIOS } from "../scenarios/all.ts";
import { runSimulation, type SimulationResult } from "../simulations/cluster-simulation.ts";
import { runLogSimulation } from "../simulations/log-simulation.ts";
import { runMirrorSimulation } from "../simulations/mirror-simulation.ts";
import { runQuorumSimulation } from "../simulations/quorum-simulation.ts";
import { runRaftSimulation } from "../simulations/raft-simulation.ts";

export type PlayLine =
  | { readonly type: "scenario"; readonly name: string; readonly failure: string | undefined }
  | { readonly type: "seed"; readonly seed: number; readonly failure: string | undefined };

const [scenarioName = "-", kind = "cluster", from = "1", seeds = "0"] = process.argv.slice(2);

function print(line: PlayLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function summary({ failure }: SimulationResult): string | undefined {
  return failure?.message.split("\n")[0]?.slice(0, 300);
}

async function runSeed(seed: number): Promise<SimulationResult> {
  switch (kind) {
    case "quorum":
      return runQuorumSimulation({ seed });
    case "raft":
      return runRaftSimulation({ seed });
    case "log":
      return runLogSimulation({ seed });
    case "mirror":
      return runMirrorSimulation({ seed });
    default:
      return runSimulation({ seed, startBroker });
  }
}

async function play(): Promise<void> {
  const scenarios = SCENARIOS.filter(({ name }) => scenarioName.split(",").includes(name));
  if (scenarios.length === 0 && scenarioName !== "-")
    throw new Error(`there is no scenario ${scenarioName}`);
  for (const scenario of scenarios) {
    print({ type: "scenario", name: scenario.name, failure: summary(await scenario.run()) });
  }
  for (let seed = Number(from); seed < Number(from) + Number(seeds); seed++) {
    const failure = summary(await runSeed(seed));
    print({ type: "seed", seed, failure });
    if (failure !== undefined) break;
  }
  process.exitCode = 0;
}

// Faults create thousands of errors, and their stacks are never read.
Error.stackTraceLimit = 0;
// A scenario that never settles must not pass.
process.exitCode = 1;
void play();
