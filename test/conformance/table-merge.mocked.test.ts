/** Real LevelDB databases that are opened many times. */
import * as fs from "node:fs";
import { expect, test, vi } from "vitest";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import { mergeTables } from "../../src/adapters/leveldb/table-merge.ts";
import { text, utf8 } from "../../src/core/base/bytes.ts";
import { Prng } from "../../src/core/base/prng.ts";
import type { WriteOperation } from "../../src/ports/key-value-store.ts";
import { batchKey } from "../../src/server/storage/segments/keys.ts";
import { filesLike, scratchDirectory } from "../support/level-files.ts";

/** Called before each change of a name, and each sync. */
let onStep: ((step: string) => void) | undefined;

vi.mock("node:fs/promises", async (original) => {
  const actual = await original<typeof import("node:fs/promises")>();
  return {
    ...actual,
    async open(path: string, flags: string) {
      const handle = await actual.open(path, flags);
      const sync = handle.sync.bind(handle);
      handle.sync = async () => {
        onStep?.(path.endsWith("~") ? "sync file" : "sync directory");
        await sync();
      };
      return handle;
    },
    async rename(from: string, to: string) {
      onStep?.(to.endsWith(".ldb") ? "name table" : "name manifest");
      await actual.rename(from, to);
    },
    async unlink(path: string) {
      onStep?.("remove");
      await actual.unlink(path);
    },
  };
});

const tablesIn = (path: string): string[] => filesLike(path, /\.ldb$/);
const put = (offset: number, value: string): WriteOperation => ({
  type: "put",
  key: batchKey(offset),
  value: utf8(value),
});

async function write(
  path: string,
  operations: WriteOperation[],
  appendOnly: boolean,
): Promise<void> {
  const store = await levelStores.open(path, { appendOnly });
  await store.write(operations, { sync: true });
  await store.close();
}

/** A database with a table for each value, because only an append-only one is merged as it opens. */
async function fragmented(count: number): Promise<{ path: string; values: string[] }> {
  const path = scratchDirectory();
  const values = Array.from({ length: count }, (_, offset) => `value ${offset}`);
  for (const [offset, value] of values.entries()) await write(path, [put(offset, value)], false);
  return { path, values };
}

async function expectValues(path: string, values: readonly string[]): Promise<void> {
  const store = await levelStores.open(path);
  const scan = async (reverse: boolean) =>
    (await store.iterate({ reverse }).next(1e6, 1e9)).map(({ value }) => text(value));
  expect(await scan(false)).toEqual(values);
  expect(await scan(true)).toEqual(values.toReversed());
  for (const [offset, value] of values.entries())
    expect(text((await store.get(batchKey(offset)))!)).toBe(value);
  await store.close();
}

test("openings, with truncations between them, leave few tables and the same entries", async () => {
  const [path, prng, values] = [scratchDirectory(), new Prng(1), [] as string[]];
  for (let round = 1; round <= 200; round++) {
    const operations: WriteOperation[] = [];
    for (let cut = round % 45 === 0 ? prng.below(30) : 0; cut > 0; cut--) {
      values.pop();
      operations.push({ type: "delete", key: batchKey(values.length) });
    }
    for (let left = prng.below(4); left >= 0; left--) {
      values.push(`${round}`.padEnd(prng.pick([10, 100, 5_000, 70_000]), "x"));
      operations.push(put(values.length - 1, values.at(-1)!));
    }
    await write(path, operations, true);
    expect(tablesIn(path).length).toBeLessThan(36);
  }
  await expectValues(path, values);
}, 120_000);

test("a merge syncs before each step, and a failure at any step loses nothing", async () => {
  const { path, values } = await fragmented(28);
  const order = ["table", "manifest"]
    .flatMap((file) => ["sync file", `name ${file}`, "sync directory"])
    .filter((step) => process.platform !== "win32" || step !== "sync directory")
    .concat("remove", "remove");
  for (let failing = 1; failing <= order.length; failing++) {
    const [copy, steps] = [scratchDirectory(), [] as string[]];
    fs.cpSync(path, copy, { recursive: true });
    onStep = (step) => {
      if (steps.push(step) >= failing) throw new Error("no space left on device");
    };
    await expect(mergeTables(copy)).rejects.toThrow("no space");
    onStep = undefined;
    expect(steps).toEqual(order.slice(0, failing));
    await expectValues(copy, values);
    await mergeTables(copy);
    await expectValues(copy, values);
    expect(tablesIn(copy).length).toBeLessThan(15);
  }
}, 120_000);

test("a damaged table is reported and left as it is, and the others are merged", async () => {
  const { path, values } = await fragmented(32);
  const file = tablesIn(path)[9]!;
  const bytes = fs.readFileSync(file);
  fs.writeFileSync(file, Buffer.from(bytes).fill(0xff, 0, 3));
  expect((await mergeTables(path)).unreadable).toEqual([expect.stringContaining("is damaged")]);
  expect(tablesIn(path)).toContain(file);
  expect(tablesIn(path).length).toBeLessThan(16);
  fs.writeFileSync(file, bytes);
  await expectValues(path, values);
}, 120_000);

test("a second opening does not merge the tables of an open database", async () => {
  const { path } = await fragmented(28);
  const store = await levelStores.open(path);
  const before = tablesIn(path);
  await expect(levelStores.open(path, { appendOnly: true })).rejects.toMatchObject({
    code: "DIRECTORY_LOCKED",
  });
  expect(tablesIn(path)).toEqual(before);
  await store.close();
}, 120_000);
