/** Deployments that change a step while its results are pending. */
import { expect, test } from "vitest";
import { codecs, type Stream, Topology } from "../../src/streams/index.ts";
import { numbers, type Stage, streamsScenario } from "../../tools/sim/scenarios/streams/stage.ts";

type Numbers = Stream<string, number>;
type Sent = readonly [topic: string, value: number, afterMs: number];

const START_MS = Date.UTC(2025, 11, 31, 23);
const NUMBERS = { key: codecs.string, value: codecs.json<number>() };
const PAIRS = { name: "n", withinMs: 1_000, graceMs: 0, left: NUMBERS.value, right: NUMBERS.value };

async function play(script: (stage: Stage) => Promise<void>): Promise<void> {
  const { failure } = await streamsScenario("deployment", "a deployment", async (stage) => {
    await stage.create(1, "in", "other", "more");
    await script(stage);
  }).run();
  expect(failure?.message).toBeUndefined();
}

function writing(build: (input: Numbers, topology: Topology) => Numbers): Topology {
  const topology = new Topology();
  build(topology.stream(numbers("in")), topology).to(numbers("out"));
  return topology;
}

/** Runs one version until it has processed the records. Returns how many were late. */
async function deploy(stage: Stage, topology: Topology, ...records: Sent[]): Promise<number> {
  for (const [topic, value, afterMs] of records)
    await stage.send(topic, "a", value, START_MS + afterMs);
  const running = stage.start("one", topology);
  await stage.until(
    () => running.error ?? running.app.status().records.processed >= records.length,
    true,
  );
  await running.app.close();
  return running.app.status().records.droppedLate;
}

function counts(input: Numbers, window: { sizeMs: number; graceMs: number }): Numbers {
  return input
    .window(window)
    .count("n")
    .final()
    .map(({ value }) => value);
}

const pair = (one: number, other: number | null): number => one * 10 + (other ?? 0);

const HOLDING = {
  window: (input: Numbers, graceMs: number): Numbers => counts(input, { sizeMs: 1_000, graceMs }),
  session: (input: Numbers, graceMs: number): Numbers =>
    input
      .window({ gapMs: 1_000, graceMs })
      .count("n")
      .final()
      .map(({ value }) => value ?? 0),
  leftJoin: (input: Numbers, graceMs: number): Numbers =>
    input.leftJoin(
      input.filter(() => false),
      () => 1,
      { ...PAIRS, graceMs },
    ),
};

test.each(Object.entries(HOLDING))("a longer grace reopens no %s", (_, hold) =>
  play(async (stage) => {
    const version = (graceMs: number): Topology => writing((input) => hold(input, graceMs));
    await deploy(stage, version(0), ["in", 1, 100], ["in", 1, 5_000]);
    expect(await deploy(stage, version(9_000), ["in", 1, 200], ["in", 1, 9_000])).toBe(1);
    expect(await deploy(stage, version(9_000), ["in", 1, 300], ["in", 1, 7_000])).toBe(1);
    await deploy(stage, version(0), ["in", 1, 50_000]);
    await stage.outputIs(1, 1, 1, 1);
  }),
);

test.each(Object.entries(HOLDING))(
  "a %s before a lookup finds its rows after a shorter grace",
  (_, hold) =>
    play(async (stage) => {
      const version = (graceMs: number): Topology =>
        writing((input, topology) =>
          hold(input, graceMs).join(topology.table(numbers("other")), pair),
        );
      await deploy(
        stage,
        version(9_000),
        ["other", 1, 0],
        ["in", 1, 100],
        ["other", 2, 200],
        ["in", 1, 5_000],
      );
      await deploy(stage, version(0), ["in", 1, 50_000]);
      await stage.outputIs(11, 12);
    }),
);

test.each(Object.entries(HOLDING))(
  "a rollback of a grace makes no result of a %s late",
  (_, hold) =>
    play(async (stage) => {
      const version = (graceMs: number, isBroken = false): Topology =>
        writing((input) =>
          hold(input, graceMs)
            .keyBy("moved", () => "a", NUMBERS)
            .map((value) => {
              if (isBroken) throw new Error("a bug");
              return value;
            })
            .window({ sizeMs: 2_000, graceMs: 0 })
            .count("later")
            .final()
            .map(({ value }) => value),
        );
      await deploy(stage, version(0), ["in", 1, 100]);
      await deploy(stage, version(9_000), ["in", 1, 1_500], ["in", 1, 7_000]);
      // The pending results stay in the repartition topic, so the next start needs the delay too.
      await stage.stops(stage.start("one", version(0, true)), /a bug/);
      await stage.send("in", "a", 1, START_MS + 50_000);
      stage.start("one", version(0));
      await stage.outputIs(2, 1);
    }),
);

test("a join that was a leftJoin emits no record without a partner", () =>
  play(async (stage) => {
    const before = writing((input, all) =>
      input.leftJoin(all.stream(numbers("other")), pair, PAIRS),
    );
    const after = writing((input, all) => input.join(all.stream(numbers("other")), pair, PAIRS));
    await deploy(stage, before, ["in", 1, 0]);
    await deploy(stage, after, ["in", 2, 5_000], ["other", 3, 5_000]);
    await stage.outputIs(23);
  }));

