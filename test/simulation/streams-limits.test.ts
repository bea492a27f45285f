import { expect, test } from "vitest";
import { Topology } from "../../src/streams/index.ts";
import { numbers, streamsScenario } from "../../tools/sim/scenarios/streams/stage.ts";

test("under a retention limit, an application runs with a keyBy topic that was created by hand", async () => {
  const { failure } = await streamsScenario("limit", "a limited start", async (stage) => {
    await stage.create(1, "in");
    await stage.admin.alterTopicLimits([{ prefix: "app", maxRetentionMs: 86_400_000 }]);
    const { key, value } = numbers("in");
    const topology = new Topology();
    topology
      .stream(numbers("in"))
      .keyBy("all", () => "k", { key, value })
      .count("n")
      .toStream()
      .to(numbers("out"));
    const configs = { "retention.ms": 86_400_000 };
    await stage.admin.createTopics([{ name: "app-all-repartition", partitions: 1, configs }]);
    stage.start("one", topology);
    await stage.send("in", "a", 1);
    await stage.outputIs(1);
  }).run();
  expect(failure?.message).toBeUndefined();
});
