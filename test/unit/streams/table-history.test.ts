import { afterEach, expect, it, vi } from "vitest";
import { MemoryState } from "../../../src/streams/processor/memory-state.ts";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

const HOUR_MS = 3_600_000;
const NUMBERS = { key: codecs.string, value: codecs.json() };
const [input, rows, out] = ["in", "rows", "out"].map((name) => topic(name, NUMBERS));
const at = (hour) => ({ key: "a", value: hour, timestamp: hour * HOUR_MS });
const finals = (stream) =>
  stream
    .window({ sizeMs: 2 * HOUR_MS, graceMs: 0 })
    .count("n")
    .final();

afterEach(() => vi.restoreAllMocks());

/** Updates a table every hour, while its stream has only the records of `hours`. */
async function play(delay, hours) {
  const apply = vi.spyOn(MemoryState.prototype, "apply");
  const topology = new Topology();
  const table = topology.table(rows);
  delay(topology.stream(input), table)
    .join(table, (_, row) => row)
    .to(out);
  const driver = new TestDriver(topology);
  for (let hour = 0; hour < 200; hour++) {
    await driver.send(rows, at(hour));
    if (hours.includes(hour)) await driver.send(input, at(hour));
  }
  const versionsCount = () => {
    const stored = new Map(
      apply.mock.calls.flat(2).map(({ key, value }) => [key.toString("latin1"), value]),
    );
    return [...stored].filter(([key, value]) => key.startsWith("hv") && value !== null).length;
  };
  const quietCount = versionsCount();
  await driver.send(input, [at(190), at(1_000)]);
  expect(versionsCount()).toBe(0);
  return { quietCount, found: (await driver.read(out)).map(({ value }) => value) };
}

it.each([
  ["a window", finals],
  ["a window and a keyBy", (stream) => finals(stream).keyBy("k", () => "a", NUMBERS)],
  [
    "a loop",
    (stream, table) => finals(stream.join(table, Math.max).keyBy("k", () => "a", NUMBERS)),
  ],
])(
  "a quiet stream with %s keeps a day of rows, and those of its pending results",
  async (_, delay) => {
    for (const hours of [[], [5], [5, 6, 90]]) {
      const { found, quietCount } = await play(delay, hours);
      expect(found).toEqual([...hours, 190]);
      expect(quietCount).toBeLessThan(35);
    }
  },
);

it("a timer finds the row of its time, however long its stream was quiet", async () => {
  const { found } = await play(
    (stream) =>
      stream.process("p", {
        state: NUMBERS.value,
        onRecord: (hour) => (hour === 5 ? { state: 1, timerMs: 50 * HOUR_MS + 1 } : {}),
        onTimer: () => ({ emit: [1] }),
      }),
    [5],
  );
  expect(found).toEqual([50]);
});
