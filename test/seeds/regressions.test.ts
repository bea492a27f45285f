/**
 * Seeds that each found a bug. A seed can take another path when the code or the workload
 * changes, so a bug also needs a unit test, a golden script or a scenario.
 */
import { expect, test } from "vitest";
import { startProductionBroker as startBroker } from "../../src/simulation/cluster/production-broker.ts";
import { runSimulation } from "../../tools/sim/simulations/cluster-simulation.ts";
import { runLogSimulation } from "../../tools/sim/simulations/log-simulation.ts";

test.each([
  2_879_769_731, 2_879_769_769, 2_904_393_702, 2_900_837_743, 2_896_389_829, 2_882_753_305,
  2_881_904_906, 2_928_679_289, 2_930_231_664, 2_930_862_270, 2_931_589_168, 2_932_325_442,
  2_932_881_841, 2_934_563_535, 2_960_000_175, 2_980_001_828, 2_990_001_704, 3_000_001_557,
  3_010_000_180, 3_010_000_243,
])("seed %i passes with 112 s of faults", async (seed) => {
  expect((await runSimulation({ seed, startBroker, faultsMs: 112_000 })).failure).toBeUndefined();
});

test.each([
  1_200_029, 1_403_882, 1_404_177, 1_506_744, 170_004_299, 170_004_880, 2_869_771_534,
  2_885_050_139, 2_885_467_650, 2_886_368_366, 2_887_112_332,
])("seed %i passes", async (seed) => {
  expect((await runSimulation({ seed, startBroker })).failure).toBeUndefined();
});

test.each([4_040_394_011, 4_040_394_013])("seed %i transforms each input once", async (seed) => {
  expect((await runSimulation({ seed, startBroker, faultsMs: 30_000 })).failure).toBeUndefined();
});

test.each([4_262_139_883, 4_262_139_912, 4_262_139_924])(
  "seed %i keeps group members running while a broker starts",
  async (seed) => {
    expect((await runSimulation({ seed, startBroker, faultsMs: 15_000 })).failure).toBeUndefined();
  },
);

// These found false alarms in the simulator's own checks.
test.each([
  [500_084, 110_000],
  [500_184, 110_000],
  [500_225, 110_000],
  [500_341, 110_000],
  [540_238, 110_000],
  [540_240, 110_000],
  [1_000_042, 120_000],
  [2_711_424_276, 12_000],
  [2_997_431_682, 12_000],
  [4_000_006_099, 30_000],
  [4_040_394_007, 30_000],
  [4_041_240_834, 30_000],
  [4_280_000_160, 15_000],
  [4_280_001_328, 30_000],
  [4_281_000_005, 15_000],
  [4_200_000_012, 30_000],
  [4_262_139_898, 15_000],
  [4_262_139_940, 15_000],
])("seed %i raises no false alarm in %i ms of faults", async (seed, faultsMs) => {
  expect((await runSimulation({ seed, startBroker, faultsMs })).failure).toBeUndefined();
});

test.each([306, 371, 460])("log seed %i passes", async (seed) => {
  expect((await runLogSimulation({ seed })).failure).toBeUndefined();
});
