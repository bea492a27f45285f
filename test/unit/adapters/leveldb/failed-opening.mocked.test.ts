import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { levelStores } from "../../../../src/adapters/leveldb/level-stores.ts";

// A store that cannot be opened leaves nothing open: its replica tries again in the same process.

/** Name of the file or directory whose next sync fails. */
let failing: string | undefined;
/** Opened from here and not closed; LevelDB's own files are not seen. */
const open = new Set<unknown>();

vi.mock("node:fs/promises", async (original) => {
  const actual = await original<typeof import("node:fs/promises")>();
  const tracked: typeof actual.open = async (path, ...rest) => {
    const handle = await actual.open(path, ...rest);
    open.add(handle);
    const { close, datasync, sync } = handle;
    const unlessFailing = (run: () => Promise<void>) => async (): Promise<void> => {
      if (basename(String(path)) !== failing) return run.call(handle);
      failing = undefined;
      throw Object.assign(new Error("EIO: i/o error"), { code: "EIO" });
    };
    handle.datasync = unlessFailing(datasync);
    handle.sync = unlessFailing(sync);
    handle.close = async () => {
      open.delete(handle);
      await close.call(handle);
    };
    return handle;
  };
  return { ...actual, open: tracked };
});

let root = "";

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "ottla-opening-"));
});

afterAll(async () => {
  await rm(root, { recursive: true, force: true });
});

/** Windows cannot sync a directory. */
const SYNCED = process.platform === "win32" ? ["values"] : ["store", "values"];

test.each(SYNCED)("of a failed sync of %s", async (name) => {
  const path = join(root, `of-${name}`, "store");
  const value = new Uint8Array(100_000);
  if (name === "values") {
    const store = await levelStores.open(path, { appendOnly: true });
    await store.write([{ type: "put", key: Uint8Array.of(1), value }], { sync: true });
    await store.close();
  }
  failing = name;
  await expect(levelStores.open(path)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  expect(failing).toBeUndefined();
  expect(open).toEqual(new Set());
  await (await levelStores.open(path)).close();
});
