/** Fixed ranges of seeds for each kind of simulation. `npm test` runs the first few of each. */
import { expect, test } from "vitest";
import { startProductionBroker as startBroker } from "../../src/simulation/cluster/production-broker.ts";
import { FIRST_SCHEDULE_SEED } from "../../tools/sim/clients/programs/schedule-workload.ts";
import { runSimulation } from "../../tools/sim/simulations/cluster-simulation.ts";
import { runLogSimulation } from "../../tools/sim/simulations/log-simulation.ts";
import { runQuorumSimulation } from "../../tools/sim/simulations/quorum-simulation.ts";
import { runSeeds } from "../support/seeds.ts";

test("40 cluster seeds pass", async () => {
  const result = await runSeeds(40, (seed) => runSimulation({ seed, startBroker }));
  expect(result.failures).toEqual([]);
  // A run with little load or few faults proves little.
  expect(result.acknowledgedCount).toBeGreaterThan(10_000);
  expect(result.faultsCount).toBeGreaterThan(300);
});

test("2 light seeds with scheduled records pass", async () => {
  const { failures } = await runSeeds(2, (seed) =>
    runSimulation({ seed: FIRST_SCHEDULE_SEED + 2 + seed, startBroker }),
  );
  expect(failures).toEqual([]);
});

test("100 quorum seeds pass", async () => {
  const { failures } = await runSeeds(100, (seed) =>
    runQuorumSimulation({ seed, faultsMs: 8_000 }),
  );
  expect(failures).toEqual([]);
});

test("100 log seeds pass", async () => {
  const { failures } = await runSeeds(100, (seed) => runLogSimulation({ seed }));
  expect(failures).toEqual([]);
});
