/** Inputs without records: beside busy partitions, at night, and after another application. */
import assert from "node:assert/strict";
import { acceptGaps, type Stream, Topology } from "../../../../src/streams/index.ts";
import type { Scenario } from "../scenario.ts";
import { numbers, type Running, type Stage, SUM, streamsScenario } from "./stage.ts";
import { create, write } from "./time.ts";

type Numbers = Stream<string, number>;
type Build = (input: Numbers, topology: Topology) => Numbers;

const { key, value } = numbers("in");
const rekeyed = (stream: Numbers): Numbers => stream.keyBy("all", () => "a", { key, value });
const counted = (stream: Numbers, sizeMs: number, closeAfterIdleMs?: number): Numbers =>
  stream
    .window({ sizeMs, graceMs: 0, closeAfterIdleMs })
    .count("n")
    .final()
    .map((window) => window.value);

/** Emits each order's payment, or 0. */
function paid(withinMs: number, closeAfterIdleMs?: number): Build {
  const options = {
    name: "paid",
    withinMs,
    graceMs: 0,
    left: value,
    right: value,
    closeAfterIdleMs,
  };
  return (orders, topology) =>
    orders.leftJoin(topology.stream(numbers("payments")), (_, payment) => payment ?? 0, options);
}

function pipeline(build: Build, from = "in", to = "out"): Topology {
  const topology = new Topology();
  build(topology.stream(numbers(from)), topology).to(numbers(to));
  return topology;
}

function startWriter(
  stage: Stage,
  from: string,
  to: string,
  build: Build = (input) => input,
): Running {
  return stage.start(to, pipeline(build, from, to), { applicationId: `to-${to}` });
}

