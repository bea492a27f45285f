/** The directory store and the simulated one. `test/s3` runs the same suite against an S3 server. */
import { renameSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, describe, expect, it } from "vitest";
import { DirectoryStore } from "../../src/adapters/object-store/directory-store.ts";
import { openObjectStore } from "../../src/adapters/object-store/open-object-store.ts";
import type { ObjectStore } from "../../src/ports/object-store.ts";
import type { SimBucket } from "../../src/simulation/world/objects/sim-bucket.ts";
import { LATE_MS } from "../../src/simulation/world/objects/sim-object-store.ts";
import { createMemoryPorts } from "../../tools/support/memory-ports.ts";
import { objectStoreSuite } from "./object-store.suite.ts";

const root = await mkdtemp(join(tmpdir(), "ottla-objects-"));
afterAll(() => rm(root, { recursive: true, force: true }));

const BYTES = [Uint8Array.of(1)];
const PAGE_COUNT = 20;

async function directory() {
  const path = await mkdtemp(join(root, "a store-"));
  return { path, store: new DirectoryStore(pathToFileURL(path).href, PAGE_COUNT) };
}

function simulated(auto: boolean) {
  const memory = createMemoryPorts({ auto, storeUrl: "s3://sim?region=sim" });
  return { memory, store: memory.ports.objects as ObjectStore, bucket: memory.bucket as SimBucket };
}

objectStoreSuite("a directory", async () => ({ ...(await directory()), pageCount: PAGE_COUNT }));
objectStoreSuite("the simulator", async () => {
  const { store, bucket } = simulated(true);
  return { store, pageCount: bucket.pageCount };
});

describe("the directory store", () => {
  it("does not create its directory, and does not take its absence for an empty store", async () => {
    const store = await openObjectStore(pathToFileURL(join(root, "unmounted")).href);
    const calls = [
      store.put("a", BYTES),
      store.get("a"),
      store.list("a/"),
      store.folders(""),
      store.delete("a"),
    ];
    for (const outcome of await Promise.allSettled(calls)) {
      const message = expect.stringContaining("unmounted does not exist");
      expect(outcome).toMatchObject({ reason: { code: "INVALID_CONFIG", message } });
    }
    await expect(store.folders("")).rejects.toThrow("cannot list the objects in");
    expect(await readdir(root)).not.toContain("unmounted");
  });

  it("does not list a mount as empty at the moment when it returns", async () => {
    const [mounted, away] = [join(root, "returning"), join(root, "away")];
    await mkdir(mounted);
    const store = new DirectoryStore(pathToFileURL(mounted).href);
    await store.put("x/a", BYTES);
    for (let left = 100; left > 0; left--) {
      renameSync(mounted, away);
      const outcome = store.list("x/").then(
        ({ objects }) => objects.length,
        ({ code }) => code,
      );
      for (let flaps = left % 8; flaps >= 0; flaps--) {
        await new Promise(setImmediate);
        renameSync(away, mounted);
        await new Promise(setImmediate);
        if (flaps > 0) renameSync(mounted, away);
      }
      expect([1, "INVALID_CONFIG"]).toContain(await outcome);
    }
  });

  it("removes empty folders, also while others write into them", async () => {
    const { store } = await directory();
    await Promise.all(
      ["a", "b", "c"].map(async (name) => {
        for (let round = 0; round < 10; round++) {
          await store.put(`x/y/${name}`, BYTES);
          await store.delete(`x/y/${name}`);
        }
      }),
    );
    expect(await store.folders("")).toEqual([]);
  });

  it("removes the temporary files of dead writers, and lists none", async () => {
    const { path, store } = await directory();
    const uploading = join(path, ".uploading");
    await mkdir(uploading);
    for (const name of ["old", "new"]) await writeFile(join(uploading, name), "x");
    await utimes(join(uploading, "old"), 1, 1);
    await store.put("a", BYTES);
    expect(await readdir(uploading)).toEqual(["new"]);
    expect((await store.list("")).objects).toMatchObject([{ key: "a" }]);
  });
});

describe("the simulated store", () => {
  it("completes a put after its timeout", async () => {
    const { memory, store, bucket } = simulated(false);
    bucket.faults = { latePercent: 100 };
    await expect(memory.world.settle(store.put("a", BYTES))).rejects.toMatchObject({
      code: "REMOTE_STORAGE_UNAVAILABLE",
    });
    expect(bucket.objects.has("a")).toBe(false);
    await memory.world.runFor(LATE_MS);
    expect(bucket.objects.has("a")).toBe(true);
  });

  it("completes a put after its writer's death, but takes none from the dead", async () => {
    const { memory, store, bucket } = simulated(false);
    void store.put("a", BYTES);
    memory.restart();
    void store.put("b", BYTES);
    await memory.world.runFor(1_000);
    expect([...bucket.objects.keys()]).toEqual(["a"]);
  });
});
