import { crc32 } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/index.ts";

function tableOf(key, partitions = 3) {
  const input = topic("in", { key, value: codecs.json() });
  const topology = new Topology();
  const table = topology.table(input);
  const windows = table.toStream().window({ sizeMs: 10, graceMs: 0 }).count("windows");
  const sessions = table.toStream().window({ gapMs: 10, graceMs: 0 }).count("sessions");
  const driver = new TestDriver(topology, { partitions });
  return {
    send: (records) => driver.send(input, records),
    query: driver.query(table),
    windows: driver.query(windows),
    sessions: driver.query(sessions),
  };
}

async function pages(query, options) {
  const all = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await query.page({ ...options, cursor });
    all.push(page.rows);
    cursor = page.cursor;
  }
  return all;
}

test("rows and pages have the keys of a prefix and a range, in order", () => {
  const key = fc
    .array(fc.constantFrom(0, 1, 254, 255), { maxLength: 4 })
    .map((k) => Buffer.from(k));
  const range = fc.record({ prefix: key, from: key, to: key }, { requiredKeys: [] });
  const records = fc.array(fc.record({ key, value: fc.option(fc.nat()) }), { size: "large" });
  const sizes = fc.integer({ min: 1, max: 5 });
  return fc.assert(
    fc.asyncProperty(records, range, sizes, sizes, async (sent, wanted, partitions, limit) => {
      const { query, send } = tableOf(codecs.bytes, partitions);
      await send(sent);
      const { from, prefix = Buffer.alloc(0), to } = wanted;
      const expected = [...new Map(sent.map((row) => [row.key.toString("hex"), row])).values()]
        .filter((row) => row.value !== null && row.key.subarray(0, prefix.length).equals(prefix))
        .filter(
          (row) => row.key.compare(from ?? row.key) >= 0 && row.key.compare(to ?? row.key) <= 0,
        )
        .sort((one, other) => one.key.compare(other.key));
      expect(await Array.fromAsync(query.rows({ ...wanted }))).toEqual(expected);
      const all = await pages(query, { ...wanted, limit });
      expect(all.flat()).toEqual(expected);
      expect(all).toHaveLength(Math.max(1, Math.ceil(expected.length / limit)));
    }),
    { seed: 1, numRuns: 40 },
  );
});

test("a page is complete although its rows need several answers", async () => {
  const { query, send } = tableOf(codecs.string, 1);
  const rows = Array.from({ length: 40 }, (_, at) => ({
    key: `é${at + 10}`,
    value: "x".repeat(100_000),
  }));
  await send(rows);
  expect(await query.page({ prefix: "é" })).toEqual({ rows, cursor: null });
});

test("a cursor continues after its row is deleted", async () => {
  const { query, send } = tableOf(codecs.string);
  await send([..."abc"].map((key) => ({ key, value: 1 })));
  const { cursor } = await query.page({ limit: 1 });
  await send({ key: "b", value: null });
  expect((await query.page({ cursor })).rows).toEqual([{ key: "c", value: 1 }]);
});

test("keys whose bytes have another order can be read whole, but not by range", async () => {
  const { query, send } = tableOf(codecs.json());
  await send([9, 10].map((key) => ({ key, value: 1 })));
  expect((await query.page()).rows.map(({ key }) => key)).toEqual([10, 9]);
  await expect(query.page({ from: 9 })).rejects.toThrow(/from is 9; .*codecs.string/);
});

test.each([
  [{ limit: 10_001 }, /limit is 10001; expected an integer up to 10000/],
  [{ cursor: "" }, /cursor is ""/],
  [{ prefix: 1 }, /is 1; expected a string/],
  [{ start: "a" }, /"start"; expected one of prefix, from, to, limit, cursor/],
])("a page refuses %j", (options, message) =>
  expect(tableOf(codecs.string).query.page(options)).rejects.toThrow(message),
);

test("windows are read only by key", () =>
  expect(tableOf(codecs.string).windows.page()).rejects.toThrow(/a table without windows/));

test.each([1, 3, 100])("get finds %i keys that another partitioner has placed", async (length) => {
  const { query, send, sessions, windows } = tableOf(codecs.string, 6);
  expect(await query.get("truck-0")).toBeUndefined();
  const keys = Array.from({ length }, (_, at) => `truck-${at}`);
  await send(keys.map((key) => ({ key, value: key, partition: crc32(key) % 6 })));
  for (const key of keys) {
    expect(await query.get(key)).toBe(key);
    expect(await windows.get(key)).toEqual([{ startMs: 0, endMs: 10, value: 1 }]);
    expect(await sessions.get(key)).toEqual([{ startMs: 0, endMs: 0, value: 1 }]);
  }
  expect(await query.get("none")).toBeUndefined();
});
