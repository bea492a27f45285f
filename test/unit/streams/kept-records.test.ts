import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { Streams } from "../../../src/streams/index.ts";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

const NUMBERS = { key: codecs.string, value: codecs.json<number>() };
const [one, two, out] = ["one", "two", "out"].map((name) => topic(name, NUMBERS));
const NOW_MS = Date.UTC(2025, 0, 1);
const SECOND = { sizeMs: 1_000, graceMs: 0 };
const at = (...times: number[]) =>
  times.map((timestamp) => ({ key: "a", value: timestamp, timestamp }));
const values = async (driver: TestDriver) => (await driver.read(out)).map(({ value }) => value);
const keptOf = ({ kept }: TestDriver) =>
  kept.map((each) => `${each.reason} ${each.value}${each.isPartlyProcessed ? " partly" : ""}`);

function driverOf(build: (topology: Topology) => unknown, partitions = 1): TestDriver {
  const topology = new Topology();
  build(topology);
  return new TestDriver(topology, { partitions });
}

describe("a kept record", () => {
  it("is partly processed if one of its hopping windows was open", async () => {
    const driver = driverOf((topology) =>
      topology.stream(one).window({ sizeMs: 30, advanceMs: 10, graceMs: 0 }).count("n"),
    );
    await driver.send(one, at(100, 85, 60));
    expect(keptOf(driver)).toEqual(["late 85 partly", "late 60"]);
  });

  it("is partly processed if it has updated a table, or has joined a partner", async () => {
    const within = { name: "j", withinMs: 10, graceMs: 0, left: one.value, right: one.value };
    const table = driverOf((topology) => topology.table(one).toStream().window(SECOND).count("n"));
    await table.send(one, at(1_000, 1));
    const join = driverOf((topology) =>
      topology
        .stream(one)
        .join(topology.stream(two), () => 1, within)
        .to(out),
    );
    await join.send(two, at(90, 100));
    await join.send(one, at(85, 1));
    expect([keptOf(table), keptOf(join)]).toEqual([
      ["late 1 partly"],
      ["late 85 partly", "late 1"],
    ]);
  });

  it.each(["table", "globalTable"] as const)("found no row in a %s", async (kind) => {
    const driver = driverOf((topology) => {
      const [input, table] = [topology.stream(one), topology[kind](two)];
      input.join(table, () => 1).to(out);
      input
        .leftJoin(table, (_, row) => row)
        .filter((row) => row !== null)
        .to(out);
    });
    await driver.send(one, at(1));
    await driver.send(two, at(2));
    expect(keptOf(driver)).toEqual(["unmatched 1"]);
  });

  it("can be a timer's result, which has no topic and is kept once", async () => {
    const driver = driverOf((topology) => {
      const results = topology.stream(one).process<number, number>("p", {
        state: one.value,
        onRecord: () => ({ timerMs: 10 }),
        onTimer: () => ({ emit: [7] }),
      });
      const table = topology.globalTable(two);
      for (const each of [results, results.filter(() => true)]) each.join(table, () => 1).to(out);
    });
    await driver.send(one, [...at(1), { value: 0, timestamp: 10 }]);
    expect(driver.kept.filter(({ topic }) => topic === "").map(({ value }) => `${value}`)).toEqual([
      "7",
    ]);
  });

  it("is never a table's deletion, but can be another null", async () => {
    const driver = driverOf((topology) => {
      const updates = topology.table(one).toStream();
      updates.count("direct");
      updates.keyBy("k", (value) => (value === null ? null : "b"), NUMBERS).count("moved");
      updates.map((value) => (value === 2 ? null : value)).count("mapped");
    });
    await driver.send(one, [...at(1, 2), { key: "a", value: null }, { value: null }]);
    expect(keptOf(driver)).toEqual(["null 2 partly", "null null"]);
  });

  it("replaces lateRecords", () => {
    const options = { bootstrapServers: "127.0.0.1:1", applicationId: "app", stateDir: "x" };
    const old = { ...options, lateRecords: { topic: "late" } };
    expect(() => new Streams(new Topology(), old)).toThrow(/lateRecords.*app-streams\.kept/);
  });
});

