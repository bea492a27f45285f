/** What an application reports of its held records. */
import { expect, test } from "vitest";
import { codecs, type Stream, Topology } from "../../src/streams/index.ts";
import {
  KEPT,
  numbers,
  type Stage,
  SUM,
  streamsScenario,
} from "../../tools/sim/scenarios/streams/stage.ts";

type Numbers = Stream<string, number>;

const START_MS = Date.UTC(2025, 11, 31, 23);
const NUMBERS = { key: codecs.string, value: codecs.json<number>() };
const COPIES = { deadLetter: { topic: "out" } };

/** The input has the values 9, 1, 2 and 10, each at that second. `moved` is its empty `keyBy`. */
async function play(
  build: (input: Numbers, moved: Numbers) => unknown,
  script: (stage: Stage, topology: Topology) => Promise<void>,
): Promise<void> {
  const topology = new Topology();
  const input = topology.stream(numbers("in"));
  build(
    input,
    input.filter(() => false).keyBy("moved", () => "a", NUMBERS),
  );
  const { failure } = await streamsScenario("held", "held records", async (stage) => {
    await stage.create(2, "in");
    for (const value of [9, 1, 2, 10]) await stage.send("in", "a", value, START_MS + value * 1_000);
    await script(stage, topology);
  }).run();
  expect(failure?.message).toBeUndefined();
}

function add(sum: number, value: number): number {
  if (value < 9) throw new Error("too small");
  return sum;
}

const REJECTING = {
  failed: (input: Numbers, name: string): unknown => input.aggregate(name, { ...SUM, add }),
  late: (input: Numbers, name: string): unknown =>
    input.window({ sizeMs: 10, graceMs: 0 }).count(name),
};

test.each(Object.entries(REJECTING))("a %s record is copied once", (kind, reject) =>
  play(
    (input, moved) => {
      reject(
        input.filter((value) => value === 1),
        "direct",
      );
      const parts = input.flatMap((value) => Array<number>(50).fill(value)).merge(moved);
      for (const name of ["one", "two"]) reject(parts, name);
      const later = parts.merge(moved.keyBy("again", () => "a", NUMBERS));
      reject(later, "later");
      later.aggregate("sums", SUM);
    },
    async (stage, topology) => {
      const running = stage.start("one", topology, COPIES);
      await stage.until(() => running.get("a"), 1_100);
      const name = kind === "late" ? KEPT : "out";
      const kept = kind === "late" ? await stage.watchKept() : undefined;
      await stage.send(name, "a", 0);
      await stage.until(() => kept?.map(({ value }) => Number(value)) ?? stage.output, [1, 2, 0]);
    },
  ),
);

test("a crash between two steps that reject a record repeats no dead letter", () => {
  let isStuck = true;
  return play(
    (input, moved) => {
      REJECTING.failed(input.merge(moved), "first");
      const later = input
        .merge(moved.keyBy("again", () => "a", NUMBERS))
        .aggregate("later", SUM)
        .toStream()
        .mapAsync((sum) => (isStuck ? new Promise<number>(() => undefined) : Promise.resolve(sum)));
      REJECTING.failed(
        later.map((sum) => (sum === 10 || sum === 12 ? 0 : sum)),
        "second",
      );
    },
    async (stage, topology) => {
      stage.start("one", topology, COPIES);
      await stage.outputIs(1, 2);
      isStuck = false;
      const running = stage.start("one", topology, COPIES);
      await stage.until(() => running.get("a", "later"), 22);
      await stage.send("out", "a", 0);
      await stage.outputIs(1, 2, 0);
    },
  );
});

test("a record that is released early keeps its dead letter", () =>
  play(
    (input, moved) =>
      REJECTING.failed(
        input.map((value) => (value === 11 ? (Object(value) as number) : -value)).merge(moved),
        "n",
      ),
    async (stage, topology) => {
      await stage.leaveOpen("in", [1]);
      const { app } = stage.start("one", topology, COPIES);
      await stage.until(() => app.status().records.processed, 4);
      await stage.send("in", "a", 11);
      await stage.outputIs(9, 1, 2, 10);
    },
  ));

test("a window's held result counts as lag", () =>
  play(
    (input, moved) =>
      input
        .window({ sizeMs: 10, graceMs: 0 })
        .count("n")
        .final()
        .map(({ value }) => value)
        .merge(moved)
        .aggregate("sums", SUM),
    async (stage, topology) => {
      const abort = await stage.leaveOpen("in", [1]);
      const { app } = stage.start("one", topology);
      const lag = (): unknown =>
        app.status().tasks.find(({ partition }) => partition === 0)?.inputs[0]?.lag;
      await stage.until(() => [app.status().records.processed, lag()], [4, 1]);
      await abort();
      await stage.until(lag, 0);
    },
  ));

test.each(["direct", "moved", "both"] as const)(
  "idleness closes a window after the one that feeds it: %s",
  (path) =>
    play(
      (input) => {
        const first = input
          .window({ sizeMs: 10, graceMs: 0, closeAfterIdleMs: 3_000 })
          .count("first")
          .final();
        const ones = first.map(({ value }) => value);
        const moved = ones.keyBy("again", () => "a", NUMBERS);
        const paths = { direct: ones, moved, both: path === "both" ? ones.merge(moved) : ones };
        paths[path]
          .window({ sizeMs: 1_500, graceMs: 0, closeAfterIdleMs: 1_000 })
          .count("second")
          .final()
          .map(({ value }) => value)
          .to(numbers("out"));
      },
      async (stage, topology) => {
        stage.start("one", topology);
        await stage.outputIs(path === "both" ? 4 : 2);
      },
    ),
);
