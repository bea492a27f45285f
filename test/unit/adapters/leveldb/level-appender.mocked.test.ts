/** Writes to closed databases, which the real LevelDB then reads. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { levelStores } from "../../../../src/adapters/leveldb/level-stores.ts";

/** The appender's writes and syncs, by file name. */
const calls = vi.hoisted((): string[] => []);

vi.mock("node:fs", async (original) => {
  const actual = await original<typeof import("node:fs")>();
  const names = new Map<number, string>();
  const syncing = new Map<number, boolean>();
  const open = (path, flags, done) =>
    actual.open(path, flags, (error, fd) => {
      names.set(fd, path.split(/[./]/).at(-1));
      syncing.set(fd, (flags & (actual.constants.O_DSYNC ?? 0)) !== 0);
      done(error, fd);
    });
  const writev = (fd, parts, at, done) => {
    calls.push(`write ${names.get(fd)}`);
    if (syncing.get(fd)) calls.push(`sync ${names.get(fd)}`);
    actual.writev(fd, parts, at, (error, bytesWritten) => done(error, { bytesWritten }));
  };
  const fdatasync = (fd, done) => {
    calls.push(`sync ${names.get(fd)}`);
    actual.fdatasync(fd, done);
  };
  return { ...actual, default: { ...actual.default, open, writev, fdatasync } };
});

const SYNC = { sync: true };
const LARGE = 70_000;
let root = "";

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "ottla-appender-"));
});
afterEach(() => fs.rmSync(root, { recursive: true }));

function put(key: number, size: number) {
  return { type: "put", key: Uint8Array.of(key), value: new Uint8Array(size).fill(key) } as const;
}

/** An open database with one large value. */
async function created() {
  const path = fs.mkdtempSync(`${root}/`);
  const store = await levelStores.open(path, { appendOnly: true });
  await store.write([put(0, LARGE)], SYNC);
  return { path, store };
}

async function closed() {
  const { path, store } = await created();
  await store.close();
  return { path, appender: await levelStores.openAppender(path) };
}

function logOf(path: string): string {
  return join(
    path,
    fs.readdirSync(path).find((name) => name.endsWith(".log")),
  );
}

async function sizesIn(path: string): Promise<number[]> {
  const store = await levelStores.open(path);
  const entries = await store.iterate({}).next(100, Number.POSITIVE_INFINITY);
  expect(store.hasLostWrites).toBe(false);
  await store.close();
  for (const { key, value } of entries) expect(value.every((byte) => byte === key[0])).toBe(true);
  return entries.map(({ value }) => value.length);
}

test("writes the same bytes as LevelDB", async () => {
  const size = fc.oneof(fc.nat(200), fc.nat(2 * LARGE));
  const change = fc.tuple(fc.nat(9), fc.option(size));
  const writes = fc.array(fc.array(change, { minLength: 1, maxLength: 3 }), { maxLength: 6 });
  // These end a record from 12 bytes before the end of a block to just after it.
  const examples = Array.from({ length: 14 }, (_, n) => [[[[1, 32_684 + n]], [[2, 5]]]]);
  const property = fc.asyncProperty(writes, async (all) => {
    const [real, ours] = await Promise.all([created(), closed()]);
    for (const changes of all) {
      const operations = changes.map(([key, bytes]) =>
        bytes === null ? { type: "delete", key: Uint8Array.of(key) } : put(key, bytes),
      );
      await real.store.write(operations, { sync: false });
      await ours.appender.write(operations, { sync: false });
    }
    await real.store.close();
    for (const file of [logOf, (path: string) => `${path}/values`]) {
      expect(fs.readFileSync(file(ours.path)).equals(fs.readFileSync(file(real.path)))).toBe(true);
    }
  });
  await fc.assert(property, { seed: 44, numRuns: 40, examples });
}, 60_000);

test("a write replaces a value that is already in a table", async () => {
  const { path, appender } = await closed();
  await appender.write([put(1, 1), put(2, 2)], SYNC);
  expect(await sizesIn(path)).toEqual([LARGE, 1, 2]);
  await (await levelStores.openAppender(path)).write([put(2, LARGE + 2)], SYNC);
  expect(await sizesIn(path)).toEqual([LARGE, 1, LARGE + 2]);
});

test("values are synced before their pointers are written, those of earlier writes too", async () => {
  const { appender } = await closed();
  calls.length = 0;
  for (const _ of [1, 2]) {
    await appender.write([put(1, LARGE)], SYNC);
    expect(calls.splice(0)).toEqual(["write values", "sync values", "write log", "sync log"]);
  }
  await appender.write([put(1, 1)], SYNC);
  expect(calls.splice(0)).toEqual(["write log", "sync log"]);
  await appender.write([put(2, LARGE)], { sync: false });
  await appender.write([put(3, 1)], SYNC);
  expect(calls).toEqual(["write values", "write log", "sync values", "write log", "sync log"]);
});

