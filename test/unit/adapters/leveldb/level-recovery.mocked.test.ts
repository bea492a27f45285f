/** Real LevelDB databases on a disk that fails or is damaged. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { unmappedLevelStores } from "../../../../src/adapters/leveldb/level-mappings.ts";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import type { KeyValueStore } from "../../../../src/ports/key-value-store.ts";
import { IS_POSIX } from "../../../support/platform.ts";

/** Each one hits a write-ahead log after it was saved, just before LevelDB reads it. */
let faults: (((log: string) => void) | undefined)[] = [];
let hasHardLinks = true;
let hasInfoLog = true;

vi.mock("node:fs", async (original) => {
  const actual = await original<typeof fs>();
  const readFile = (file: string, ...rest: [() => void]): void =>
    actual.readFile(hasInfoLog ? file : file.replace(/LOG$/, "missing"), ...rest);
  return { ...actual, readFile };
});

vi.mock("node:fs/promises", async (original) => {
  const actual = await original<typeof import("node:fs/promises")>();
  const link: typeof actual.link = async (from, to) => {
    if (!hasHardLinks) throw Object.assign(new Error("not permitted"), { code: "EPERM" });
    await actual.link(from, to);
    const fault = faults.shift();
    if (fault === undefined) return;
    await actual.unlink(from);
    fault(String(from));
  };
  return { ...actual, link };
});

const stores = unmappedLevelStores((reason) => expect.fail(reason));
const cannotOpen = (log: string): void => fs.symlinkSync("nowhere", log);
const readWrongly = (log: string): void =>
  fs.writeFileSync(log, fs.readFileSync(`${log}.saved`).fill(9, 0, 4));
let path = "";

beforeEach(() => {
  path = fs.mkdtempSync(join(tmpdir(), "ottla-recovery-"));
  faults = [];
  hasHardLinks = true;
  hasInfoLog = true;
});
afterEach(() => fs.rmSync(path, { recursive: true }));

function put(store: KeyValueStore, key: string, value: string): Promise<void> {
  return store.write([{ type: "put", key: utf8(key), value: utf8(value) }], { sync: true });
}

/** Opens the database, writes each key with `value` in a write of its own, and closes it. */
async function write(keys: string, value = "old"): Promise<void> {
  const store = await stores.open(path);
  for (const key of keys) await put(store, key, value);
  await store.close();
}

async function read(): Promise<{ entries: string; hasLostWrites: boolean | undefined }> {
  const store = await stores.open(path);
  try {
    const all = await store.iterate({}).next(100, 1e6);
    const entries = all.map(({ key, value }) => `${text(key)}=${text(value).slice(0, 3)}`);
    return { entries: entries.join(" "), hasLostWrites: store.hasLostWrites };
  } finally {
    await store.close();
  }
}

function files(pattern: RegExp): string[] {
  const names = fs.readdirSync(path).filter((name) => pattern.test(name));
  return names.sort().map((name) => join(path, name));
}

function edit(pattern: RegExp, change: (bytes: Buffer) => Uint8Array): void {
  const file = files(pattern).at(-1)!;
  fs.writeFileSync(file, change(fs.readFileSync(file)));
}

describe.each([true, false])(
  "a write-ahead log that LevelDB fails to read (info log: %s)",
  (has) => {
    const WHOLE = { entries: "a=old b=new c=new", hasLostWrites: false };
    beforeEach(async () => {
      hasInfoLog = has;
      await write("ab");
      await write("bc", "new");
    });

    test.each<[string, (log: string) => void]>([
      ...(IS_POSIX
        ? Object.entries({
            "cannot be opened": cannotOpen,
            "cannot be read": (log: string) => fs.symlinkSync(".", log),
          })
        : []),
      ["is not listed", () => undefined],
      ["is read wrongly", readWrongly],
    ])("loses nothing if it %s once", async (_, fault) => {
      faults = [fault];
      expect(await read()).toEqual(WHOLE);
      expect(faults).toEqual([]);
      expect(files(/\.log\./)).toEqual([]);
    });

    test.runIf(IS_POSIX)(
      "fails the opening while the error lasts, and is read afterwards",
      async () => {
        faults = Array(4).fill(cannotOpen);
        for (let attempt = 0; attempt < 2; attempt++) {
          await expect(read()).rejects.toMatchObject({
            code: "KAFKA_STORAGE_ERROR",
            message: expect.stringMatching(/write-ahead log, which is kept: .*IO error/),
          });
        }
        expect(await read()).toEqual(WHOLE);
      },
    );

    test("does not override a later log that was read", async () => {
      const [log] = files(/\.log$/);
      const bytes = fs.readFileSync(log!);
      // Two records of equal size: the first stays, and the second becomes the next log.
      fs.writeFileSync(log!, bytes.subarray(0, bytes.length / 2));
      fs.writeFileSync(join(path, "000099.log"), bytes.subarray(bytes.length / 2));
      faults = [IS_POSIX ? cannotOpen : readWrongly];
      expect(await read()).toEqual(WHOLE);
    });

    test("loses no deletion", async () => {
      const store = await stores.open(path);
      await store.write([{ type: "delete", key: utf8("a") }], { sync: true });
      await store.close();
      faults = [readWrongly];
      expect((await read()).entries).toBe("b=new c=new");
    });

    test("is not read again after later writes", async () => {
      const [log] = files(/\.log$/);
      const bytes = fs.readFileSync(log!);
      await write("b", "end");
      await read();
      fs.writeFileSync(`${log}.saved`, bytes);
      await read();
      const store = await stores.open(path);
      expect(text((await store.get(utf8("b")))!)).toBe("end");
      await store.close();
      expect(files(/\.log\./)).toEqual([]);
    });

    test("needs no hard links", async () => {
      hasHardLinks = false;
      expect(await read()).toEqual(WHOLE);
    });
  },
);

