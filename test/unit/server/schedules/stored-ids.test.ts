/** The filter of deduplication ids must never rule out an id that the database has. */
import { expect, test } from "vitest";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { StoredIds } from "../../../../src/server/schedules/stored-ids.ts";

const CAPACITY_COUNT = 4_096;
const keysOf = (name: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `ut ${name}-é-${index}`);

/** A scan sees the keys from its start, and ends when the test says so. */
class Database {
  readonly keys = new Set<string>();
  readonly #scans: (() => void)[] = [];
  scansCount = 0;
  readonly ids = new StoredIds({
    capacityCount: CAPACITY_COUNT,
    count: () => this.keys.size,
    store: {
      scan: async (_, visit) => {
        const snapshot = [...this.keys];
        this.scansCount++;
        await new Promise<void>((resolve) => this.#scans.push(resolve));
        snapshot.every((key) => visit({ key: utf8(key), value: new Uint8Array() }));
      },
    },
  });

  put(keys: readonly string[]): void {
    for (const key of keys) this.keys.add(key);
    const value = new Uint8Array();
    this.ids.onWritten(keys.map((key) => ({ type: "put", key: utf8(key), value })));
  }

  async endScans(): Promise<void> {
    for (const end of this.#scans.splice(0)) end();
    await new Promise(setImmediate);
  }

  /** The share of absent ids that would be read. */
  readShare(): number {
    expect([...this.keys].filter((key) => !this.ids.mayHave(key))).toEqual([]);
    return keysOf("absent", 1_000).filter((key) => this.ids.mayHave(key)).length / 1_000;
  }
}

test("every id is read until the scan has ended, and writes during the scan count", async () => {
  const database = new Database();
  database.put(keysOf("before", 1_000));
  expect(database.scansCount).toBe(0);
  expect(database.readShare()).toBe(1);
  database.put(keysOf("during", 1_000));
  expect(database.readShare()).toBe(1);
  await database.endScans();
  database.put(keysOf("after", 2_000));
  expect(database.readShare()).toBeLessThan(0.1);
  expect(database.scansCount).toBe(1);
});

test("a full filter is replaced only once few ids are left", async () => {
  const database = new Database();
  database.readShare();
  await database.endScans();
  database.put(keysOf("many", 10 * CAPACITY_COUNT));
  expect(database.readShare()).toBeGreaterThan(0.5);
  expect(database.scansCount).toBe(1);
  database.keys.clear();
  database.put(keysOf("few", 100));
  expect(database.readShare()).toBe(1);
  await database.endScans();
  expect(database.readShare()).toBeLessThan(0.01);
  expect(database.scansCount).toBe(2);
});

test("a scan that is cut short rules out nothing", async () => {
  const database = new Database();
  database.put(keysOf("stored", 10));
  database.readShare();
  database.ids.close();
  await database.endScans();
  expect(database.readShare()).toBe(1);
});
