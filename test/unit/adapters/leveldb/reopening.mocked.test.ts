/** What a reopened LevelDB database has made durable before it takes a write. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { unmappedLevelStores } from "../../../../src/adapters/leveldb/level-mappings.ts";

let onSync = (_path: string): void => {};

vi.mock("../../../../src/adapters/disk/durable-directory.ts", async (original) => {
  const actual =
    await original<typeof import("../../../../src/adapters/disk/durable-directory.ts")>();
  const syncDirectory = (path: string) => {
    onSync(path);
    return actual.syncDirectory(path);
  };
  return { ...actual, syncDirectory };
});

test("the directory is synced after CURRENT names the new manifest", async () => {
  const path = mkdtempSync(join(tmpdir(), "ottla-reopening-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const stores = unmappedLevelStores((reason) => expect.fail(reason));
  const current = () => readFileSync(join(path, "CURRENT"), "utf8");
  await (await stores.open(path)).close();
  const first = current();
  let synced = first;
  onSync = (directory) => {
    if (directory === path) synced = current();
  };
  const store = await stores.open(path);
  const atOpening = [synced, current()];
  await store.close();
  expect(atOpening[0]).not.toBe(first);
  expect(atOpening[0]).toBe(atOpening[1]);
});