export const QUIET_SCENARIOS: readonly Scenario[] = [
  streamsScenario(
    "quiet-beside-busy",
    "a quiet partition's window closes when a partition of another instance passes it",
    async (stage) => {
      await create(stage, 2, "in");
      const topology = pipeline((input) => counted(input, 100));
      const both = ["one", "two"].map((name) => stage.start(name, topology));
      await stage.until(() => both.map(({ app }) => app.status().tasks.length), [1, 1]);
      await write(stage, "in", 0, [10, 20]);
      await write(stage, "in", 1, [500]);
      await stage.outputIs(2);
      await write(stage, "in", 0, [110]);
      await stage.outputIs(2, 1);
    },
  ),

  streamsScenario(
    "quiet-night",
    "an unpaid order is reported and counted without further input, also across a restart",
    async (stage) => {
      await create(stage, 1, "in", "payments");
      const topology = pipeline((input, all) =>
        counted(rekeyed(paid(8_000, 2_000)(input, all)), 10, 500),
      );
      const { app } = stage.start("one", topology);
      await write(stage, "payments", 0, [95_000]);
      await write(stage, "in", 0, [100_000]);
      await stage.send("in", "unpaid", 1, 100_009);
      await stage.sleep(8_500);
      await app.close();
      assert.deepEqual(stage.output, []);
      stage.start("one", topology);
      await stage.until(() => stage.output, [2], 7_000);
    },
  ),

  streamsScenario(
    "quiet-stopped-writer",
    "a join waits for a stopped application two topics before it, until that counts as retired",
    async (stage) => {
      await create(stage, 1, "in", "raw", "checked", "payments");
      const first = startWriter(stage, "raw", "checked");
      const { app } = startWriter(stage, "checked", "payments", rekeyed);
      await write(stage, "raw", 0, [1]);
      await stage.until(() => app.status().records.processed, 2);
      stage.start("one", pipeline(paid(10, 500)), { stoppedWriterTimeoutMs: 10_000 });
      await write(stage, "in", 0, [2]);
      await stage.outputIs(1);
      await first.app.close();
      await write(stage, "raw", 0, [105]);
      await write(stage, "in", 0, [100, 200]);
      await stage.sleep(5_000);
      const second = startWriter(stage, "raw", "checked");
      await stage.outputIs(1, 105, 0);
      await second.app.close();
      await write(stage, "raw", 0, [305]);
      await write(stage, "in", 0, [300]);
      await stage.outputIs(1, 105, 0, 0);
    },
  ),

  streamsScenario(
    "quiet-moved-writer",
    "a join waits for an application that it first saw with offsets that an operator had set",
    async (stage) => {
      await create(stage, 1, "in", "raw", "payments");
      await stage.admin.alterGroupOffsets("to-payments", [
        { topic: "raw", partition: 0, offset: 0 },
      ]);
      const { app } = startWriter(stage, "raw", "payments");
      await stage.until(() => app.status().tasks.length, 1);
      stage.start("one", pipeline(paid(10, 500)));
      await write(stage, "in", 0, [2]);
      await stage.outputIs(0);
      await write(stage, "raw", 0, [50]);
      await stage.until(() => app.status().records.processed, 1);
      await write(stage, "in", 0, [60, 80]);
      await stage.outputIs(0, 50, 0);
      const resume = stage.freeze("payments");
      await write(stage, "raw", 0, [1_000_005]);
      await write(stage, "in", 0, [1_000_000, 1_000_100]);
      await stage.sleep(4_000);
      resume();
      await stage.outputIs(0, 50, 0, 1_000_005, 0);
    },
  ),

  streamsScenario(
    "quiet-busy-writer",
    "the output of an application that always has records in flight can be idle",
    async (stage) => {
      await create(stage, 1, "in", "payments");
      await create(stage, 2, "raw");
      startWriter(stage, "raw", "payments", (input) =>
        rekeyed(input)
          .aggregate("sums", SUM)
          .toStream()
          .map(Number)
          .filter(() => false),
      );
      stage.start("one", pipeline(paid(10)));
      for (let round = 0; round < 50 && stage.output.length === 0; round++) {
        await write(stage, "raw", 0, [round]);
        if (round === 15) await write(stage, "in", 0, [100, 200]);
        await stage.sleep(200);
      }
      assert.deepEqual(stage.output, [0]);
    },
  ),

  streamsScenario(
    "quiet-holding-writer",
    "a join does not wait for the results in another application's open window",
    async (stage) => {
      await create(stage, 1, "in", "raw", "payments");
      await write(stage, "raw", 0, [1_104, 1_105]);
      const { app } = startWriter(stage, "raw", "payments", (input) => counted(input, 1_000));
      await stage.until(() => app.status().records.processed, 2);
      await write(stage, "in", 0, [1_100, 5_000, 6_000]);
      stage.start("one", pipeline(paid(10)));
      await stage.until(() => stage.output, [0, 0], 5_000);
    },
  ),

  streamsScenario(
    "quiet-cycle",
    "applications that read each other's output do not wait for each other",
    async (stage) => {
      await create(stage, 1, "in", "payments");
      startWriter(stage, "out", "payments", (input) => input.filter(() => false));
      stage.start("one", pipeline(paid(10)));
      for (const topic of ["in", "payments"]) await write(stage, topic, 0, [1]);
      await stage.sleep(4_000);
      await write(stage, "in", 0, [100, 200]);
      await stage.outputIs(1, 0);
    },
  ),

  streamsScenario(
    "quiet-added-cycle",
    "a new version does not wait for itself when it looks up an empty topic that its output leads to",
    async (stage) => {
      await create(stage, 1, "in", "blocked");
      startWriter(stage, "out", "blocked", (input) => input.filter(() => false));
      const { app } = stage.start(
        "one",
        pipeline((input) => input),
      );
      await write(stage, "in", 0, [1]);
      await stage.outputIs(1);
      await app.close();
      await write(stage, "in", 0, [2]);
      const checked: Build = (input, topology) =>
        input.leftJoin(topology.table(numbers("blocked")), (order, row) => row ?? order);
      stage.start("one", pipeline(checked));
      await stage.outputIs(1, 2);
    },
  ),

  streamsScenario(
    "quiet-failing-writer",
    "a join stops waiting for an application that fails on one record after every restart",
    async (stage) => {
      await create(stage, 1, "in", "raw", "payments");
      const failing: Build = (input) =>
        input.map((each) => (each === 13 ? assert.fail("a bad record") : each));
      const writer = startWriter(stage, "raw", "payments", failing);
      stage.start("one", pipeline(paid(10)), { stoppedWriterTimeoutMs: 8_000 });
      for (const topic of ["raw", "in"]) await write(stage, topic, 0, [1]);
      await stage.outputIs(1);
      await stage.sleep(2_000);
      await write(stage, "raw", 0, [13]);
      await stage.stops(writer, /a bad record/);
      await write(stage, "in", 0, [100, 200]);
      for (let round = 0; round < 6; round++) {
        if (round === 1) assert.deepEqual(stage.output, [1]);
        await stage.sleep(2_000);
        await stage.stops(startWriter(stage, "raw", "payments", failing), /a bad record/);
      }
      assert.deepEqual(stage.output, [1, 0]);
    },
  ),

  streamsScenario(
    "quiet-retired-writer",
    "a new reader does not wait for an application that has long had no instance",
    async (stage) => {
      await create(stage, 1, "in", "raw", "payments");
      const { app } = startWriter(stage, "raw", "payments");
      await write(stage, "raw", 0, [1]);
      await stage.until(() => app.status().records.processed, 1);
      await app.close();
      await write(stage, "raw", 0, [105]);
      await write(stage, "in", 0, [100, 200]);
      await stage.sleep(10_000);
      stage.start("one", pipeline(paid(10)), { stoppedWriterTimeoutMs: 10_000 });
      await stage.until(() => stage.output, [0], 6_000);
    },
  ),

  streamsScenario(
    "quiet-fast-reader-clock",
    "a reader whose clock is ahead waits for an application that has just stopped",
    async (stage) => {
      await create(stage, 1, "in", "raw", "payments");
      const { app } = startWriter(stage, "raw", "payments");
      await write(stage, "raw", 0, [1]);
      await stage.until(() => app.status().records.processed, 1);
      await app.close();
      await write(stage, "raw", 0, [105]);
      await write(stage, "in", 0, [100, 200]);
      stage.start("one", pipeline(paid(10))).node.wallOffsetMs = 600_000;
      await stage.sleep(6_000);
      startWriter(stage, "raw", "payments");
      await stage.outputIs(105);
    },
  ),

  streamsScenario(
    "quiet-ignored-writer",
    "with a timeout of 0, a join neither waits for an application nor warns of it",
    async (stage) => {
      await create(stage, 1, "in", "raw", "payments");
      const { app } = startWriter(stage, "raw", "payments");
      await write(stage, "raw", 0, [1]);
      await stage.until(() => app.status().records.processed, 1);
      await app.close();
      await write(stage, "raw", 0, [105]);
      await write(stage, "in", 0, [100, 200]);
      const warnings: string[] = [];
      const warn = (_: object, message: string): void => void warnings.push(message);
      const logger = { debug: () => undefined, info: () => undefined, warn, error: warn };
      stage.start("one", pipeline(paid(10)), { stoppedWriterTimeoutMs: 0, logger });
      await stage.outputIs(0);
      assert.doesNotMatch(warnings.join(), /to-payments/);
    },
  ),

  streamsScenario(
    "quiet-sorting-writer",
    "a join waits for a slow application whose first repartition record is the last to be processed",
    async (stage) => {
      await create(stage, 1, "in", "payments");
      await create(stage, 2, "raw");
      const older = Array.from({ length: 80 }, (_, at) => at + 1);
      await write(stage, "raw", 0, older);
      await write(stage, "raw", 1, [105]);
      await write(stage, "in", 0, [100, 200]);
      const { app } = startWriter(stage, "raw", "payments", (input) =>
        rekeyed(input.mapAsync((each) => stage.sleep(each === 1 ? 300 : 0).then(() => each)))
          .aggregate("last", { ...SUM, add: (_, each) => each })
          .toStream()
          .mapAsync((each) => stage.sleep(100).then(() => Number(each)), { concurrency: 1 })
          .filter((each) => each > 100),
      );
      await stage.until(() => app.status().records.processed > older.length + 1, true);
      stage.start("one", pipeline(paid(10)), { stoppedWriterTimeoutMs: 2_500 });
      await stage.outputIs(105);
    },
  ),

  streamsScenario(
    "quiet-unread-input",
    "after a rollback, a join finds the payment that the earlier version did not read",
    async (stage) => {
      await create(stage, 1, "in", "payments", "counts");
      const version = (hasJoin: boolean): Topology => {
        const topology = new Topology();
        const orders = topology.stream(numbers("in"));
        counted(orders, 100).to(numbers("counts"));
        if (hasJoin) paid(10)(orders, topology).to(numbers("out"));
        return topology;
      };
      const run = async (hasJoin: boolean, times: readonly number[]): Promise<void> => {
        const { app } = stage.start("one", version(hasJoin));
        await write(stage, "in", 0, times);
        await stage.until(() => app.status().records.processed, times.length);
        await app.close();
      };
      await run(true, [100]);
      await write(stage, "payments", 0, [105]);
      await run(false, [500, 900]);
      await acceptGaps({ ...stage.options, applicationId: "app" });
      const { app } = stage.start("one", version(true));
      await stage.outputIs(105);
      // The window that the earlier version closed stays closed.
      await write(stage, "in", 0, [510]);
      await stage.until(() => app.status().records.droppedLate, 1);
    },
  ),
];
