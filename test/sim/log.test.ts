import { expect, test } from "vitest";
import { runLogSimulation } from "../../tools/sim/simulations/log-simulation.ts";
import { runSeeds } from "../support/seeds.ts";

// One partition's log on a faulty disk: durable records survive every crash.
// `npm run sim -- --log` runs more seeds.

test("10 seeds pass", async () => {
  const { failures } = await runSeeds(10, (seed) => runLogSimulation({ seed }));
  expect(failures).toEqual([]);
});
