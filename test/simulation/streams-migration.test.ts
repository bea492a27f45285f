/** Follows "Migrate state" in docs/streams-state.md. */
import { expect, test } from "vitest";
import { codecs, Topology } from "../../src/streams/index.ts";
import { begin } from "../../tools/sim/scenarios/streams/restoration.ts";
import { numbers, type SUM, streamsScenario } from "../../tools/sim/scenarios/streams/stage.ts";
import { stepsOf } from "../support/tutorial.ts";
import { textOf } from "../tidy/source-files.ts";

const { source } = stepsOf(textOf("docs/streams-state.md").split("## Migrate state")[1]!)[0]!;
const totals: (writesNewForm: boolean) => typeof SUM = new Function(
  "codecs",
  `${source}; return totals`,
)(codecs);

function version(aggregator: typeof SUM): Topology {
  const topology = new Topology();
  topology.stream(numbers("in")).aggregate("sums", aggregator);
  return topology;
}

test("the guide's two deployments migrate a store, and the first can be rolled back", async () => {
  const { failure } = await streamsScenario("migration", "a migration", async (stage) => {
    const deploy = async (topology: Topology | undefined, state: unknown): Promise<void> => {
      const one = stage.start("one", topology);
      await stage.send("in", "a", 1);
      await stage.until(() => one.error ?? one.get("a"), state);
      await one.app.close();
    };
    await (await begin(stage)).app.close();
    await deploy(version(totals(false)), { sum: 2, count: 0 });
    await deploy(undefined, 3);
    await deploy(version(totals(true)), { sum: 4, count: 1 });
  }).run();
  expect(failure?.message).toBeUndefined();
});
