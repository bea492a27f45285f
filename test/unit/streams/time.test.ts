import { describe, expect, it } from "vitest";
import type { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import { type InputRecord, refused } from "../../../src/streams/core/time/input.ts";
import { TopicInput } from "../../../src/streams/core/time/topic-input.ts";
import { isCurrentLeader } from "../../../src/streams/runtime/log-ends.ts";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

const NUMBERS = { key: codecs.string, value: codecs.json<number>() };
const one = topic("one", NUMBERS);
const two = topic("two", NUMBERS);
const out = topic("out", NUMBERS);
const at = (...times: number[]) =>
  times.map((timestamp) => ({ key: "a", value: timestamp, timestamp }));
const values = async (driver: TestDriver) => (await driver.read(out)).map(({ value }) => value);

describe("event time", () => {
  it("is separate for streams that only share an output", async () => {
    const topology = new Topology();
    const [left, right] = [one, two].map((each) =>
      topology.stream(each).window({ sizeMs: 10, graceMs: 0 }).count(each.name).final(),
    );
    left!
      .merge(right!)
      .map(({ value }) => value)
      .to(out);
    const driver = new TestDriver(topology);
    await driver.send(one, at(1, 1_000));
    await driver.send(two, at(1, 2, 10));
    expect(await values(driver)).toEqual([1, 2]);
  });

  it("fires each period of a timer, however time advances", async () => {
    const topology = new Topology();
    topology
      .stream(one)
      .filter((value) => value === 0)
      .keyBy("k", () => "b", NUMBERS)
      .process<number, number>("p", {
        state: NUMBERS.value,
        onRecord: () => ({ timerMs: 10 }),
        onTimer: ({ timestamp }) => ({ emit: [timestamp], timerMs: timestamp + 10 }),
      })
      .to(out);
    const driver = new TestDriver(topology, { partitions: 3 });
    await driver.send(one, at(0, 35));
    await driver.send(one, at(40));
    expect(await values(driver)).toEqual([10, 20, 30, 40]);
  });

  it("comes from the function for a tombstone too", async () => {
    const topology = new Topology();
    topology
      .stream(one)
      .join(topology.table(two, { timestamp: () => 0 }), (_, row) => row)
      .to(out);
    const driver = new TestDriver(topology);
    await driver.pause();
    await driver.send(one, at(1));
    await driver.send(two, [...at(50), { key: "a", value: null }, ...at(70)]);
    await driver.resume();
    expect(await values(driver)).toEqual([70]);
  });

  it("does not take the progress of a backlog for a gap that timers skip", async () => {
    const topology = new Topology();
    topology
      .stream(one)
      .filter((value) => value === 0)
      .keyBy("k", () => "b", NUMBERS)
      .process<number, number>("p", {
        state: NUMBERS.value,
        onRecord: () => ({ timerMs: 1 }),
        onTimer: ({ timestamp }) => ({ emit: [timestamp], timerMs: timestamp + 1 }),
      })
      .to(out);
    const driver = new TestDriver(topology);
    await driver.send(one, at(0, 500, 1_000, 1_500));
    expect(await values(driver)).toHaveLength(1_500);
  });

  it("does not let a future row hide later rows from final results", async () => {
    const topology = new Topology();
    topology
      .stream(one)
      .window({ sizeMs: 10, graceMs: 0 })
      .count("n")
      .final()
      .join(topology.table(two), (_, row) => row)
      .to(out);
    const driver = new TestDriver(topology);
    await driver.send(two, at(1, 9e15, 3));
    await driver.send(one, at(5, 20));
    expect(await values(driver)).toEqual([3]);
  });

  it("is too far ahead if it was so when the record was written", async () => {
    const topology = new Topology();
    topology.stream(one, { timestamp: (value) => value, maxAheadMs: 10 }).to(out);
    const driver = new TestDriver(topology);
    await driver.send(
      one,
      [110, 111].map((value) => ({ value, timestamp: 100 })),
    );
    expect([await values(driver), driver.dropped["wrong-time"]]).toEqual([[110], 1]);
  });

  it("follows the clock while only a looked-up table is busy", async () => {
    const topology = new Topology();
    topology
      .stream(one)
      .leftJoin(topology.table(two), () => 1)
      .window({ sizeMs: 10, graceMs: 0, closeAfterIdleMs: 100 })
      .count("n")
      .final()
      .map(({ value }) => value)
      .to(out);
    const driver = new TestDriver(topology);
    await driver.send(one, at(1));
    for (const time of [2, 3, 4]) await Promise.all([driver.send(two, at(time)), driver.idle(40)]);
    expect(await values(driver)).toEqual([1]);
  });

  it("stays in order through a topic that the topology reads back", async () => {
    const topology = new Topology();
    topology
      .stream(one)
      .keyBy("k", () => "a", NUMBERS)
      .to(two);
    topology.stream(two).to(out);
    const driver = new TestDriver(topology, { partitions: 2 });
    await driver.send(
      one,
      at(1, 2, 3, 4).map((each) => ({ partition: each.value % 2, ...each })),
    );
    expect(await values(driver)).toEqual([1, 2, 3, 4]);
  });
});

it("deletes a joined row whose two sides one record deletes", async () => {
  const topology = new Topology();
  const table = topology.table(one);
  const joined = table.join(table, (left) => left, { name: "j", value: NUMBERS.value });
  const driver = new TestDriver(topology);
  await driver.send(one, [...at(1), { key: "a", value: null }]);
  expect(await driver.query(joined).get("a")).toBeUndefined();
});

describe("idleness", () => {
  it("holds although wrong times are queued, and the partition is never read to its end", () => {
    const input = new TopicInput("one", () => false);
    const markIdle = input.offer({ ends: new Map(), ownMs: 100, othersMs: 100 });
    input.add([refused({ offset: 0 } as InputRecord, { reason: "wrong-time", why: "" })]);
    markIdle(false);
    expect([input.hasTimedRecord, input.watermark().ownMs]).toEqual([false, 100]);
  });

  it("does not pass an open transaction that follows an aborted one", () => {
    const input = new TopicInput("one", () => false, true);
    input.offer({ ends: new Map(), ownMs: 100, othersMs: 100 })(false);
    expect(input.watermark().ownMs).toBe(-1);
  });

  it.each([
    ["advance", [5, 6], 5, true],
    ["repeat", [5, 5], 5, false],
    ["stay old in a table", [5, 3], 100, true],
  ])("bounds a busy input whose times %s", (_, [before, after], ownMs, isTable) => {
    const input = new TopicInput("one", () => false, isTable);
    input.add([{ record: {} as InputRecord, timeMs: before! }]);
    const markIdle = input.offer({ ends: new Map(), ownMs: 100, othersMs: 100 });
    input.add([{ record: {} as InputRecord, timeMs: after! }]);
    markIdle();
    expect(input.watermark().ownMs).toBe(ownMs);
  });

  it.each([
    [7, true],
    [8, false],
  ])("judges a leader of epoch 7 when another broker knows epoch %i", async (newest, isCurrent) => {
    let leaderEpoch = 7;
    const cache = {
      brokers: () => [{ id: 1 }, { id: 2 }],
      leader: () => ({ leader: 1, leaderEpoch }),
    };
    const learn = async (broker: number): Promise<void> => {
      if (broker === 2) leaderEpoch = newest;
    };
    const answer = { topic: "one", partition: 0, leaderEpoch: 7 };
    expect(await isCurrentLeader(cache as unknown as ClusterClient["cache"], answer, learn)).toBe(
      isCurrent,
    );
  });
});
