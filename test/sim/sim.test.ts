import { expect, test } from "vitest";
import { startProductionBroker as startBroker } from "../../src/simulation/cluster/production-broker.ts";
import {
  acknowledgeBeforeDurable,
  type PlantedBug,
  reportReceivedAsDurable,
  withBug,
} from "../../tools/sim/mutants/planted-bugs.ts";
import { hasFeatures, runSimulation } from "../../tools/sim/simulations/cluster-simulation.ts";
import { runSeeds } from "../support/seeds.ts";

// Whole clusters of production brokers on virtual time. `npm run test:seeds` runs many more seeds.
// To replay one: `npm run sim -- --seed N --verbose`.

test("4 seeds pass", async () => {
  const result = await runSeeds(4, (seed) => runSimulation({ seed, startBroker }));
  expect(result.failures).toEqual([]);
  // A run with little load or few faults proves little.
  expect(result.acknowledgedCount).toBeGreaterThan(1_000);
  expect(result.faultsCount).toBeGreaterThan(10);
});

test("two runs of one seed take the same course", async () => {
  for (const seed of [2, 71, 82]) {
    const first = await runSimulation({ seed, startBroker, faultsMs: 6_000 });
    const second = await runSimulation({ seed, startBroker, faultsMs: 6_000 });
    expect(second.traceHash).toBe(first.traceHash);
    expect(second.eventsCount).toBe(first.eventsCount);
  }
});

test("what a seed is said to have is what its run has", async () => {
  const said: boolean[] = [];
  const seen: boolean[] = [];
  for (let seed = 1; seed <= 8; seed++) {
    const { history } = await runSimulation({ seed, startBroker, faultsMs: 0 });
    said.push(hasFeatures(seed, ["groups"]));
    expect(hasFeatures(seed, [], ["groups"])).toBe(!said.at(-1));
    seen.push(JSON.stringify(history).includes('"group-1"'));
  }
  expect(said).toEqual(seen);
  expect(new Set(said).size).toBe(2);
});

/** Invariants that a broker with the bug was found to break, by the seeds up to `seeds`. */
async function found(bug: PlantedBug, seeds: number, pattern: RegExp): Promise<readonly string[]> {
  for (let seed = 1; seed <= seeds; seed++) {
    const { failure } = await runSimulation({
      seed,
      startBroker: withBug(startBroker, bug),
      faults: ["power-loss", "power-loss-all", "crash"],
    });
    if (failure !== undefined && pattern.test(failure.invariant)) return [failure.invariant];
  }
  return [];
}

// The checker's own tests: brokers that acknowledge what disks do not hold yet.
test("a cluster that acknowledges before its disks is found out", async () => {
  expect(await found(acknowledgeBeforeDurable, 40, /^[PR]\d/)).toHaveLength(1);
});

test("followers that report what they received as durable are found out", async () => {
  expect(await found(reportReceivedAsDurable, 10, /^[PS]\d/)).toHaveLength(1);
});