test("a join of streams refuses swapped sides, and accepts an added input", () =>
  play(async (stage) => {
    const before = writing((input, all) => input.join(all.stream(numbers("other")), pair, PAIRS));
    const swapped = writing((input, all) => all.stream(numbers("other")).join(input, pair, PAIRS));
    const wider = writing((input, all) =>
      all
        .stream(numbers("more"))
        .merge(input)
        .join(all.stream(numbers("other")), pair, PAIRS),
    );
    await deploy(stage, before, ["in", 1, 0]);
    await stage.send("in", "a", 2, START_MS);
    const refused = stage.start("one", swapped);
    await stage.stops(refused, /"n" holds the records of in on its left side/);
    await deploy(stage, wider, ["other", 3, 1], ["more", 4, 2]);
    stage.start("one", wider);
    await stage.outputIs(13, 23, 43);
  }));

const odd = (input: Numbers): Numbers => input.filter((value) => value % 2 === 1);
const even = (input: Numbers): Numbers => input.filter((value) => value % 2 === 0);
const mapped = (input: Numbers): Numbers => input.map((value) => value);
const stored = (input: Numbers): Numbers =>
  input.process("kept", { state: NUMBERS.value, onRecord: (value) => ({ emit: [value] }) });

test.each([
  ["steps", mapped, even, /of \(source "in", filter, map\) on its left side/],
  ["stores", stored, (input: Numbers) => mapped(even(input)), /of process "kept" on its left side/],
])("a swap of two sides from one topic shows in their %s", (_, step, newLeft, error) =>
  play(async (stage) => {
    const before = writing((input) => step(odd(input)).join(even(input), pair, PAIRS));
    const swapped = writing((input) => newLeft(input).join(step(odd(input)), pair, PAIRS));
    const longer = writing((input) => {
      const definedFirst = mapped(even(input));
      return step(odd(input)).join(definedFirst, pair, PAIRS);
    });
    await deploy(stage, before, ["in", 1, 0]);
    await stage.stops(stage.start("one", swapped), error);
    await deploy(stage, longer, ["in", 2, 1]);
    await deploy(stage, longer, ["in", 4, 2]);
    await stage.outputIs(12, 14);
  }),
);

test.each([false, true])(
  "a join finds its earlier rows after its loop is gone (beside a delayed join: %s)",
  (hasDelayed) =>
    play(async (stage) => {
      const version = (isLoop: boolean): Topology =>
        writing((input, topology) => {
          const table = topology.table(numbers("other"));
          const moved = (isLoop ? input.join(table, (value) => value) : input).keyBy(
            "moved",
            () => "a",
            NUMBERS,
          );
          if (hasDelayed) HOLDING.window(moved, 0).join(table, pair);
          return moved.join(table, (value, row) => {
            if (isLoop) throw new Error("a bug");
            return pair(value, row);
          });
        });
      for (const value of [1, 2, 3]) {
        await stage.send("other", "a", value, START_MS + value * 100);
        await stage.send("in", "a", value, START_MS + value * 100 + 50);
      }
      await stage.stops(stage.start("one", version(true)), /a bug/);
      stage.start("one", version(false));
      await stage.outputIs(11, 22, 33);
    }),
);

const fail = (): number => {
  throw new Error("a bug");
};

/** The first version fails after its holding step, so it leaves three records held. */
async function leaveHeld(stage: Stage, broken: Topology): Promise<void> {
  for (const value of [1, 2, 3]) await stage.send("in", "a", value, START_MS + value * 1_000);
  await stage.stops(stage.start("one", broken), /a bug/);
}

test("held records reach their window in time after its loop is gone", () =>
  play(async (stage) => {
    const version = (isLoop: boolean): Topology =>
      writing((input) => {
        const moved = input.keyBy("moved", () => "b", NUMBERS);
        return (isLoop ? input.merge(moved) : input)
          .window({ sizeMs: 10, graceMs: 0 })
          .aggregate("n", { initial: () => 0, add: isLoop ? fail : pair, value: NUMBERS.value })
          .final()
          .map(({ value }) => value);
      });
    await leaveHeld(stage, version(true));
    await stage.send("in", "a", 4, START_MS + 50_000);
    stage.start("one", version(false));
    await stage.outputIs(1, 2, 3);
  }));

test("held records find their lookup behind an added one, and are never discarded with it", () =>
  play(async (stage) => {
    const version = (joiner: typeof pair | undefined, addedCount: number): Topology =>
      writing((input) => {
        const table = input.keyBy("moved", () => "a", NUMBERS).count("n");
        for (let at = 0; at < addedCount; at++) input.leftJoin(table, pair).to(numbers("more"));
        return joiner ? input.leftJoin(table, joiner) : input;
      });
    await leaveHeld(stage, version(fail, 0));
    await stage.stops(
      stage.start("one", version(undefined, 2)),
      /"n" holds records for a step before "out"/,
    );
    stage.start("one", version(pair, 1));
    await stage.outputIs(10, 21, 32);
  }));
