/**
 * The child process in which one mutant lives: `play.js ORIGINAL MUTATED SCENARIO KIND FROM SEEDS`.
 * Puts the mutant in (none if ORIGINAL is "-"), plays the scenarios (a list with commas, or "-"), then
 * so many seeds until one fails, and prints a line of JSON for each step.
 */
import { existsSync } from "node:fs";
import { register } from "node:module";
import { pathToFileURL } from "node:url";
import type { SimulationResult } from "../simulations/cluster-simulation.ts";

export type PlayLine =
  | { readonly type: "scenario"; readonly name: string; readonly failure: string | undefined }
  | { readonly type: "seed"; readonly seed: number; readonly failure: string | undefined };

const [
  original = "-",
  mutated = "-",
  scenarioName = "-",
  kind = "cluster",
  from = "1",
  seeds = "0",
] = process.argv.slice(2);

function print(line: PlayLine): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function summary({ failure }: SimulationResult): string | undefined {
  return failure?.message.split("\n")[0]?.slice(0, 300);
}

async function runSeed(seed: number): Promise<SimulationResult> {
  switch (kind) {
    case "quorum":
      return (await import("../simulations/quorum-simulation.ts")).runQuorumSimulation({ seed });
    case "raft":
      return (await import("../simulations/raft-simulation.ts")).runRaftSimulation({ seed });
    case "log":
      return (await import("../simulations/log-simulation.ts")).runLogSimulation({ seed });
    default: {
      const { startProductionBroker: startBroker } = await import(
        "../../../src/simulation/cluster/production-broker.ts"
      );
      return (await import("../simulations/cluster-simulation.ts")).runSimulation({
        seed,
        startBroker,
      });
    }
  }
}

// Errors are news of faults here, made by the thousand, and nobody reads where.
Error.stackTraceLimit = 0;
if (original !== "-") {
  if (!existsSync(original) || !existsSync(mutated)) throw new Error(`${original}: not compiled`);
  register("./hooks.js", {
    parentURL: import.meta.url,
    data: { original: pathToFileURL(original).href, mutated },
  });
}
// Imported only now, or the product would have been loaded before the hooks were there.
const { SCENARIOS } = await import("../scenarios/all.ts");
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
