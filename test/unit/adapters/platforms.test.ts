/** The system calls that Windows and macOS need, observed on whatever platform runs the tests. */
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { syncDirectory } from "../../../src/adapters/disk/durable-directory.ts";
import { levelStores } from "../../../src/adapters/leveldb/level-stores.ts";

let directory = "";
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-platforms-"));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await rm(directory, { recursive: true });
});

async function spyOnSync(platform: NodeJS.Platform) {
  const handle = await open(join(directory, "probe"), "w");
  await handle.close();
  vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  return vi.spyOn(Object.getPrototypeOf(handle), "sync");
}

test("on Windows a directory is not synced, but must exist", async () => {
  const sync = await spyOnSync("win32");
  sync.mockRejectedValue(Object.assign(new Error("operation not permitted"), { code: "EPERM" }));
  await expect(syncDirectory(directory)).resolves.toBeUndefined();
  await expect(syncDirectory(join(directory, "none"))).rejects.toMatchObject({ code: "ENOENT" });
});

test.each([
  ["darwin", true, 1],
  ["darwin", false, 0],
  ["linux", true, 0],
] as const)(
  "on %s a write with sync=%s flushes the drive %i times",
  async (platform, sync, times) => {
    const store = await levelStores.open(join(directory, "store"));
    const flush = await spyOnSync(platform);
    await store.write([{ type: "put", key: Uint8Array.of(1), value: Uint8Array.of(2) }], { sync });
    expect(flush).toHaveBeenCalledTimes(times);
    await store.close();
  },
);
