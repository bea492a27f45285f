import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { partitionOfKey } from "../../../src/core/base/murmur2.ts";
import { PartitionerEvidence } from "../../../src/streams/core/partitioner-evidence.ts";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

type Place = (key: string, count: number) => number;

const input = topic("in", { key: codecs.string, value: codecs.json<number>() });
const byCrc32: Place = (key, count) => crc32(key) % count;
const byMd5: Place = (key, count) => createHash("md5").update(key).digest().readUInt32BE() % count;
const byNumber: Place = (key, count) => Number(key.slice(1)) % count;
const keysOf = (length: number, prefix = "c") => Array.from({ length }, (_, at) => prefix + at);
const placed = (keys: string[], place: Place, count: number) =>
  keys.map((key) => ({ key, value: 1, partition: place(key, count) }));

function counting(partitions: number, options: object = {}) {
  const topology = new Topology();
  const counts = topology.stream(input, options).count("n");
  const driver = new TestDriver(topology, { partitions });
  return { driver, query: driver.query(counts) };
}

describe("the only input of a store", () => {
  it.each([2, 6, 48])("stops at a second partitioner, with %i partitions", async (count) => {
    const keys = keysOf(20 * count);
    for (const [first, second] of [
      [byCrc32, partitionOfKey],
      [partitionOfKey, byCrc32],
    ] as const) {
      const { driver } = counting(count);
      await driver.send(input, placed(keys, first, count));
      await expect(driver.send(input, placed(keys, second, count))).rejects.toThrow(
        /in feeds a store.*murmur2_random/,
      );
    }
  });

  it("stops if two partitioners take turns from the start", async () => {
    const records = keysOf(40).flatMap((key) =>
      [byCrc32, partitionOfKey].flatMap((place) => placed([key], place, 2)),
    );
    await expect(counting(2).driver.send(input, records)).rejects.toThrow(/feeds a store/);
  });

  it.each([
    [60, {}],
    [9_000, {}],
    [0, { partitioner: "crc32" }],
  ] as const)("keeps a misplaced tombstone after %i rows, with %j", async (rows, options) => {
    const topology = new Topology();
    const table = topology.table(input, options);
    const driver = new TestDriver(topology, { partitions: 6 });
    await driver.send(input, placed([...keysOf(rows), "c7"], byCrc32, 6));
    await driver.send(input, { key: "c7", value: null, partition: partitionOfKey("c7", 6) });
    expect(driver.kept.map(({ reason }) => reason)).toEqual(["wrong-partition"]);
    await driver.send(input, { key: "c7", value: null, partition: byCrc32("c7", 6) });
    expect(await driver.query(table).get("c7")).toBeUndefined();
  });

  it("stops if it does not follow its declared partitioner", () =>
    expect(
      counting(2, { partitioner: "murmur2" }).driver.send(input, placed(keysOf(40), byMd5, 2)),
    ).rejects.toThrow(/feeds a store.*murmur2 puts them/));

  it.each([2, 3, 12])("may follow any one partitioner, with %i partitions", async (count) => {
    for (const place of [byCrc32, byMd5, byNumber, () => 0]) {
      const { driver, query } = counting(count);
      const records = placed(keysOf(60), place, count);
      for (const record of records) await driver.send(input, record);
      await driver.send(input, records);
      expect(driver.kept).toEqual([]);
      expect(await Array.fromAsync(query.rows())).toHaveLength(60);
    }
  });

  it.each([
    [1, 2],
    [2, 3],
    [2, 4],
    [6, 12],
  ])("may have grown from %i partitions to %i", async (before, after) => {
    const { driver } = counting(after);
    await driver.send(input, placed(keysOf(300), partitionOfKey, before));
    await driver.send(input, placed(keysOf(300, "d"), partitionOfKey, after));
    expect(driver.kept).toEqual([]);
  });
});

describe("the evidence of a partition", () => {
  function shown(keys: string[], count: number, evidence = new PartitionerEvidence(0, count)) {
    for (const key of keys) evidence.add(Buffer.from(key));
    return evidence;
  }

  it.each([
    [2, 14],
    [6, 6],
    [24, 3],
  ])("of %i needs %i distinct keys", (count, needed) => {
    const keys = keysOf(500).filter((key) => byCrc32(key, count) === 0);
    const few = keys.slice(0, needed - 1);
    expect(shown([...few, ...few], count).partitioner).toBeUndefined();
    expect(shown(keys.slice(0, needed), count).partitioner).toBe("crc32");
  });

  it("seldom mistakes a custom partitioner with few keys, even for a moment", () => {
    const mistaken = keysOf(2_000, "run").filter((prefix) => {
      const evidence = new PartitionerEvidence(0, 2);
      return keysOf(50, `${prefix}-${byMd5(prefix, 1e9)}-`).some(
        (key) => shown([key], 2, evidence).partitioner !== undefined,
      );
    });
    expect(mistaken.length).toBeLessThanOrEqual(2);
  });

  it.each([100, 5_000])("gives way to a custom partitioner after %i keys", (length) => {
    const evidence = shown(
      keysOf(length).filter((key) => partitionOfKey(key, 2) === 0),
      2,
    );
    expect(evidence.partitioner).toBe("murmur2");
    expect(shown(keysOf(400, "d"), 2, evidence).partitioner).toBeUndefined();
  });
});
