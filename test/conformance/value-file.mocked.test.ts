import { copyFile, mkdtemp, readdir, rm, stat, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import * as fc from "fast-check";
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import type { KeyValueStore, WriteOperation } from "../../src/ports/key-value-store.ts";
import { copyOf, sizeOf, walBytes } from "./level-files.ts";
import { readAll } from "./store-sequence.ts";

// Large values of a store that is only appended to lie in a file beside LevelDB's.

const LARGE_BYTES = 100_000;

/** At each sync of a `values` file: its size, and that of LevelDB's log. */
const syncs: { readonly valuesBytes: number; readonly walBytes: number }[] = [];

vi.mock("node:fs/promises", async (original) => {
  const actual = await original<typeof import("node:fs/promises")>();
  const open: typeof actual.open = async (path, ...rest) => {
    const handle = await actual.open(path, ...rest);
    if (basename(String(path)) !== "values") return handle;
    const datasync = handle.datasync.bind(handle);
    handle.datasync = async () => {
      const directory = dirname(String(path));
      syncs.push({ valuesBytes: (await handle.stat()).size, walBytes: await walBytes(directory) });
      await datasync();
    };
    return handle;
  };
  return { ...actual, open };
});

let root = "";
let paths = 0;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "ottla-values-"));
});

beforeEach(() => {
  syncs.length = 0;
});

afterAll(async () => {
  await rm(root, { recursive: true, force: true });
});

function fresh(): string {
  return `${root}/${paths++}`;
}

function keyOf(number: number): Uint8Array {
  return Uint8Array.of(number);
}

function put(number: number, bytes = LARGE_BYTES): WriteOperation {
  return { type: "put", key: keyOf(number), value: new Uint8Array(bytes).fill(number) };
}

async function lengths(store: KeyValueStore): Promise<readonly (readonly number[])[]> {
  return (await readAll(store, {})).map(({ key, value }) => {
    expect(value.every((byte) => byte === key[0])).toBe(true);
    return [key[0] as number, value.length];
  });
}

test("large values are written once, small ones and those of other stores as ever", async () => {
  for (const [appendOnly, beside] of [
    [true, 3 * LARGE_BYTES],
    [false, 0],
  ] as const) {
    const path = fresh();
    const store = await levelStores.open(path, { appendOnly });
    await store.write([put(1), put(2, 10), put(3), put(4)], { sync: true });
    await store.write([put(5, 10)], { sync: true });
    const expected = [
      [1, LARGE_BYTES],
      [2, 10],
      [3, LARGE_BYTES],
      [4, LARGE_BYTES],
      [5, 10],
    ];
    expect(await lengths(store)).toEqual(expected);
    await store.close();
    expect((await readdir(path)).includes("values")).toBe(appendOnly);
    if (appendOnly) expect(await sizeOf(`${path}/values`)).toBe(beside);
    // Whoever opens it without saying what it is reads the same.
    const again = await levelStores.open(path);
    expect(await lengths(again)).toEqual(expected);
    expect((await again.get(keyOf(3)))?.length).toBe(LARGE_BYTES);
    await again.close();
  }
});

test("LevelDB has no place of a value before that is synced, and a sync covers earlier ones", async () => {
  const path = fresh();
  const store = await levelStores.open(path, { appendOnly: true });
  await store.write([put(1)], { sync: true });
  expect(syncs).toEqual([{ valuesBytes: LARGE_BYTES, walBytes: 0 }]);
  await store.write([put(2)], { sync: false });
  expect(syncs).toHaveLength(1);
  await store.write([put(3, 10)], { sync: true });
  expect(syncs.at(-1)?.valuesBytes).toBe(2 * LARGE_BYTES);
  await store.write([put(4, 10)], { sync: true });
  expect(syncs).toHaveLength(2);
  await store.write([put(5)], { sync: false });
  await store.close();
  expect(syncs).toHaveLength(2);
  // What LevelDB finds when it opens is durable then, whoever wrote it and died.
  const again = await levelStores.open(path, { appendOnly: true });
  expect(syncs.at(-1)?.valuesBytes).toBe(3 * LARGE_BYTES);
  await again.close();
});

test("what a crash left without a place is not written over, nor read", async () => {
  const path = fresh();
  const store = await levelStores.open(path, { appendOnly: true });
  await store.write([put(1)], { sync: true });
  await store.close();
  const before = await copyOf(path, fresh());
  const longer = await levelStores.open(path, { appendOnly: true });
  await longer.write([put(2)], { sync: true });
  await longer.close();
  await copyFile(`${path}/values`, `${before}/values`);
  const after = await levelStores.open(before, { appendOnly: true });
  await after.write([put(3)], { sync: true });
  expect(await lengths(after)).toEqual([
    [1, LARGE_BYTES],
    [3, LARGE_BYTES],
  ]);
  expect((await stat(`${before}/values`)).size).toBe(3 * LARGE_BYTES);
  await after.close();
});

test("of a file that was cut off or lost, what is there is read", async () => {
  const path = fresh();
  const store = await levelStores.open(path, { appendOnly: true });
  await store.write([put(1), put(2)], { sync: true });
  await store.close();
  for (const [cut, expected] of [
    [LARGE_BYTES + 10, [LARGE_BYTES, 10]],
    [LARGE_BYTES - 1, [LARGE_BYTES - 1, 0]],
    [undefined, [0, 0]],
  ] as const) {
    const damaged = await copyOf(path, fresh());
    if (cut === undefined) await rm(`${damaged}/values`);
    else await truncate(`${damaged}/values`, cut);
    const again = await levelStores.open(damaged);
    expect((await lengths(again)).map(([, length]) => length)).toEqual(expected);
    await again.close();
  }
});

