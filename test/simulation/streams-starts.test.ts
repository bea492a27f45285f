/** Starts of a streams application after a deployment, and beside another instance. */
import { expect, onTestFinished, test, vi } from "vitest";
import { resetApplication, Topology } from "../../src/streams/index.ts";
import { Clients } from "../../src/streams/runtime/clients.ts";
import {
  numbers,
  type Stage,
  SUM,
  streamsScenario,
} from "../../tools/sim/scenarios/streams/stage.ts";

async function play(script: (stage: Stage) => Promise<void>): Promise<void> {
  const { failure } = await streamsScenario("start", "a start", script).run();
  expect(failure?.message).toBeUndefined();
}

function rating(otherJoin: string): Topology {
  const topology = new Topology();
  const rates = topology.table(numbers("rates"));
  const input = topology.stream(numbers("in"));
  const finals = input.window({ sizeMs: 1_000, graceMs: 0 }).count("n").final();
  if (otherJoin === "records") input.join(rates, (_, rate) => rate).to(numbers("other"));
  if (otherJoin === "windows") finals.join(rates, (_, rate) => rate).to(numbers("other"));
  finals.join(rates, (_, rate) => rate).to(numbers("out"));
  return topology;
}

test.each([
  ["none", "records"],
  ["none", "windows"],
  ["records", "none"],
])(
  "a join finds its earlier row after the table's other join changes from %s to %s",
  (before, after) =>
    play(async (stage) => {
      await stage.create(1, "in", "rates", "other");
      const startMs = Date.UTC(2025, 11, 31, 23);
      await stage.send("rates", "a", 1, startMs);
      await stage.send("in", "a", 0, startMs + 100);
      await stage.send("rates", "a", 2, startMs + 200);
      const { app } = stage.start("one", rating(before));
      await stage.until(() => app.status().records.processed, 3);
      await app.close();
      stage.start("one", rating(after));
      await stage.send("in", "a", 0, startMs + 5_000);
      await stage.outputIs(1);
    }),
);

test("an instance accepts offsets that were set by hand, while another makes the first commits", () =>
  play(async (stage) => {
    await stage.create(2, "in");
    const offsets = [0, 1].map((partition) => ({ topic: "in", partition, offset: 0 }));
    await stage.admin.alterGroupOffsets("app", offsets);
    const [, handSet] = await stage.admin.listGroupOffsets("app");
    const spy = vi.spyOn(Clients.prototype, "groupOffsets");
    onTestFinished(() => spy.mockRestore());
    // A slow answer, from between the first commits of the two tasks.
    spy.mockImplementationOnce(async () => {
      stage.start("fast");
      await stage.producer.send({ topic: "in", partition: 1, key: "d", value: "1" });
      await stage.outputIs(1);
      return [(await stage.admin.listGroupOffsets("app"))[0]!, handSet!];
    });
    const slow = stage.start("slow");
    await stage.until(() => slow.error ?? slow.app.status().state, "running");
  }));

function copying(): Topology {
  const topology = new Topology();
  topology.stream(numbers("in")).to(numbers("out"));
  return topology;
}

async function offsetsOf({ admin }: Stage): Promise<number[]> {
  const all = await admin.listGroupOffsets("app");
  return all.toSorted((one, other) => one.partition - other.partition).map(({ offset }) => offset);
}

test("an application that has never had a record stops if its first ones have expired", () =>
  play(async (stage) => {
    await stage.create(1, "in");
    const { app } = stage.start("one", copying());
    await stage.until(() => offsetsOf(stage), [0]);
    await app.close();
    await stage.send("in", "a", 1);
    await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
    await stage.stops(stage.start("one", copying()), /input has expired.*in-0/);
  }));

test("a new application, and one that was reset, start at what an old topic has left", () =>
  play(async (stage) => {
    await stage.create(3, "in");
    for (const partition of [0, 0, 1])
      await stage.producer.send({ topic: "in", partition, key: "a", value: "1" });
    await stage.admin.deleteRecords(
      [0, 1].map((partition) => ({ topic: "in", partition, beforeOffset: 1 })),
    );
    const { app } = stage.start("one", copying());
    await stage.until(() => offsetsOf(stage), [2, 1, 0]);
    await app.close();
    await resetApplication({ ...stage.options, applicationId: "app" });
    stage.start("one", copying());
    await stage.outputIs(1, 1);
  }));

