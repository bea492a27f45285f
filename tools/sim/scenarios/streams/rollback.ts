/** Deployments that are rolled back, and then forward again. */
import assert from "node:assert/strict";
import { acceptGaps, type Stream, Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { collecting, REPARTITION, setOffset } from "./continuity.ts";
import { CHANGELOG, numbers, type Stage, SUM, streamsScenario } from "./stage.ts";

type Addition = (input: Stream<string, number>, topology: Topology) => unknown;

const { key, value } = numbers("in");
const summed: Addition = (input) => input.aggregate("sums", SUM);
const rekeyed: Addition = (input) =>
  input.keyBy("all", () => "a", { key, value }).aggregate("sums", SUM);

/** Every version copies `in` to `out`. */
function version(...additions: Addition[]): Topology {
  const topology = new Topology();
  const input = topology.stream(numbers("in"));
  input.to(numbers("out"));
  for (const add of additions) add(input, topology);
  return topology;
}

/** Runs a version for one record, and until the store "sums" has `sum`. Returns its warnings. */
async function deploy(
  stage: Stage,
  topology: Topology,
  sent: number,
  sum?: number,
): Promise<string> {
  const warnings: string[] = [];
  await stage.send("in", "a", sent);
  const one = stage.start("one", topology, collecting(warnings));
  await stage.until(() => one.error?.toString() ?? stage.output.at(-1), sent);
  if (sum !== undefined) await stage.until(() => one.get("a"), sum);
  await one.app.close();
  return warnings.join("\n");
}

const GAP = /missed offsets.*"ottla streams recover app --accept-gaps --execute"/;

async function accept(stage: Stage, dryRun = false): Promise<string[]> {
  const { missed } = await acceptGaps({ ...stage.options, applicationId: "app", dryRun });
  return missed.map((each) => Object.values(each).join(" ")).sort();
}

export const ROLLBACK_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "rollback",
    "each kind of store is kept, and continues after a gap only once that is accepted",
    async (stage) => {
      await stage.create(1, "in", "more", "rates");
      const counted: Addition = (input) => input.count("n");
      const next = version(counted, rekeyed, (input, topology) => {
        const pairs = { name: "pairs", withinMs: 100, graceMs: 0, left: value, right: value };
        input.join(topology.stream(numbers("more")), (each) => each, pairs);
        input.leftJoin(topology.table(numbers("rates")), (each) => each);
        input.window({ sizeMs: 100, graceMs: 0 }).count("windows");
      });
      await deploy(stage, version(counted), 1);
      await stage.send("rates", "a", 10);
      await deploy(stage, next, 2, 2);
      assert.equal((await deploy(stage, version(counted), 4)).match(/is kept/g)?.length, 5);
      await stage.send("rates", "a", 20);
      // Beside topics that are kept already, an added store is no rename.
      await deploy(
        stage,
        version(counted, (input) => input.count("other")),
        8,
      );
      const missed = ["pairs", "sums", "windows"].map((name) => `${name} in 0 2 4`);
      assert.deepEqual(await accept(stage, true), missed);
      await stage.stops(stage.start("one", next, collecting([])), GAP);
      assert.deepEqual(await accept(stage), missed);
      assert.deepEqual(await accept(stage), []);
      await deploy(stage, next, 16, 18);
      await deploy(stage, next, 32, 50);
      const one = stage.start("one", next, collecting([]));
      assert.deepEqual([await one.get("a", "n"), await one.get("a", "rates")], [6, 20]);
    },
  ),

  streamsScenario(
    "rollback-side-by-side",
    "an old instance gives its tasks to a version with a keyBy, and takes them back",
    async (stage) => {
      await stage.create(1, "in");
      const moved: Addition = (input) =>
        input
          .keyBy("all", () => "a", { key, value })
          .map((each) => -each)
          .to(numbers("out"));
      const old = stage.start("old", version(), collecting([]));
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      const next = stage.start("next", version(moved));
      await stage.until(() => next.app.status().tasks.length, 2);
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 2, -2);
      await next.app.close();
      await stage.send("in", "a", 4);
      await stage.outputIs(1, 2, -2, 4);
      assert.deepEqual(old.app.status().keptTopics, [REPARTITION]);
      await stage.admin.deleteTopics([REPARTITION]);
      await stage.until(() => old.app.status().keptTopics, []);
    },
  ),

  streamsScenario(
    "later-gap",
    "an accepted gap neither grows nor covers a later one",
    async (stage) => {
      await stage.create(1, "in");
      await deploy(stage, version(summed), 1, 1);
      await deploy(stage, version(), 2);
      await accept(stage);
      await deploy(stage, version(), 4);
      await stage.stops(stage.start("one", version(summed)), GAP);
      assert.deepEqual(await accept(stage), ["sums in 0 1 3"]);
      await deploy(stage, version(summed), 8, 9);
      await deploy(stage, version(), 16);
      await stage.stops(stage.start("one", version(summed)), /missed offsets 4 to 4 of in-0/);
    },
  ),

  streamsScenario(
    "gap-beside-the-old-version",
    "an added store has no gap, and a gap that is accepted while it grows lasts until its store is back",
    async (stage) => {
      await stage.create(1, "in");
      const old = stage.start("old", version(), collecting([]));
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      // The deployment enters its store in the ledger, and dies before it gets the task.
      const first = stage.start("next", version(summed));
      await stage.until(
        () => first.app.status().warmUps.length + first.app.status().tasks.length,
        1,
      );
      stage.boot("next");
      await old.app.close();
      stage.start("old", version(), collecting([]));
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 2);
      const rollForward = async (sent: number, sum: number): Promise<void> => {
        const next = stage.start("next", version(summed));
        await stage.until(() => next.error ?? next.app.status().tasks[0]?.state, "running");
        await stage.send("in", "a", sent);
        await stage.until(() => next.get("a"), sum);
        await next.app.close();
        await stage.send("in", "a", -sent);
        await stage.until(() => stage.output.at(-1), -sent);
        await stage.stops(stage.start("next", version(summed)), GAP);
      };
      await rollForward(4, 4);
      assert.deepEqual(await accept(stage), ["sums in 0 3 4"]);
      await stage.send("in", "a", 8);
      await stage.until(() => stage.output.at(-1), 8);
      await rollForward(16, 20);
    },
  ),

  streamsScenario(
    "deleted-kept-topics",
    "a kept store that was deleted returns as an added one",
    async (stage) => {
      await stage.create(1, "in");
      await deploy(stage, version(rekeyed), 1, 1);
      await deploy(stage, version(), 2);
      await stage.admin.deleteTopics([CHANGELOG, REPARTITION]);
      const warnings = await deploy(stage, version(rekeyed), 4, 4);
      assert.doesNotMatch(warnings, /sums/);
    },
  ),

  streamsScenario(
    "rewind-for-a-kept-store",
    "a kept store may read the records that it missed, and no earlier ones",
    async (stage) => {
      await stage.create(1, "in", "rates");
      const rated: Addition = (_, topology) => topology.table(numbers("rates"));
      await deploy(stage, version(rated, summed), 1, 1);
      await deploy(stage, version(rated), 2);
      await setOffset(stage, "in", 0);
      await stage.stops(
        stage.start("one", version(rated, summed)),
        /before offset 1, but would.*delete the topic/,
      );
      await setOffset(stage, "in", 1);
      await deploy(stage, version(rated, summed), 4, 7);
    },
  ),

  streamsScenario(
    "outdated-kept-table",
    "a join of tables that has missed updates is refused until it is filled anew",
    async (stage) => {
      const tables = (isJoined: boolean): Topology => {
        const topology = new Topology();
        const table = topology.table(numbers("in"));
        table.toStream().map(Number).to(numbers("out"));
        if (isJoined)
          topology
            .table(numbers("rates"))
            .leftJoin(table, (rate, each) => rate + (each ?? 0), { name: "sums", value });
        return topology;
      };
      await stage.create(1, "in", "rates");
      await stage.send("rates", "a", 10);
      await deploy(stage, tables(true), 1, 11);
      await deploy(stage, tables(false), 2);
      await stage.stops(stage.start("one", tables(true)), /"sums" missed.*delete the topic/);
      await stage.admin.deleteTopics([CHANGELOG]);
      await stage.stops(stage.start("one", tables(true)), /added table "sums".*--topic rates /);
      await setOffset(stage, "rates", 0);
      const one = stage.start("one", tables(true));
      await stage.until(() => one.get("a"), 12);
    },
  ),
];