test("a value that looks like a place is given back as it was", async () => {
  const path = fresh();
  const store = await levelStores.open(path, { appendOnly: true });
  await store.write([put(1)], { sync: true });
  await store.close();
  // What LevelDB holds of it, found by a store that has lost sight of the file's name.
  const { ClassicLevel } = await import("classic-level");
  const level = new ClassicLevel<Uint8Array, Uint8Array>(path, {
    keyEncoding: "view",
    valueEncoding: "view",
  });
  const place = (await level.get(keyOf(1))) as Uint8Array;
  await level.close();
  expect(place.length).toBeLessThan(100);
  const other = await levelStores.open(fresh());
  await other.write([{ type: "put", key: keyOf(1), value: place }], { sync: true });
  expect(await other.get(keyOf(1))).toEqual(new Uint8Array(place));
  await other.close();
});

test("an iterator leaves a large value that exceeds its limit for the next call", async () => {
  const store = await levelStores.open(fresh(), { appendOnly: true });
  await store.write([put(1), put(2), put(3), put(4)], { sync: true });
  const iterator = store.iterate({});
  const keys = async (maxBytes: number, mayStop: boolean) =>
    (await iterator.next(10, maxBytes, { mayStop })).map(({ key }) => key[0]);
  expect(await keys(2.5 * LARGE_BYTES, false)).toEqual([1, 2]);
  expect(await keys(LARGE_BYTES - 1, true)).toEqual([]);
  expect(await keys(1, false)).toEqual([3]);
  expect(await keys(LARGE_BYTES, true)).toEqual([4]);
  await iterator.close();
  await store.close();
});

test("an iterator omits only the large values, if its caller has no use for them", async () => {
  const store = await levelStores.open(fresh(), { appendOnly: true });
  await store.write([put(1), put(2, 8), put(3), put(4, 4_000)], { sync: true });
  const iterator = store.iterate({});
  const entries = await iterator.next(10, 5_000, { omitsLarge: true });
  expect(entries.map(({ value }) => value.length)).toEqual([0, 8, 0, 4_000]);
  await iterator.close();
  await store.close();
});

test("a run of values that the file lost while open ends where the file does", async () => {
  const path = fresh();
  const store = await levelStores.open(path, { appendOnly: true });
  await store.write([put(1), put(2), put(3), put(4), put(5)], { sync: true });
  await truncate(`${path}/values`, 3.5 * LARGE_BYTES);
  const sizes = (await lengths(store)).map(([, size]) => (size as number) / LARGE_BYTES);
  expect(sizes).toEqual([1, 1, 1, 0.5, 0]);
  await store.close();
});

test("an index reads large and tiny values after the store has closed, up to one in LevelDB", async () => {
  const path = fresh();
  const store = await levelStores.open(path, { appendOnly: true });
  const puts = [put(1), put(2, 8), put(3), put(4), put(6), put(7, 4_000), put(8)];
  await store.write(puts, { sync: true });
  await store.write([{ type: "delete", key: keyOf(3) }, put(4, 70_000)], { sync: true });
  const expected = await lengths(store);
  expect(await store.index?.(keyOf(7))).toBeUndefined();
  expect(await store.index?.(keyOf(9))).toBeUndefined();
  const index = (await store.index?.(keyOf(0)))!;
  await store.close();
  expect(index.lastKey).toEqual(keyOf(6));
  const from = (key: number) => index.iterate({ gte: keyOf(key) });
  for (let key = 0; key < 9; key++) {
    const wanted = expected.filter(([each]) => each! >= key && each! <= 6);
    expect(await lengths({ iterate: () => from(key) } as never)).toEqual(wanted);
  }
  expect(await from(1).next(10, 1)).toHaveLength(1);
  expect(await from(1).next(10, 1, { mayStop: true })).toHaveLength(0);
  await truncate(`${path}/values`, 10);
  expect((await from(1).next(1, 1))[0]?.value).toHaveLength(10);
  await rm(path, { recursive: true });
  // The shared descriptor closes only in a pause between reads.
  await expect
    .poll(() => from(1).next(1, 1).catch(String), { interval: 500, timeout: 30_000 })
    .toContain("ENOENT");
});

test("an index returns what was written from any key on, for keys and values of any size", async () => {
  const key = fc.uint8Array({ minLength: 1, maxLength: 3, min: 126, max: 129 });
  const size = fc.oneof(fc.nat(128), fc.integer({ min: 4_096, max: 300_000 }));
  const written = fc.uniqueArray(fc.tuple(key, size), { selector: ([each]) => each.join() });
  const property = fc.asyncProperty(written, fc.array(key, { minLength: 5 }), async (all, keys) => {
    const puts = [[keyOf(0), LARGE_BYTES] as const, ...all].map(([each, bytes], at) => ({
      type: "put" as const,
      key: each,
      value: Buffer.alloc(bytes, `value ${at}`),
    }));
    const store = await levelStores.open(fresh(), { appendOnly: true });
    await store.write(puts, { sync: false });
    const index = (await store.index?.(keyOf(0)))!;
    await store.close();
    puts.sort((left, right) => Buffer.compare(left.key, right.key));
    for (const gte of keys) {
      const wanted = puts.filter((each) => Buffer.compare(each.key, gte) >= 0);
      const read = await index.iterate({ gte }).next(100, Infinity);
      expect(read.map((each) => [...each.key])).toEqual(wanted.map((each) => [...each.key]));
      expect(read.filter(({ value }, at) => !wanted[at]!.value.equals(value))).toHaveLength(0);
    }
  });
  await fc.assert(property, { seed: 31, numRuns: 15 });
});