describe("a wrong time", () => {
  const counting = (topology: Topology, options = {}) =>
    topology
      .stream(one, options)
      .window(SECOND)
      .count("n")
      .final()
      .map(({ value }) => value)
      .to(out);

  it.each([Number.NaN, -1, 1.5, "1", undefined, new Date(0)])("is %s", async (time) => {
    const driver = driverOf((topology) => counting(topology, { timestamp: () => time }));
    await driver.send(one, at(1));
    expect(driver.kept).toMatchObject([{ reason: "wrong-time", message: /offset 0 of one-0/ }]);
  });

  it("in the future makes nobody late, until the clock has reached it", async () => {
    const driver = driverOf(counting);
    const nowMs = Date.now();
    await driver.send(one, at(nowMs + 600_000, nowMs));
    await driver.idle(600_000);
    await driver.send(one, at(nowMs + 600_000));
    expect([keptOf(driver), await values(driver)]).toEqual([
      [`wrong-time ${nowMs + 600_000}`],
      [1],
    ]);
  });

  it.each([0, 1])(
    "of 1970 is found ahead of the right ones, in partition %i",
    async (partition) => {
      const driver = driverOf(counting, 2);
      await driver.send(one, [
        ...at(5, 2_000).map((each) => ({ ...each, partition })),
        ...at(NOW_MS, NOW_MS + 1_000).map((each) => ({ ...each, partition: 1 })),
      ]);
      expect([keptOf(driver), await values(driver)]).toEqual([
        ["wrong-time 5", "wrong-time 2000"],
        [1],
      ]);
    },
  );

  it("is more than maxBehindMs before the newest", async () => {
    const driver = driverOf((topology) => counting(topology, { maxBehindMs: 10 }));
    await driver.send(one, at(100, 90, 89));
    expect(keptOf(driver)).toEqual(["wrong-time 89"]);
  });

  it("is no old time that can do no harm", async () => {
    const joined = driverOf((topology) =>
      topology
        .stream(one)
        .join(topology.table(two), (_, row) => row)
        .to(out),
    );
    await joined.send(two, at(NOW_MS, 5));
    await joined.send(one, at(NOW_MS));
    const counted = driverOf((topology) => topology.stream(one).count("n").toStream().to(out));
    await counted.send(one, at(NOW_MS, 5));
    expect([await values(joined), await values(counted)]).toEqual([[5], [1, 2]]);
  });
});

describe("a partitioner", () => {
  const KEYS = Array.from({ length: 30 }, (_, index) => `k${index}`);
  const byCrc32 = KEYS.map((key) => ({ key, value: 1, partition: crc32(key) % 4 }));
  const joining = (left: object, right: object) => (topology: Topology) =>
    topology
      .stream(one, left)
      .join(topology.table(two, right), (_, row) => row)
      .to(out);

  it("does not matter to an aggregate of one input", async () => {
    const driver = driverOf((topology) => topology.stream(one).count("n").toStream().to(out), 4);
    await driver.send(one, byCrc32);
    expect([await values(driver), driver.kept]).toEqual([KEYS.map(() => 1), []]);
  });

  it("stops a join, unless the input passes through a keyBy", async () => {
    await expect(driverOf(joining({}, {}), 4).send(one, byCrc32)).rejects.toThrow(/murmur2_random/);
    const driver = driverOf((topology) => {
      const placed = topology.stream(one).keyBy("k", (_, { key }) => key, NUMBERS);
      placed.join(topology.table(two), (_, row) => row).to(out);
    }, 4);
    await driver.send(
      two,
      KEYS.map((key) => ({ key, value: 7 })),
    );
    await driver.send(one, byCrc32);
    expect(await values(driver)).toEqual(KEYS.map(() => 7));
  });

  it.each(["crc32", ({ key, partitionsCount }) => crc32(key) % partitionsCount] as const)(
    "can be declared as %s, and then places records and queries",
    async (partitioner) => {
      const topology = new Topology();
      const table = topology.table(two, { partitioner });
      topology
        .stream(one, { partitioner })
        .join(table, (_, row) => row)
        .to(out);
      const driver = new TestDriver(topology, { partitions: 4 });
      await driver.send(two, byCrc32);
      await driver.send(
        one,
        KEYS.map((key) => ({ key, value: 2 })),
      );
      expect(await values(driver)).toEqual(KEYS.map(() => 1));
      for (const key of KEYS) expect(await driver.query(table).get(key)).toBe(1);
    },
  );

  it("must be known, be the same on both sides, and return a partition", async () => {
    const wrong = { partitioner: () => 4 };
    expect(() => driverOf(joining({ partitioner: "md5" }, {}))).toThrow(/"murmur2", "crc32"/);
    expect(() => driverOf(joining({ partitioner: "crc32" }, {}))).toThrow(/the same partitioner/);
    await expect(driverOf(joining(wrong, wrong), 4).send(one, at(1))).rejects.toThrow(/0 to 3/);
  });
});
