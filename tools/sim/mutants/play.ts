/**
 * The child process: `start.js SCENARIOS KIND FROM SEEDS`. It plays the scenarios (a list with commas,
 * or "-"), then seeds until one fails, and prints a line of JSON for each. `SCENARIO:MUTANT` switches
 * a mutant on for one scenario, and the environment variable MUTANT for the whole process.
 */
import { startProductionBroker as startBroker } from "../../../src/simulation/cluster/production-broker.ts";
import { microtasks } from "../../../src/simulation/world/microtasks.ts";
import { SCENARIOS } from "../scenarios/all.ts";
import { runSimulation, type SimulationResult } from "../simulations/cluster-simulation.ts";
import { runLogSimulation } from "../simulations/log-simulation.ts";
import { runMirrorSimulation } from "../simulations/mirror-simulation.ts";
import { runQuorumSimulation } from "../simulations/quorum-simulation.ts";
import { runRaftSimulation } from "../simulations/raft-simulation.ts";

export type PlayLine =
  | { readonly type: "scenario"; readonly failure: string | undefined }
  | { readonly type: "seed"; readonly seed: number; readonly failure: string | undefined };

/** The bundle declares it (build.ts). */
declare let MUTANT: string | undefined;

const [scenarios = "-", kind = "cluster", from = "1", seeds = "0"] = process.argv.slice(2);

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
  for (const name of scenarios === "-" ? [] : scenarios.split(",")) {
    const [scenarioName, mutant = process.env["MUTANT"]] = name.split(":");
    const scenario = SCENARIOS.find((each) => each.name === scenarioName);
    if (scenario === undefined) throw new Error(`there is no scenario ${scenarioName}`);
    MUTANT = mutant;
    const failure = summary(await scenario.run());
    // A late rejection must not count as a failure of the next scenario.
    await microtasks();
    print({ type: "scenario", failure });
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
