/** Mistakes that would corrupt a streams application's results if it ran on. */
import assert from "node:assert/strict";
import { Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { begin } from "./restoration.ts";
import { CHANGELOG, numbers, streamsScenario, summing } from "./stage.ts";

export const MISTAKE_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "partition-counts",
    "unequal or changed partition counts stop the application",
    async (stage) => {
      const one = await begin(stage);
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .merge(topology.stream(numbers("wide")))
        .count("counts");
      const merging = () => stage.start("two", topology, { applicationId: "other" });
      await stage.stops(merging(), /topic wide does not exist/);
      await stage.create(2, "wide");
      await stage.stops(merging(), /not co-partitioned: in has 1, wide has 2/);
      assert(!(await stage.admin.listTopics()).some(({ name }) => name.startsWith("other")));
      await stage.admin.createPartitions({ topic: "in", partitions: 2 });
      const changed = /count has changed.*in has 2, app-sums-changelog has 1/;
      await stage.stops(one, changed);
      await stage.stops(stage.start("one"), changed);
    },
  ),

  streamsScenario(
    "renamed-store",
    "a renamed store is refused until its changelog is deleted",
    async (stage) => {
      await (await begin(stage)).app.close();
      await stage.stops(stage.start("one", summing("totals")), /store "sums".*app-sums-changelog/);
      await stage.admin.deleteTopics([CHANGELOG]);
      stage.start("one", summing("totals"));
      await stage.send("in", "a", 5);
      await stage.outputIs(1, 5);
    },
  ),

  streamsScenario(
    "expiring-changelog",
    "a changelog that is not compacted is refused",
    async (stage) => {
      await stage.create(1, "in", CHANGELOG);
      await stage.stops(stage.start("one"), /cleanup.policy of app-sums-changelog is delete/);
    },
  ),

  streamsScenario(
    "expired-input",
    "expired input or lost offsets stop the application",
    async (stage) => {
      await (await begin(stage)).app.close();
      await stage.send("in", "a", 2);
      await stage.send("in", "a", 4);
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 2 }]);
      await stage.stops(stage.start("one"), /input has expired.*in-0/);
      await stage.admin.deleteGroups(["app"]);
      await stage.stops(stage.start("one"), /has state but no committed offset for in-0/);
      await stage.admin.alterGroupOffsets("app", [{ topic: "in", partition: 0, offset: 2 }]);
      stage.start("one");
      await stage.outputIs(1, 5);
    },
  ),

  streamsScenario(
    "slow-step",
    "a step that outlasts every transaction stops the application",
    async (stage) => {
      await stage.create(1, "in");
      await stage.send("in", "a", 1);
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .mapAsync(() => stage.sleep(2_000))
        .count("counts");
      const one = stage.start("one", topology, { transactionTimeoutMs: 1_000 });
      await stage.stops(one, /a batch of in-0 did not finish within 800 ms/);
    },
  ),
];
