import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import { compareText } from "../../src/core/base/text.ts";
import type { ListedObject, ObjectStore } from "../../src/ports/object-store.ts";
import { streamOf } from "./object-stream.ts";

export interface ObjectStoreSubject {
  /** An empty store. */
  readonly store: ObjectStore;
  /** Objects in a page of a listing. */
  readonly pageCount: number;
}

const bytesOf = (text: string) => new TextEncoder().encode(text);

async function listAll(store: ObjectStore, folder: string) {
  const objects: ListedObject[] = [];
  let continuation: string | undefined;
  let pagesCount = 0;
  do {
    const page = await store.list(folder, continuation);
    objects.push(...page.objects);
    ({ continuation } = page);
    pagesCount++;
  } while (continuation !== undefined);
  return { objects, pagesCount, keys: objects.map(({ key }) => key).sort(compareText) };
}

export function objectStoreSuite(name: string, fresh: () => Promise<ObjectStoreSubject>): void {
  describe(`ObjectStore: ${name}`, () => {
    it("stores the concatenation of the parts, and replaces an object", async () => {
      const { store } = await fresh();
      await store.put("a/b", [bytesOf("xone").subarray(1), bytesOf(""), bytesOf("two")]);
      expect(await store.get("a/b")).toEqual(bytesOf("onetwo"));
      await store.put("a/b", []);
      expect(await store.get("a/b")).toEqual(bytesOf(""));
      expect(await store.get("a/c")).toBeUndefined();
      expect(await store.get("other/c", { start: 0, end: 1 })).toBeUndefined();
    });

    it("stores a stream, and paces each of its bytes", async () => {
      const { store } = await fresh();
      const bytes = randomBytes(1_500_001);
      const stream = streamOf(bytes);
      await store.put("a", stream);
      expect(bytes.equals((await store.get("a")) as Uint8Array)).toBe(true);
      expect(stream.pacedBytes).toBe(bytes.length);
    });

    it("stores nothing of a stream that fails, and rejects with its error", async () => {
      const { store } = await fresh();
      const error = new Error("stop");
      async function* pieces() {
        yield [bytesOf("one")];
        throw error;
      }
      for (const failing of [{ pieces: pieces() }, { pace: () => Promise.reject(error) }]) {
        await expect(store.put("a", { ...streamOf(bytesOf("one")), ...failing })).rejects.toBe(
          error,
        );
      }
      expect(await store.get("a")).toBeUndefined();
    });

    it.each([
      [2, 5, "234"],
      [0, 10, "0123456789"],
      [8, 100, "89"],
      [10, 12, ""],
      [50, 60, ""],
      [4, 4, ""],
    ])("reads the range from %i to %i", async (start, end, expected) => {
      const { store } = await fresh();
      await store.put("digits", [bytesOf("0123456789")]);
      expect(await store.get("digits", { start, end })).toEqual(bytesOf(expected));
    });

    it("stores a large object of many parts", async () => {
      const { store } = await fresh();
      const parts = Array.from({ length: 3_001 }, (_, index) => new Uint8Array(3_000).fill(index));
      await store.put("large", parts);
      expect(Buffer.concat(parts).equals((await store.get("large")) as Uint8Array)).toBe(true);
    });

    it("shows one whole object of several that are written at once", async () => {
      const { store } = await fresh();
      const versions = [1, 2, 3].map((value) => new Uint8Array(300_000).fill(value));
      await Promise.all(versions.map((version) => store.put("x/y", [version])));
      const found = (await store.get("x/y")) as Uint8Array;
      expect([found.length, new Set(found).size]).toEqual([300_000, 1]);
    });

    it("lists objects at any depth, and folders at one", async () => {
      const { store } = await fresh();
      const keys = ["t-1/0/a", "t/0/a", "t/0/b c+&<é", "t/1/a", "t/top"];
      for (const key of keys) await store.put(key, [bytesOf("abc")]);
      expect((await listAll(store, "")).keys).toEqual(keys);
      const { objects, keys: below } = await listAll(store, "t/");
      expect(below).toEqual(keys.slice(1));
      expect(objects[0]?.sizeBytes).toBe(3);
      expect(objects[0]?.modifiedMs).toBeGreaterThan(Date.UTC(2020, 0));
      expect([...(await store.folders(""))].sort(compareText)).toEqual(["t", "t-1"]);
      expect([...(await store.folders("t/"))].sort(compareText)).toEqual(["0", "1"]);
      expect((await listAll(store, "none/")).keys).toEqual([]);
      expect(await store.folders("none/")).toEqual([]);
    });

    it("lists each object once, over several pages", async () => {
      const { store, pageCount } = await fresh();
      const folderOf = (index: number) => ["t", "t-1", "t.2"][index % 3];
      const keys = Array.from({ length: pageCount + 5 }, (_, at) => `p/${folderOf(at)}/${at}`);
      for (let at = 0; at < keys.length; at += 16) {
        await Promise.all(keys.slice(at, at + 16).map((key) => store.put(key, [bytesOf("x")])));
      }
      expect(await listAll(store, "p/")).toMatchObject({
        keys: keys.sort(compareText),
        pagesCount: 2,
      });
    });

    it("deletes an object, also twice", async () => {
      const { store } = await fresh();
      await store.put("a/b/c", [bytesOf("x")]);
      await store.put("a/d", [bytesOf("x")]);
      await store.delete("a/b/c");
      await store.delete("a/b/c");
      expect(await store.get("a/b/c")).toBeUndefined();
      expect((await listAll(store, "a/")).keys).toEqual(["a/d"]);
    });

    it.each(["", "../a", "a/../b", "/a", "a//b", "a/", ".hidden"])(
      "refuses the key %j",
      async (key) => {
        const { store } = await fresh();
        const refusal = { code: "INVALID_REQUEST" };
        await expect(store.put(key, [])).rejects.toMatchObject(refusal);
        await expect(store.get(key)).rejects.toMatchObject(refusal);
        await expect(store.delete(key)).rejects.toMatchObject(refusal);
      },
    );
  });
}
