/** Clocks that were ahead long ago, which the wall clock no longer shows. */
import { expect, test } from "vitest";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

const [input, output] = ["in", "out"].map((name) =>
  topic(name, { key: codecs.string, value: codecs.json() }),
);
const START_MS = Date.UTC(2025, 0, 1);
const FAST_MS = 600_000;

/** Each key reports once a second, by a clock that is off by its number. */
function reports(seconds: number, offsetsMs: Record<string, number>) {
  return Array.from({ length: seconds }, (_, second) =>
    Object.entries(offsetsMs).map(([key, offsetMs]) => ({
      key,
      value: key,
      timestamp: START_MS + 1_000 * second + offsetMs,
    })),
  ).flat();
}

async function replay(records, graceMs = 5_000) {
  const topology = new Topology();
  topology.stream(input).window({ sizeMs: 10_000, graceMs }).count("n").toStream().to(output);
  const driver = new TestDriver(topology);
  await driver.send(input, records);
  const kept = Map.groupBy(driver.kept, ({ reason, value }) => `${reason} ${value}`);
  return {
    counted: (await driver.read(output)).length,
    kept: Object.fromEntries([...kept].map(([name, { length }]) => [name, length])),
  };
}

test("a fast clock harms only itself, wherever a fetch ends", async () => {
  // Five records a second put the fast one last in each read of 2,000.
  const records = reports(1_000, { a: 0, b: 0, c: 0, d: 0, fast: FAST_MS });
  expect(await replay(records.slice(0, -1))).toEqual({
    counted: 4_000,
    kept: { 'wrong-time "fast"': 999 },
  });
});

test("a fast clock is wrong in the first record, and in a burst", async () => {
  const records = [...reports(200, { fast: FAST_MS }), ...reports(10, { a: 0, b: 0 })];
  expect(await replay(records)).toEqual({ counted: 20, kept: { 'wrong-time "fast"': 200 } });
});

test("a pause of all keys is no wrong time", async () => {
  const records = [0, FAST_MS, 100 * FAST_MS].flatMap((ms) => reports(1, { a: ms, b: ms, c: ms }));
  expect(await replay(records)).toEqual({ counted: 9, kept: {} });
});

test("one device that uploads old reports outvotes nobody", async () => {
  const records = [...reports(1, { a: 0, b: FAST_MS }), ...reports(50, { offline: 0 })];
  expect(await replay(records)).toEqual({ counted: 2, kept: { 'late "offline"': 50 } });
});

test("disorder within the grace is no wrong time", async () => {
  const records = reports(10, { ahead: FAST_MS, a: 0, b: 0 });
  expect(await replay(records, FAST_MS)).toEqual({ counted: 30, kept: {} });
});