test("a table can be added over an input that has only been empty", () =>
  play(async (stage) => {
    await stage.create(1, "in");
    const { app } = stage.start("one", copying());
    await stage.until(() => offsetsOf(stage), [0]);
    await app.close();
    await stage.send("in", "a", 1);
    const topology = new Topology();
    topology.table(numbers("in")).toStream().to(numbers("out"));
    stage.start("one", topology);
    await stage.outputIs(1);
  }));

test("an old topic can be added to the topology, although it grew after the application began", () =>
  play(async (stage) => {
    await stage.create(1, "in", "old");
    const { app } = stage.start("one", copying());
    await stage.until(() => offsetsOf(stage), [0]);
    await app.close();
    await stage.admin.createPartitions({ topic: "old", partitions: 2 });
    for (const value of ["1", "2"])
      await stage.producer.send({ topic: "old", partition: 1, value });
    await stage.admin.deleteRecords([{ topic: "old", partition: 1, beforeOffset: 1 }]);
    const topology = copying();
    topology.stream(numbers("old")).to(numbers("out"));
    stage.start("one", topology);
    await stage.outputIs(2);
  }));

test("an application stops if a partition was added and lost records while it was cut off", () =>
  play(async (stage) => {
    await stage.create(1, "in");
    const running = stage.start("one", copying());
    await stage.until(() => offsetsOf(stage), [0]);
    const heal = stage.cutOff("one");
    await stage.admin.createPartitions({ topic: "in", partitions: 2 });
    await stage.producer.send({ topic: "in", partition: 1, value: "1" });
    await stage.admin.deleteRecords([{ topic: "in", partition: 1, beforeOffset: 1 }]);
    heal();
    await stage.stops(running, /input has expired.*in-1/);
  }));

test("an application stops if a partition that 0.6.0 left without an offset has lost records", () =>
  play(async (stage) => {
    await stage.create(2, "in");
    const metadata = "streams/1 : :0 : : :";
    await stage.admin.alterGroupOffsets("app", [
      { topic: "in", partition: 0, offset: 0, metadata },
    ]);
    await stage.producer.send({ topic: "in", partition: 1, value: "1" });
    await stage.admin.deleteRecords([{ topic: "in", partition: 1, beforeOffset: 1 }]);
    await stage.stops(stage.start("one", copying()), /input has expired.*in-1/);
  }));

test.each([0, 1])("an input that was created again during a stop has lost %i records", (lost) =>
  play(async (stage) => {
    const topology = new Topology();
    const both = topology.stream(numbers("in")).merge(topology.stream(numbers("more")));
    both.aggregate("sums", SUM).toStream().to(numbers("out"));
    await stage.create(1, "in", "more");
    const { app } = stage.start("one", topology);
    await stage.send("more", "a", 0);
    await stage.send("in", "a", 1);
    await stage.outputIs(0, 1);
    await app.close();
    await stage.admin.deleteTopics(["in"]);
    await stage.create(1, "in");
    for (const value of [2, 4]) await stage.send("in", "a", value);
    await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: lost }]);
    const one = stage.start("one", topology);
    await (lost ? stage.stops(one, /input has expired.*in-0/) : stage.outputIs(0, 1, 3, 7));
  }),
);

test("a reset removes the starts of an application that has committed nothing else", () =>
  play(async (stage) => {
    await stage.create(1, "in");
    const { app } = stage.start("one", copying());
    await stage.until(() => offsetsOf(stage), [0]);
    await app.close();
    for (const value of [1, 2]) await stage.send("in", "a", value);
    await stage.admin.deleteRecords([{ topic: "in", partition: 0, beforeOffset: 1 }]);
    await resetApplication({ ...stage.options, applicationId: "app" });
    stage.start("one", copying());
    await stage.outputIs(2);
  }));

test("the default retention holds the records of an input that a stopped application saw empty", () =>
  play(async (stage) => {
    await stage.create(1, "in", "unread");
    const { app } = stage.start("one", copying());
    await stage.sleep(10_000);
    await app.close();
    await stage.admin.createPartitions({ topic: "in", partitions: 2 });
    for (const partition of [0, 1])
      await stage.producer.send({ topic: "in", partition, value: "1" });
    await stage.producer.send({ topic: "unread", value: "1" });
    stage.advanceBrokerClock(30 * 86_400_000);
    const oldest = { topic: "unread", partition: 0, offset: "beginning" } as const;
    await stage.until(async () => (await stage.admin.listOffsets([oldest]))[0]?.offset, 1, 120_000);
    await stage.sleep(5_000);
    stage.start("one", copying());
    await stage.outputIs(1, 1);
  }));
