/** What a streams application commits, and where its tasks run. */
import assert from "node:assert/strict";
import { Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { begin } from "./restoration.ts";
import { numbers, SUM, streamsScenario, summing } from "./stage.ts";

export const PROCESSING_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "queued-records",
    "a commit does not pass records that wait in a task's queue",
    async (stage) => {
      await stage.create(1, "in");
      const values = Array.from({ length: 40 }, (_, index) => index);
      await stage.producer.sendBatch(
        "in",
        values.map((value) => ({ key: "a", value: String(value) })),
      );
      const topology = new Topology();
      topology
        .stream(numbers("in"))
        .mapAsync((value) => stage.sleep(100).then(() => value))
        .to(numbers("out"));
      stage.start("one", topology);
      await stage.until(() => stage.output.length > 0, true);
      assert(stage.output.length < values.length);
      stage.start("one", topology);
      await stage.outputIs(...values);
    },
  ),

  streamsScenario(
    "uneven-inputs",
    "an input that has to wait does not starve the one it waits for",
    async (stage) => {
      await stage.create(1, "early", "late");
      const headers = { padding: new Uint8Array(500) };
      for (const [value, name] of ["early", "late"].entries()) {
        await stage.producer.sendBatch(
          name,
          Array(16_000).fill({ key: "a", value: String(value), headers }),
        );
      }
      const topology = new Topology();
      const seen: number[] = [];
      topology
        .stream(numbers("late"))
        .merge(topology.stream(numbers("early")))
        .filter((value) => seen.push(value) < 0)
        .to(numbers("out"));
      stage.start("one", topology);
      await stage.until(() => seen.length, 32_000);
      assert.equal(seen.indexOf(1), 16_000);
    },
  ),

  streamsScenario(
    "aborted-work",
    "an aborted transaction and a frozen instance leave no trace",
    async (stage) => {
      const one = await begin(stage);
      // Results linger, so the brokers see a transaction only just before it commits.
      const freezeInTransaction = async (): Promise<string> => {
        for (;;) {
          await stage.sleep(1);
          one.node.pause();
          await stage.sleep(20);
          const [open] = await stage.admin.listTransactions();
          if (open?.state === "Ongoing") return open.transactionalId;
          one.node.resume();
        }
      };
      await stage.send("in", "a", 2);
      assert((await stage.admin.abortTransaction(await freezeInTransaction())).aborted);
      one.node.resume();
      await stage.outputIs(1, 3);
      await stage.send("in", "a", 4);
      await freezeInTransaction();
      const two = stage.start("two");
      await stage.outputIs(1, 3, 7);
      one.node.resume();
      await two.app.close();
      await stage.send("in", "a", 8);
      await stage.outputIs(1, 3, 7, 15);
    },
  ),

  streamsScenario(
    "repartition",
    "repartition records never expire, and go once they are processed",
    async (stage) => {
      await stage.create(1, "in");
      const topology = new Topology();
      const { key, value } = numbers("in");
      topology
        .stream(numbers("in"))
        .keyBy("all", () => "all", { key, value })
        .to(numbers("out"));
      const one = stage.start("one", topology);
      await stage.send("in", "a", 1);
      await stage.outputIs(1);
      const name = "app-all-repartition";
      const [config] = await stage.admin.describeConfigs([{ type: "topic", name }]);
      assert.equal(config?.entries.find((entry) => entry.key === "retention.ms")?.value, "-1");
      const start = async () =>
        (await stage.admin.listOffsets([{ topic: name, partition: 0, offset: "beginning" }]))[0]
          ?.offset;
      // The record and its marker.
      await stage.until(start, 2);
      await one.app.close();
      await stage.stops(stage.start("one"), /has run with the keyBy "all"/);
    },
  ),

  streamsScenario(
    "quiet-partition",
    "closeAfterIdleMs closes the last window, once",
    async (stage) => {
      await stage.create(1, "in");
      const topology = new Topology();
      const windows = topology
        .stream(numbers("in"))
        .window({ sizeMs: 1_000, graceMs: 0, closeAfterIdleMs: 500 });
      windows
        .aggregate("sums", SUM)
        .final()
        .map(({ value }) => value)
        .to(numbers("out"));
      stage.start("one", topology);
      await stage.send("in", "a", 7);
      await stage.outputIs(7);
      stage.start("one", topology);
      await stage.sleep(3_000);
      await stage.outputIs(7);
    },
  ),

  streamsScenario(
    "deployment",
    "tasks go only to instances that have a newly added store",
    async (stage) => {
      const one = await begin(stage, 2);
      const two = stage.start("two", summing(), { queryTimeoutMs: 500 });
      await stage.until(() => two.app.status().tasks.length, 1);
      await assert.rejects(Promise.all([..."abcd"].map((key) => two.get(key))), /no advertisedUrl/);
      const topology = new Topology();
      const input = topology.stream(numbers("in"));
      input.aggregate("sums", SUM).toStream().to(numbers("out"));
      input.count("counts");
      const newer = stage.start("two", topology);
      await stage.until(() => [one, newer].map(({ app }) => app.status().tasks.length), [0, 2]);
      await stage.send("in", "a", 2);
      await stage.outputIs(1, 3);
      await stage.until(() => newer.get("a", "counts"), 1);
    },
  ),
];
