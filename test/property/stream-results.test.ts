import { expect, it } from "vitest";
import * as library from "../../src/streams/index.ts";
import { batchResults } from "../../tools/streams/batch.ts";
import { type Case, INPUTS_OF, mix } from "../../tools/streams/case.ts";
import { differenceOf } from "../../tools/streams/compare.ts";
import { randomCase, withTiming } from "../../tools/streams/generate.ts";
import { checkOnDriver } from "../../tools/streams/on-driver.ts";

const cases = Array.from({ length: 300 }, (_, index) => randomCase(index + 1));

it("random topologies on the test driver give the batch results", async () => {
  for (const given of cases) {
    const replay = `npm run streams -- --from ${given.seed} --seeds 1`;
    expect(await checkOnDriver(withTiming(given)).catch(String), replay).toBeUndefined();
  }
});

it.each([
  ["a join of tables stays in order if a looped stream looks one of them up", 34_949],
  ["a join of tables stays in order if one is also joined after a loop", 35_014],
  ["an out-of-order record finds the same row on both sides of a loop", 37_861],
  ["of two lookups that form a circle, the one outside the loop stays exact", 51_001],
  ["a lookup after a loop does not see a window that closes later", 49_357],
  ["both sides of a loop keep their order in a second keyBy", 38_392],
  ["a join of tables has exact updates if one table is read in a later stage", 87_194],
])("%s", async (_title, seed) => {
  expect(await checkOnDriver(randomCase(seed)).catch(String)).toBeUndefined();
});

it("hopping windows on both sides of a loop join alike, live and from a backlog", async () => {
  const { codecs, TestDriver, Topology, topic } = library;
  const text = { key: codecs.string, value: codecs.string };
  const [input, output] = [topic("input", text), topic("output", text)];
  const run = async (isBacklog) => {
    const topology = new Topology();
    const records = topology.stream(input);
    const finals = (stream, name) =>
      stream.window({ sizeMs: 300, advanceMs: 100, graceMs: 0 }).count(name).final();
    finals(
      records.keyBy("same", (_value, { key }) => key, text),
      "after",
    )
      .join(finals(records, "before").count("closed"), ({ endMs }, closed) => `${endMs}: ${closed}`)
      .to(output);
    const driver = new TestDriver(topology);
    if (isBacklog) await driver.pause();
    await driver.send(input, { key: "a", value: "", timestamp: 1_050 });
    for (let timestamp = 1_100; timestamp < 2_000; timestamp += 50)
      await driver.send(input, { key: "b", value: "", timestamp });
    await driver.resume();
    return (await driver.read(output)).filter(({ key }) => key === "a").map(({ value }) => value);
  };
  for (const isBacklog of [false, true])
    expect(await run(isBacklog)).toEqual(["1100: 1", "1200: 2", "1300: 3"]);
});

it.each([
  [1_459, null],
  [1_460, null],
  [1_461, 1],
])("with a result due at 1460 before a keyBy, a held lookup at %i finds %s", async (atMs, row) => {
  const given: Case = {
    seed: 1,
    partitions: 1,
    steps: [
      { name: "orders", kind: "stream", inputs: [] },
      { name: "payments", kind: "stream", inputs: [] },
      {
        name: "paid",
        kind: "streamJoin",
        inputs: ["orders", "payments"],
        spanMs: 20,
        graceMs: 30,
        isLeft: true,
      },
      { name: "all", kind: "keyBy", inputs: ["paid"], keys: 1 },
      { name: "counts", kind: "count", inputs: ["all"] },
      { name: "lookup", kind: "tableJoin", inputs: ["orders", "counts"], isLeft: true },
    ],
    records: [
      { topic: "orders", key: "k1", value: 1, atMs: 1_409 },
      { topic: "orders", key: "k0", value: 2, atMs },
    ],
  };
  expect(batchResults(given).get("lookup")).toMatchObject({
    defined: "all",
    events: [{ value: mix(1, null) }, { value: mix(2, row) }],
  });
  // The seed decides whether the records arrive one by one or as a backlog.
  for (let seed = 1; seed <= 8; seed++) await checkOnDriver({ ...given, seed });
});

it("random topologies around a loop give the batch results", async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const replay = `npm run streams -- --loops --from ${seed} --seeds 1`;
    expect(
      await checkOnDriver(withTiming(randomCase(seed, true))).catch(String),
      replay,
    ).toBeUndefined();
  }
});

it.each([2_621, 4_408])(
  "no later record overtakes one with the time at which its input was idle (%i)",
  async (seed) => {
    expect(await checkOnDriver(randomCase(seed, true)).catch(String)).toBeUndefined();
  },
);

it("a seed that draws three nested self-joins gets only two", () => {
  expect(randomCase(11_020).steps.filter(({ kind }) => kind === "streamJoin")).toHaveLength(2);
});

it("the batch computation defines the results of most steps of every kind", () => {
  const steps = cases.flatMap((given) => {
    const expected = batchResults(given);
    return given.steps.map(({ kind, name }) => ({ kind, ...expected.get(name)! }));
  });
  for (const kind of Object.keys(INPUTS_OF)) {
    const own = steps.filter((step) => step.kind === kind);
    const compared = own.filter(
      ({ defined, events }) => defined !== "nothing" && events.length > 0,
    );
    expect(compared.length / own.length, kind).toBeGreaterThan(0.7);
  }
});

it("the comparison notices a missing, a repeated and a changed result", () => {
  const given = cases[0]!;
  const expected = batchResults(given);
  const [first, ...rest] = [...expected].flatMap(([step, { events }]) =>
    events.map((event) => ({ step, ...event })),
  );
  expect(differenceOf(given, expected, [first!, ...rest])).toBeUndefined();
  for (const wrong of [
    [],
    [first!, first!],
    [{ ...first!, value: -1 }],
    [{ ...first!, atMs: -1 }],
  ]) {
    expect(differenceOf(given, expected, [...wrong, ...rest])).toMatch(/^stream0 lacks/);
  }
});
