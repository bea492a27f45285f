import { expect, test } from "vitest";
import { DeferredStore } from "../../../src/streams/runtime/state/deferred-store.ts";

const ALL = { gte: Buffer.from(""), lt: Buffer.from("z"), limit: 100 };

function open() {
  const disk = new Map();
  const writes = [];
  const due = new Set<() => void>();
  const local = {
    async write(rows, checkpoint) {
      await Promise.resolve();
      writes.push([rows.length, checkpoint]);
      for (const { id, value } of rows) {
        if (value === null) disk.delete(id);
        else disk.set(id, value);
      }
    },
    getMany: async (keys) => keys.map((key) => disk.get(String(key))),
    scan: async () => [...disk].map(([key, value]) => ({ key: Buffer.from(key), value })),
  };
  const after = (_, call) => {
    due.add(call);
    return { cancel: () => due.delete(call) };
  };
  const store = new DeferredStore(local, { after } as never);
  const commit = (number, rows) =>
    store.add(
      Object.entries<string | null>(rows).map(([id, value]) => ({
        store: "s",
        id,
        key: Buffer.from(id),
        value: value === null ? null : Buffer.from(value),
      })),
      number,
    );
  const read = async (...keys) =>
    (await store.getMany(keys.map((key) => Buffer.from(key)))).map((value) => value?.toString());
  const passTime = () => [...due].map((call) => call());
  return { commit, passTime, read, store, writes };
}

test("a row of many commits is written once, with the last checkpoint", async () => {
  const { commit, passTime, read, writes } = open();
  for (const number of [1, 2, 3]) await commit(number, { a: `v${number}` });
  expect([await read("a", "b"), writes]).toEqual([["v3", undefined], []]);
  passTime();
  expect([await read("a"), writes]).toEqual([["v3"], [[1, 3]]]);
});

test("a deferred deletion hides the row on disk", async () => {
  const { commit, read, store } = open();
  await commit(1, { a: "1", b: "2" });
  await store.flush();
  await commit(2, { a: null });
  expect(await read("a", "b")).toEqual([undefined, "2"]);
});

test("a scan sees every commit, and only the commit after it is written at once", async () => {
  const { commit, store, writes } = open();
  await commit(1, { a: "1" });
  expect((await store.scan(ALL)).map(({ key }) => String(key))).toEqual(["a"]);
  await commit(2, { b: "2" });
  await commit(3, { c: "3" });
  expect(writes.map(([, checkpoint]) => checkpoint)).toEqual([1, 2]);
});

test("large rows are not held back", async () => {
  const { commit, writes } = open();
  await commit(1, { a: "x".repeat(5 << 20) });
  await commit(2, { a: "y".repeat(5 << 20) });
  expect(writes).toEqual([]);
  await commit(3, { b: "z".repeat(5 << 20) });
  expect(writes).toEqual([[2, 3]]);
});
