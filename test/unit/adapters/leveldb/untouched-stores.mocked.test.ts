import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { levelStores } from "../../../../src/adapters/leveldb/level-stores.ts";
import { UntouchedStores } from "../../../../src/adapters/leveldb/untouched-stores.ts";

vi.mock("node:fs/promises", async (original) => {
  const refuse = () => Promise.reject(Object.assign(new Error("EXDEV"), { code: "EXDEV" }));
  return { ...(await original<object>()), link: refuse, symlink: refuse };
});

test("a database on another drive is read without a change to its files", async () => {
  const path = mkdtempSync(join(tmpdir(), "ottla-untouched-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const files = () => readdirSync(path).map((name) => [name, readFileSync(join(path, name))]);
  const key = Uint8Array.of(1);
  const original = await levelStores.open(path);
  await original.write([{ type: "put", key, value: key }], { sync: true });
  await original.close();
  // This opening moves the row into a table.
  await (await levelStores.open(path)).close();
  const before = files();

  const stores = new UntouchedStores();
  const copy = await stores.open(path);
  expect((await copy.get(key))?.[0]).toBe(1);
  await copy.close();
  await stores.close();
  expect(files()).toEqual(before);
});
