/** One input arrives after the others have moved event time past its records. */
import { describe, expect, it } from "vitest";
import { RecentKeys } from "../../../src/streams/core/recent-keys.ts";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/index.ts";
import { StreamTask } from "../../support/stream-task.ts";

const TEXT = { key: codecs.string, value: codecs.string };
const [left, right, out] = ["l", "r", "out"].map((name) => topic(name, TEXT));
const JOIN = { name: "pairs", withinMs: 60, graceMs: 5, left: TEXT.value, right: TEXT.value };
const pair = (one, other) => `${one}+${other}`;

/** In the script, l7 and r7 are records of time 7, d7 deletes a row, and t7 only moves time. */
async function run(build, script: string) {
  const topology = new Topology();
  build(
    topology.stream(left).filter((value) => value[0] !== "t"),
    topology,
  ).to(out);
  const driver = new TestDriver(topology);
  for (const word of script.split(" ")) {
    const record = {
      key: "a",
      value: word[0] === "d" ? null : word,
      timestamp: Number(word.slice(1)),
    };
    await driver.send("rd".includes(word[0]) ? right : left, record);
  }
  const results = (await driver.read(out)).map(({ value }) => value).join(" ");
  return [results, driver.dropped.late, driver.outOfOrder];
}

describe("a join of streams", () => {
  it.each([
    ["leftJoin", "l100 t165 r101", "l100+r101", 0],
    ["leftJoin", "l100 t166 r101", "l100+null", 1],
    ["leftJoin", "l100 r101 t200 r160", "l100+r101 l100+r160", 0],
    ["leftJoin", "r100 t225 l160", "l160+r100", 0],
    ["leftJoin", "r100 t226 l160", "", 1],
    ["leftJoin", "t165 l100", "l100+null", 0],
    ["leftJoin", "l160 t200 r100", "l160+r100", 1],
    ["join", "l100 t225 r160", "l100+r160", 0],
    ["join", "l100 t226 r160", "", 1],
    ["join", "t160 r100 l100", "l100+r100", 0],
  ])("%s of %s gives '%s', with %i late", async (kind, script, results, late) => {
    const build = (stream, topology) => stream[kind](topology.stream(right), pair, JOIN);
    expect(await run(build, `${script} t999`)).toEqual([results, late, 0]);
  });

  it("passes a slow pair to the window after a leftJoin", async () => {
    const build = (stream, topology) =>
      stream
        .leftJoin(topology.stream(right), pair, JOIN)
        .window({ sizeMs: 1, graceMs: 0 })
        .count("n")
        .final()
        .map(({ startMs }) => `${startMs}`);
    expect(await run(build, "l100 t165 r100 t999")).toEqual(["100", 0, 0]);
  });

  it("does not report a record as unmatched whose partner an earlier deployment deleted", async () => {
    const joining = (withinMs) => {
      const topology = new Topology();
      const stream = topology.stream(left);
      const side = (name) => stream.filter((value) => value === name);
      side("l")
        .leftJoin(side("r"), pair, { ...JOIN, withinMs })
        .to(out);
      return topology;
    };
    const at = (value, timestamp) => ({ key: "a", value, timestamp });
    const task = new StreamTask(joining(10));
    task.add("l", [at("r", 100), at("t", 150)]);
    await task.drain();
    task.restart(joining(60));
    task.add("l", [at("l", 100), at("t", 999)], 2);
    const batches = await task.drain();
    expect(batches.flatMap(({ drops, outputs }) => [...drops, ...outputs])).toMatchObject([
      { reason: "late" },
    ]);
  });
});

it.each([
  ["r1 l2 r3 l3", "l2+r1 l3+r3", 0],
  ["l1 l2", "l1+null l2+null", 0],
  ["l1 l2 r3 r4", "l1+null l2+null", 2],
  ["r1 r5 l2", "l2+r5", 1],
  ["r1 d5 l2", "l2+null", 1],
  ["r1 l5 r2", "l5+r1", 1],
  ["r0 l5 r0", "l5+r0", 0],
])("a lookup of %s gives '%s', with %i out of order", async (script, results, count) => {
  const build = (stream, topology) => stream.leftJoin(topology.table(right), pair);
  expect(await run(build, script)).toEqual([results, 0, count]);
});

it.each([
  ["r1 l2 r3 t99", "1+r1", 0],
  ["l2 r3 t99", "1+null", 1],
  ["r1 l2 r100 r200 r300 r100000000 l150 t999", "1+r1 1+r300", 1],
])(
  "a lookup after a window of %s gives '%s', with %i out of order",
  async (script, results, count) => {
    const build = (stream, topology) =>
      stream
        .window({ sizeMs: 10, graceMs: 0 })
        .count("n")
        .final()
        .leftJoin(topology.table(right), ({ value }, row) => pair(value, row));
    expect(await run(build, script)).toEqual([results, 0, count]);
  },
);

it.each([
  ["l100 t110 r105", "2", 0],
  ["l100 t115 r110", "1 1", 1],
  ["l100 t115 r111", "1 1", 0],
])("sessions of %s count '%s', with %i out of order", async (script, results, count) => {
  const build = (stream, topology) =>
    stream
      .merge(topology.stream(right))
      .window({ gapMs: 10, graceMs: 0 })
      .count("n")
      .final()
      .map(({ value }) => `${value}`);
  expect(await run(build, `${script} t999`)).toEqual([results, 0, count]);
});

it.each([
  ["l100 t109 r105", "", 0],
  ["l100 t110 r105", "fired", 1],
  ["l100 r110", "fired", 0],
])("a timer of %s gives '%s', with %i out of order", async (script, results, count) => {
  const build = (stream, topology) =>
    stream.merge(topology.stream(right)).process("timers", {
      state: TEXT.value,
      onRecord: (value, { timestamp }) => ({ timerMs: value[0] === "l" ? timestamp + 10 : null }),
      onTimer: () => ({ emit: ["fired"] }),
    });
  expect(await run(build, `${script} t999`)).toEqual([results, 0, count]);
});

it("an evicted key still has an upper bound", () => {
  const keys = new RecentKeys();
  for (let key = 0; key < 25_000; key++) keys.set(`${key}`, key);
  expect([keys.get("5"), keys.upperBound("5"), keys.upperBound("15000")]).toEqual([
    undefined,
    9_999,
    15_000,
  ]);
});
