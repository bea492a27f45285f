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
    "expired-first-input",
    "expired input stops the application, even in a partition that it has only seen empty",
    async (stage) => {
      await stage.create(2, "in");
      const first = stage.start("one");
      await stage.producer.send({ topic: "in", partition: 1, key: "d", value: "1" });
      await stage.outputIs(1);
      await stage.sleep(2_000);
      await first.app.close();
      for (const value of ["2", "4"])
        await stage.producer.send({ topic: "in", partition: 0, key: "a", value });
      await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
      await stage.stops(stage.start("one"), /input has expired.*in-0/);
      await stage.admin.alterGroupOffsets("app", [{ topic: "in", partition: 0, offset: 1 }]);
      stage.start("one");
      await stage.outputIs(1, 4);
    },
  ),

  streamsScenario(
    "expired-added-partition",
    "expired input stops the application, in a partition that was added while it was stopped",
    async (stage) => {
      await stage.create(1, "in");
      const topology = new Topology();
      topology.stream(numbers("in")).to(numbers("out"));
      const first = stage.start("one", topology);
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      await first.app.close();
      await stage.admin.createPartitions({ topic: "in", partitions: 2 });
      const added = { topic: "in", partition: 1 };
      for (const value of ["2", "3"]) await stage.producer.send({ ...added, value });
      await stage.admin.deleteRecords([{ ...added, beforeOffset: 1 }]);
      // The commits of the first attempt must not hide the loss from the second.
      await stage.producer.send({ topic: "in", partition: 0, value: "4" });
      await stage.stops(stage.start("one", topology), /input has expired.*in-1/);
      await stage.stops(stage.start("one", topology), /input has expired.*in-1/);
      await stage.admin.alterGroupOffsets("app", [{ ...added, offset: 1 }]);
      stage.start("one", topology);
      await stage.outputIs(1, 4, 3);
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