test.each([
  ["a torn log", (path: string) => fs.appendFileSync(logOf(path), "torn")],
  ["a missing log", (path: string) => fs.rmSync(logOf(path))],
  ["a second log", (path: string) => fs.writeFileSync(`${path}/000099.log`, "")],
  ["a saved log", (path: string) => fs.writeFileSync(`${path}/000001.log.saved`, "")],
  ["a reported loss", (path: string) => fs.writeFileSync(`${path}/000001.log.damaged`, "")],
  ["no CURRENT", (path: string) => fs.rmSync(`${path}/CURRENT`)],
])("a database with %s must be opened", async (_, damage) => {
  const { path, appender } = await closed();
  expect(appender).toBeDefined();
  damage(path);
  expect(await levelStores.openAppender(path)).toBeUndefined();
});

test("a long log must be opened, which empties it", async () => {
  const { path, appender } = await closed();
  for (const key of [1, 2, 3]) {
    expect(appender.isFull).toBe(false);
    await appender.write(new Array(12).fill(put(key, 4_000)), SYNC);
  }
  expect(appender.isFull).toBe(true);
  expect(await levelStores.openAppender(path)).toBeUndefined();
  expect(await sizesIn(path)).toEqual([LARGE, 4_000, 4_000, 4_000]);
  expect(await levelStores.openAppender(path)).toBeDefined();
});

test("it creates a database that LevelDB opens, but only if asked to", async () => {
  const path = fs.mkdtempSync(`${root}/`);
  expect(await levelStores.openAppender(path)).toBeUndefined();
  const appender = await levelStores.openAppender(path, { createIfMissing: true });
  await appender.write([put(1, LARGE), put(2, 2)], SYNC);
  await (await levelStores.openAppender(path)).write([put(3, LARGE)], SYNC);
  expect(await sizesIn(path)).toEqual([LARGE, 2, LARGE]);
});

test.each([
  ["an empty log alone", { "000003.log": "" }],
  ["a torn CURRENT", { "000003.log": "", "MANIFEST-000002": "any", CURRENT: "\0\0\0" }],
  ["LevelDB's unsynced manifest", { "MANIFEST-000001": "", CURRENT: "MANIFEST-000001\n" }],
])("a creation that left %s begins again, unless there is data", async (_, files) => {
  const torn = (more = {}) => {
    const path = fs.mkdtempSync(`${root}/`);
    for (const [name, content] of Object.entries({ ...files, ...more })) {
      fs.writeFileSync(`${path}/${name}`, content);
    }
    return path;
  };
  const path = torn();
  expect(await levelStores.openAppender(path, { createIfMissing: true })).toBeUndefined();
  expect(await sizesIn(path)).toEqual([]);
  for (const name of ["000003.log", "000005.ldb", "values"]) {
    const damaged = torn({ [name]: "data" });
    await expect(levelStores.open(damaged)).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
    expect(fs.readFileSync(`${damaged}/${name}`, "utf8")).toBe("data");
  }
});

test("an index has what LevelDB has, or there is none", async () => {
  const change = fc.tuple(fc.nat(9), fc.option(fc.constantFrom(5, 5_000)));
  const writes = fc.array(fc.array(change, { minLength: 1, maxLength: 3 }), { maxLength: 4 });
  let indexedCount = 0;
  const property = fc.asyncProperty(writes, writes, fc.nat(9), async (older, newer, first) => {
    const write = async (store, all) => {
      for (const changes of all) {
        const operations = changes.map(([key, bytes]) =>
          bytes === null ? { type: "delete", key: Uint8Array.of(key) } : put(key, bytes),
        );
        await store.write(operations, { sync: false });
      }
    };
    const { path, store } = await created();
    await write(store, older);
    await store.close();
    // This opening turns the older writes into a table.
    await sizesIn(path);
    const appender = await levelStores.openAppender(path);
    await write(appender, newer);
    const range = { gte: Uint8Array.of(first) };
    const index = await appender.index(range.gte);
    if (index === undefined) return;
    indexedCount++;
    const opened = await levelStores.open(path);
    const all = (source) => source.iterate(range).next(100, Number.POSITIVE_INFINITY);
    expect(await all(index)).toEqual(await all(opened));
    await opened.close();
  });
  await fc.assert(property, { seed: 90, numRuns: 60 });
  expect(indexedCount).toBeGreaterThan(5);
}, 60_000);

test("a log that was damaged since is not indexed", async () => {
  const { path, appender } = await closed();
  await appender.write([put(1, LARGE)], SYNC);
  await appender.write([{ type: "delete", key: Uint8Array.of(1) }, put(2, 2)], SYNC);
  expect((await appender.index(Uint8Array.of(1))).lastKey).toEqual(Uint8Array.of(2));
  fs.truncateSync(logOf(path), fs.statSync(logOf(path)).size - 1);
  expect(await appender.index(Uint8Array.of(1))).toBeUndefined();
});

test.runIf(fs.existsSync("/dev/full"))("no write follows a failed one", async () => {
  const { path, appender } = await closed();
  const log = logOf(path);
  fs.renameSync(log, `${root}/aside`);
  fs.symlinkSync("/dev/full", log);
  await expect(appender.write([put(1, LARGE)], SYNC)).rejects.toMatchObject({ code: "DISK_FULL" });
  fs.renameSync(`${root}/aside`, log);
  await expect(appender.write([put(2, 2)], SYNC)).rejects.toMatchObject({ code: "DISK_FULL" });
  await appender.close();
  expect(await sizesIn(path)).toEqual([LARGE]);
});
