/** Timers before a window with `closeAfterIdleMs`. */
import { describe, expect, it } from "vitest";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

const NUMBERS = { key: codecs.string, value: codecs.json() };
const [input, out] = ["in", "out"].map((name) => topic(name, NUMBERS));

const PATHS = {
  directly: (stream) => stream,
  "after a keyBy": (stream) => stream.keyBy("k", () => "b", NUMBERS),
  "around a keyBy": (stream) =>
    stream.merge(stream.filter(() => false).keyBy("k", () => "b", NUMBERS)),
  "after another window": (stream) =>
    stream.window({ sizeMs: 100, graceMs: 0 }).count("first").final(),
};

describe.each(Object.entries(PATHS))("timers that reach the window %s", (_, path) => {
  it.each([
    ["fire once", 500, undefined, [2], [2]],
    ["are far ahead", 15_000, undefined, [], [1]],
    ["repeat", 500, 1_000, [4], [4, 5, 5, 5]],
  ])("and %s are never late", async (_how, afterMs, periodMs, whenIdle, atEnd) => {
    const topology = new Topology();
    const stream = topology.stream(input);
    const fired = stream.process("p", {
      state: NUMBERS.value,
      onRecord: (_value, { timestamp }) => ({ timerMs: timestamp + afterMs }),
      onTimer: ({ timestamp }) => ({ emit: [1], timerMs: periodMs && timestamp + periodMs }),
    });
    path(fired)
      .window({ sizeMs: 5_000, graceMs: 0, closeAfterIdleMs: 1_000 })
      .count("n")
      .final()
      .to(out);
    // A longer window beside the timers must not make theirs wait.
    stream.window({ sizeMs: 3_600_000, graceMs: 0, closeAfterIdleMs: 1_000 }).count("hourly");
    const driver = new TestDriver(topology, { partitions: 2 });
    const send = (timestamp) => driver.send(input, { key: "a", value: 1, timestamp });
    const read = async () => (await driver.read(out)).map(({ value }) => value.value);
    await send(1_000);
    await send(3_000);
    for (let second = 0; second < 20; second++) await driver.idle(1_000);
    expect(await read()).toEqual(whenIdle);
    await send(21_000);
    expect([[...whenIdle, ...(await read())], driver.dropped.late]).toEqual([atEnd, 0]);
  });
});

it.each([
  ["does not close its window early", { sizeMs: 5_000 }, [1_000, 4_000], [3]],
  ["does not keep its session open", { gapMs: 3_000 }, [1_000], [2]],
])("a timer's result %s", async (_, window, timestamps, counts) => {
  const topology = new Topology();
  topology
    .stream(input)
    .process("p", {
      state: NUMBERS.value,
      onRecord: (_value, { timestamp }) => ({ emit: [1], timerMs: timestamp + 2_500 }),
      onTimer: () => ({ emit: [1] }),
    })
    .window({ graceMs: 0, ...window, closeAfterIdleMs: 1_000 })
    .count("n")
    .final()
    .to(out);
  const driver = new TestDriver(topology);
  for (let timestamp = 1_000; timestamp < 10_000; timestamp += 500) {
    if (timestamps.includes(timestamp)) await driver.send(input, { key: "a", value: 1, timestamp });
    await driver.idle(500);
  }
  const results = (await driver.read(out)).map(({ value }) => value.value);
  expect([results, driver.dropped.late]).toEqual([counts, 0]);
});

it.each(Object.entries(PATHS))(
  "a short window does not wait for a long one that gets the same timer %s",
  async (_, path) => {
    const topology = new Topology();
    const fired = topology.stream(input).process("p", {
      state: NUMBERS.value,
      onRecord: () => ({ timerMs: 500 }),
      onTimer: ({ timestamp }) => ({ emit: [1], timerMs: timestamp + 1_000 }),
    });
    const results = path(fired);
    for (const sizeMs of [3_600_000, 5_000])
      results
        .window({ sizeMs, graceMs: 0, closeAfterIdleMs: 1_000 })
        .count(`n${sizeMs}`)
        .final()
        .to(out);
    const driver = new TestDriver(topology);
    await driver.send(input, { key: "a", value: 1, timestamp: 0 });
    for (let second = 0; second < 12; second++) await driver.idle(1_000);
    const counts = (await driver.read(out)).map(({ value }) => value.value);
    expect([counts, driver.dropped.late]).toEqual([[5, 5], 0]);
  },
);