describe("a damaged write-ahead log", () => {
  test("reports lost writes for any bad byte before a later write", async () => {
    // The CRC, the length, the type, the sequence number and the value of the first record.
    for (const at of [0, 4, 5, 6, 7, 23]) {
      await write("ab");
      edit(/\.log$/, (bytes) => bytes.fill(bytes[at]! ^ 0xff, at, at + 1));
      expect((await read()).hasLostWrites, `byte ${at}`).toBe(true);
    }
  });

  test("is reported until the next write, and is kept", async () => {
    await write("abc");
    edit(/\.log$/, (bytes) => bytes.fill(0, 30, 40));
    for (let opening = 0; opening < 2; opening++) {
      expect(await read()).toEqual({ entries: "a=old", hasLostWrites: true });
    }
    await write("d");
    expect(await read()).toEqual({ entries: "a=old d=old", hasLostWrites: false });
    expect(files(/\.log\.kept$/)).toHaveLength(1);
  });

  test("is reported if it is missing", async () => {
    await write("a");
    fs.rmSync(files(/\.log$/)[0]!);
    expect(await read()).toEqual({ entries: "", hasLostWrites: true });
  });

  test.each<[string, (bytes: Buffer) => Uint8Array]>([
    ["its end", (bytes) => bytes.subarray(0, -10)],
    ["a page in its middle", (bytes) => bytes.fill(0, 4_096, 8_192)],
    ["its first page", (bytes) => bytes.fill(0, 26, 4_096)],
  ])("a last write that lacks %s is no loss", async (_, tear) => {
    const store = await stores.open(path);
    await put(store, "a", "old");
    await put(store, "b", "\x01".repeat(100_000));
    await store.close();
    edit(/\.log$/, tear);
    expect(await read()).toEqual({ entries: "a=old", hasLostWrites: false });
  });
});

describe("a database whose list of tables is not whole", () => {
  /** Leaves a table that only the manifest's last record names. */
  beforeEach(async () => {
    const store = await stores.open(path, { writeBufferBytes: 64 * 1024 });
    const [firstLog] = files(/\.log$/);
    await put(store, "a", "x".repeat(100_000));
    await put(store, "b", "old");
    await vi.waitFor(() => expect(fs.existsSync(firstLog!)).toBe(false), { timeout: 60_000 });
    await store.close();
  });

  test.each<[string, RegExp, (file: string) => void]>([
    ["CURRENT is missing", /CURRENT/, (file) => fs.rmSync(file)],
    ["CURRENT is empty", /CURRENT/, (file) => fs.truncateSync(file)],
    ["the manifest is missing", /MANIFEST/, (file) => fs.rmSync(file)],
    [
      "the manifest is cut",
      /MANIFEST/,
      (file) => fs.truncateSync(file, fs.statSync(file).size - 5),
    ],
  ])("is left as it is if %s", async (_, pattern, damage) => {
    const [file] = files(pattern);
    const bytes = fs.readFileSync(file!);
    damage(file!);
    await expect(read()).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
    fs.writeFileSync(file!, bytes);
    expect(await read()).toEqual({ entries: "a=xxx b=old", hasLostWrites: false });
  });
});

describe("an unreadable table", () => {
  /** Each value fills a block of the table. */
  beforeEach(async () => {
    await write("abcdef", "x".repeat(5_000));
    await read();
  });

  test("fails an iterator that skipped one of its blocks", async () => {
    edit(/\.ldb$/, (bytes) => bytes.fill(0xff, 9_000, 10_100));
    const store = await stores.open(path);
    const iterator = store.iterate({});
    expect(await iterator.next(3, 1e6)).toHaveLength(3);
    await expect(iterator.close()).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
    await store.close();
  });

  test.runIf(process.platform === "linux")("fails a read and not the process", async () => {
    const store = await stores.open(path);
    expect(await store.get(utf8("a"))).toHaveLength(5_000);
    expect(fs.readFileSync("/proc/self/maps", "utf8")).not.toContain(path);
    fs.truncateSync(files(/\.ldb$/)[0]!);
    await expect(store.get(utf8("f"))).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
    await store.close();
  });
});
