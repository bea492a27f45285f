import { beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";
import {
  codecs,
  type Stream,
  TestDriver,
  Topology,
  topic,
} from "../../../src/streams/topology/index.ts";

const TEXT = { key: codecs.string, value: codecs.string };
const input = topic("in", TEXT);
const other = topic("other", TEXT);
const output = topic("out", { key: codecs.string, value: codecs.json() });
const at = (...times: number[]) => times.map((timestamp) => ({ key: "é", value: "ü", timestamp }));
const values = async (driver: TestDriver) => (await driver.read(output)).map(({ value }) => value);

let topology: Topology;
let stream: Stream<string, string>;
beforeEach(() => {
  topology = new Topology();
  stream = topology.stream(input);
});

describe("queries", () => {
  it("read tables, windows that are open or kept, and open sessions", async () => {
    const total = stream.count("total");
    const windows = stream.window({ sizeMs: 10, graceMs: 0, keepClosedMs: 10 }).count("windows");
    const sessions = stream.window({ gapMs: 2, graceMs: 15 }).count("sessions");
    const driver = new TestDriver(topology);
    await driver.send(input, at(1, 11, 12, 25));
    expect([await driver.query(total).get("é"), await driver.query(total).get("x")]).toEqual([
      4,
      undefined,
    ]);
    const kept = { startMs: 10, endMs: 20, value: 2 };
    const open = { startMs: 20, endMs: 30, value: 1 };
    expect(await driver.query(windows).get("é")).toEqual([kept, open]);
    expect(await driver.query(windows).get("é", { fromMs: 19, toMs: 19 })).toEqual([kept]);
    expect(await driver.query(windows).get("é", { fromMs: 99 })).toEqual([]);
    expect(await driver.query(sessions).get("é", { toMs: 24 })).toEqual([
      { startMs: 11, endMs: 12, value: 2 },
    ]);
  });

  it("refuse a range of too many windows", async () => {
    const windows = stream.window({ sizeMs: 1, graceMs: 1e12 }).count("windows");
    const driver = new TestDriver(topology);
    await driver.send(input, at(1e9));
    await expect(driver.query(windows).get("é")).rejects.toThrow("expected at most 100000");
  });
});

describe("time", () => {
  it.each([{ sizeMs: 1_000 }, { gapMs: 899 }])(
    "closes a quiet partition's window of %o",
    async (size) => {
      stream
        .window({ graceMs: 0, closeAfterIdleMs: 200, ...size } as never)
        .count("s")
        .final()
        .to(output);
      const driver = new TestDriver(topology);
      await driver.send(input, at(100));
      await driver.idle(800);
      expect(await values(driver)).toEqual([]);
      await driver.idle(100);
      expect(await values(driver)).toMatchObject([{ value: 1 }]);
      await driver.idle(1e9);
      await driver.send(input, at(50, 1_000));
      expect(driver.dropped).toEqual({ late: 1, null: 0 });
    },
  );

  it("drops and counts a join's input that is later than withinMs and the grace", async () => {
    const options = {
      name: "s",
      withinMs: 50,
      graceMs: 5,
      left: codecs.string,
      right: codecs.string,
    };
    stream.join(topology.stream(other), () => "pair", options).to(output);
    const driver = new TestDriver(topology);
    await driver.send(other, at(120));
    await driver.send(input, [...at(70, 65, 64), { value: "no key" }]);
    expect([await values(driver), driver.dropped]).toEqual([["pair"], { late: 1, null: 1 }]);
  });

  it("fires, replaces and cancels timers, and skips the periods that time jumps over", async () => {
    stream
      .process("s", {
        state: codecs.string,
        onRecord: (value, { timestamp }) =>
          value === "stop" ? { timerMs: null } : { state: "", timerMs: timestamp + 10 },
        onTimer: ({ state, timestamp }) => ({ emit: [state], timerMs: timestamp + 10 }),
      })
      .to(output);
    const driver = new TestDriver(topology);
    const stop = (key: string, timestamp: number) => ({ key, value: "stop", timestamp });
    await driver.send(input, [...at(0, 5), stop("b", 15), stop("é", 1e11), stop("b", 2e11)]);
    expect(await driver.read(output)).toEqual(
      [15, 25].map((timestamp) => ({ key: "é", value: "", timestamp })),
    );
  });
});

describe("values", () => {
  it("lets add modify its aggregate without changing earlier updates", async () => {
    const add = (times: number[], _: string, { timestamp }: { timestamp: number }): number[] => {
      times.push(timestamp);
      return times;
    };
    stream
      .aggregate("s", { initial: () => [], add, value: codecs.json<number[]>() })
      .toStream()
      .to(output);
    const driver = new TestDriver(topology);
    await driver.send(input, at(1, 2));
    expect(await values(driver)).toEqual([[1], [1, 2]]);
  });

  it("waits for async codecs, and tells them their topics", async () => {
    const seen = new Set<string>();
    const slow = codecs.of<string>(
      async (text, context) => seen.add(context.topic) && text,
      async (bytes) => String(bytes),
    );
    stream
      .keyBy("by", (value) => value, { key: slow, value: slow })
      .window({ sizeMs: 10, graceMs: 0 })
      .aggregate("s", { initial: () => "", add: (sum, value) => sum + value, value: slow })
      .final()
      .to(output);
    const driver = new TestDriver(topology);
    await driver.send(input, at(1, 2, 10));
    expect(await driver.read(output)).toMatchObject([{ key: "ü", value: { value: "üü" } }]);
    expect([...seen]).toEqual(["test-by-repartition", "test-s-changelog"]);
  });

  it("stops at a record that its schema refuses, and stays stopped", async () => {
    const checked = topic("checked", { key: codecs.string, value: codecs.json(z.number().min(1)) });
    topology.stream(checked).to(output);
    const driver = new TestDriver(topology);
    await expect(driver.send(checked, { value: 0 })).rejects.toThrow("does not match the schema");
    await expect(driver.send(checked, { value: 1 })).rejects.toThrow("offset 0 of checked-0");
  });

  it("keeps the input's order when two branches write one topic", async () => {
    for (const name of "ab") stream.map((_, { timestamp }) => name + timestamp).to(output);
    const driver = new TestDriver(topology);
    await driver.send(input, at(1, 2));
    expect(await values(driver)).toEqual(["a1", "b1", "a2", "b2"]);
  });
});

it.each<[string, () => unknown]>([
  ["no other store", () => [stream.count("s"), stream.count("s")]],
  ["no other keyBy", () => stream.keyBy("k", String, TEXT).keyBy("k", String, TEXT)],
  ["reuse its stream", () => topology.table(input)],
  ['name is "a b"', () => stream.count("a b")],
  ['topic is "out"; expected the result of topic(', () => stream.to("out" as never)],
  [
    "value is a function; expected a codec",
    () => topic("t", { ...TEXT, value: codecs.json as never }),
  ],
  ["sizeMs is 0", () => stream.window({ sizeMs: 0 })],
  ['the window is "grace"', () => stream.window({ sizeMs: 1, grace: 1 } as never)],
  [
    "advanceMs is 1; expected 60 to 60000",
    () => stream.window({ sizeMs: 60_000, graceMs: 0, advanceMs: 1 }),
  ],
  ["only mapAsync", () => stream.map(async () => 1)],
  ["different topologies", () => stream.merge(new Topology().stream(other))],
  ["different topologies", () => stream.join(new Topology().globalTable(other), String)],
  ["name, withinMs, graceMs", () => stream.join(stream as never, String)],
  ["has no input", () => new TestDriver(new Topology())],
  ["of this topology", () => new TestDriver(topology).query(new Topology().table(other))],
  ["the topology reads: in", () => new TestDriver(topology).send(other, [])],
])("names a mistake: %s", async (message, mistake) => {
  await expect(async () => mistake()).rejects.toThrow(message);
});

it("describes itself as a Mermaid flowchart", () => {
  stream.join(topology.globalTable(other), String).keyBy("k", String, TEXT).count("counts");
  expect(topology.describe().split("\n  ")).toEqual([
    "flowchart TB",
    'topic0[["in"]]',
    'topic1[["other"]]',
    'topic2[["k (repartition)"]]',
    'step1("join")',
    'step2("keyBy")',
    'step5[("aggregate: counts")]',
    "topic0 --> step1",
    "topic1 -. global .-> step1",
    "step1 --> step2",
    "step2 --> topic2",
    "topic2 --> step5",
  ]);
});
