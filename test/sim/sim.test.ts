import { expect, test } from "vitest";
import { startProductionBroker as startBroker } from "../../src/simulation/cluster/production-broker.ts";
import {
  acknowledgeBeforeDurable,
  type PlantedBug,
  reportReceivedAsDurable,
  withBug,
} from "../../tools/sim/mutants/planted-bugs.ts";
import { runSimulation } from "../../tools/sim/simulations/cluster-simulation.ts";
import { FEATURE_NAMES, seedsWith } from "../../tools/sim/simulations/features.ts";
import { runSeeds } from "../support/seeds.ts";

// Whole clusters of production brokers on virtual time. `npm run sim` runs many more seeds.
// To replay one: `npm run sim -- --seed N --verbose`.

test("4 seeds pass", async () => {
  const result = await runSeeds(4, (seed) => runSimulation({ seed, startBroker }));
  expect(result.failures).toEqual([]);
  // A run with little load or few faults proves little.
  expect(result.acknowledgedCount).toBeGreaterThan(1_000);
  expect(result.faultsCount).toBeGreaterThan(10);
});

// This takes most of a minute of CPU, and may get only a small part of a core beside the other tests.
test("two runs of a seed with every feature take the same course", async () => {
  // Such seeds are rare, so a search from 1 takes seconds. The first one also runs twice as long.
  const seed = seedsWith(8_370_000, FEATURE_NAMES)();
  const first = await runSimulation({ seed, startBroker, faultsMs: 6_000 });
  const second = await runSimulation({ seed, startBroker, faultsMs: 6_000 });
  expect(first.failure).toBeUndefined();
  expect(first.features).toEqual(FEATURE_NAMES);
  expect(second.traceHash).toBe(first.traceHash);
  expect(second.eventsCount).toBe(first.eventsCount);
}, 1_800_000);

/** Invariants that a broker with the bug was found to break, in so many seeds without features. */
async function found(bug: PlantedBug, seeds: number, pattern: RegExp): Promise<readonly string[]> {
  const nextSeed = seedsWith(1, [], FEATURE_NAMES);
  for (let left = seeds; left > 0; left--) {
    const { failure } = await runSimulation({
      seed: nextSeed(),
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
