/** Real LevelDB databases that stay open for a long time. */
import * as fs from "node:fs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { encodeRecord, FieldWriter, TAGS } from "../../src/adapters/leveldb/level-format.ts";
import { Manifest } from "../../src/adapters/leveldb/level-manifest.ts";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import { text, utf8 } from "../../src/core/base/bytes.ts";
import type { KeyValueStore } from "../../src/ports/key-value-store.ts";
import { filesLike, scratchDirectory } from "../support/level-files.ts";
import { IS_POSIX } from "../support/platform.ts";

const KEY = utf8("key");
const manifestOf = (path: string): string => filesLike(path, /^MANIFEST/).at(-1)!;

function put(store: KeyValueStore, value: string, key = KEY): Promise<void> {
  return store.write([{ type: "put", key, value: utf8(value) }], { sync: false });
}

describe("an open database", { timeout: 120_000 }, () => {
  /** The manifest holds each table's first and last key, so a long key makes it grow quickly. */
  const LONG_KEY = utf8("z".repeat(8_000));
  const fill = (store: KeyValueStore) => put(store, "x".repeat(300_000), LONG_KEY);

  async function opened(writeBufferBytes = 256 * 1024) {
    const path = scratchDirectory();
    const store = await levelStores.open(path, { writeBufferBytes });
    onTestFinished(() => store.close());
    return { path, store };
  }

  test("starts new manifests, while calls keep their order and their snapshots", async () => {
    const { path, store } = await opened();
    const manifests = new Set<string>();
    await put(store, "0");
    for (let round = 1; round <= 100; round++) {
      const filled = fill(store);
      const iterator = store.iterate({});
      const writes = [filled, put(store, "overwritten"), put(store, `${round}`)];
      expect(text((await iterator.next(1, 1))[0]!.value)).toBe(`${round - 1}`);
      await Promise.all([...writes, iterator.close()]);
      expect(fs.statSync(manifestOf(path)).size).toBeLessThan(600_000);
      manifests.add(manifestOf(path));
    }
    expect(manifests.size).toBeGreaterThan(2);
    expect(filesLike(path, /^LOG.old/)).toEqual([]);
  });

  test("is not reopened under an iterator, and takes writes meanwhile", async () => {
    const { path, store } = await opened();
    await put(store, "old");
    const [first, iterator] = [manifestOf(path), store.iterate({})];
    while (fs.statSync(first).size < 600_000) await fill(store);
    expect(text((await iterator.next(1, 1))[0]!.value)).toBe("old");
    await iterator.close();
    while (manifestOf(path) === first) await fill(store);
  });

  test.runIf(IS_POSIX)(
    "fails instead of going on without the writes of a damaged log",
    async () => {
      const { path, store } = await opened(256 * 1024 * 1024);
      await put(store, "value");
      fs.writeFileSync(filesLike(path, /\.log$/)[0]!, "damage", { flag: "r+" });
      const writing = async (): Promise<void> => {
        for (let round = 0; round < 200; round++) {
          fs.appendFileSync(`${path}/LOG`, "\n".repeat(100_000));
          await fill(store);
        }
      };
      await expect(writing()).rejects.toThrow("damaged while it was open");
      await expect(store.get(KEY)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    },
  );
});

describe("a long manifest", () => {
  /** Its history adds and deletes 20,000 tables. */
  async function aged(): Promise<string> {
    const path = scratchDirectory();
    for (const key of ["in a table", "in the log"]) {
      const store = await levelStores.open(path);
      await put(store, key, utf8(key));
      await store.close();
    }
    const parts: Uint8Array[] = [fs.readFileSync(manifestOf(path))];
    const key = new Uint8Array(30);
    for (let number = 100, at = parts[0]!.length; number <= 20_100; number++) {
      const edit = new FieldWriter()
        .number(TAGS.deletedFile)
        .number(1)
        .number(number - 1);
      if (number < 20_100)
        edit.number(TAGS.newFile).number(1).number(number).number(9).bytes(key).bytes(key);
      parts.push(encodeRecord(edit.written, at));
      at += parts.at(-1)!.length;
    }
    fs.writeFileSync(manifestOf(path), Buffer.concat(parts));
    return path;
  }

  test.each([
    ["a whole record", new Uint8Array(0)],
    ["a torn record", encodeRecord(new Uint8Array(50)).subarray(0, 20)],
    ["zeros", new Uint8Array(100)],
  ])("that ends in %s is shortened before LevelDB reads it", async (_, end) => {
    const path = await aged();
    fs.appendFileSync(manifestOf(path), end);
    const save = vi.spyOn(Manifest.prototype, "save");
    onTestFinished(() => save.mockRestore());
    const store = await levelStores.open(path);
    const entries = await store.iterate({}).next(10, 1e6);
    await store.close();
    expect(entries.map(({ value }) => text(value))).toEqual(["in a table", "in the log"]);
    expect(save).toHaveBeenCalledOnce();
  });

  test.each([200_000, 10])(
    "is refused and kept if it is damaged %i bytes before its end",
    async (back) => {
      const path = await aged();
      const bytes = fs.readFileSync(manifestOf(path));
      bytes[bytes.length - back]! ^= 1;
      fs.writeFileSync(manifestOf(path), bytes);
      await expect(levelStores.open(path)).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
      expect(fs.readFileSync(manifestOf(path)).equals(bytes)).toBe(true);
    },
  );
});
