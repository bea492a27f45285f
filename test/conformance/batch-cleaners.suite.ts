/** The log cleaner's work on records: the same contract for a thread and for the simulator's twin. */
import { describe, expect, test } from "vitest";
import { recordsSection } from "../../src/core/record/batch.ts";
import type { CleanedBatch, OpenBatch } from "../../src/core/record/batch-cleaner.ts";
import { batchOf } from "../../src/core/record/batch-compaction.ts";
import { OFFSET_MAP_ENTRY_BYTES } from "../../src/core/record/offset-map.ts";
import type { BatchCleaners } from "../../src/ports/batch-cleaners.ts";
import { crc32c } from "../../src/simulation/world/sim-codecs.ts";
import { keyedBatch, recordsOf } from "../support/compaction.ts";

const OPTIONS = {
  bytes: 100 * OFFSET_MAP_ENTRY_BYTES,
  loadFactor: 0.9,
  entriesCountMax: 100,
  hashKey: new Uint8Array(16),
};
const RULES = { mappedEnd: 1_000, nowMs: 0, deleteRetentionMs: 0 };

function opened(keys: readonly string[], baseOffset: number): OpenBatch {
  const batch = keyedBatch(
    keys.map((key) => ({ key, value: `${key} at ${baseOffset}` })),
    { baseOffset },
  );
  return { header: batch.header, section: recordsSection(batch) };
}

function offsetsOf(batch: CleanedBatch | undefined): readonly number[] {
  if (batch === undefined || typeof batch === "string") throw new Error(`it is ${batch}`);
  return recordsOf([batchOf(batch, undefined, crc32c)]).map(({ offset }) => offset);
}

export function batchCleanersSuite(name: string, make: () => BatchCleaners): void {
  describe(`${name} as BatchCleaners`, () => {
    test("takes out what was superseded, and leaves the caller's batches alone", async () => {
      const over = new AbortController();
      const cleaner = make().open(OPTIONS, over.signal, () => false);
      const batches = [
        opened(["a", "b"], 0),
        opened(["a", "c"], 2),
        opened(["a"], 4),
        opened([], 5),
      ];
      const before = batches.map(({ section }) => [...section]);
      expect(await cleaner.map(batches, 0)).toMatchObject({ count: 4, keysCount: 3 });
      const { batches: cleaned, recordsWithoutKeyCount } = await cleaner.clean(batches, RULES);
      expect(offsetsOf(cleaned[0])).toEqual([1]);
      expect(offsetsOf(cleaned[1])).toEqual([3]);
      expect(cleaned.slice(2)).toEqual(["unchanged", "unchanged"]);
      expect(recordsWithoutKeyCount).toBe(0);
      expect(await cleaner.clean(batches.slice(0, 1), RULES)).toMatchObject({ batches: [{}] });
      expect(batches.map(({ section }) => [...section])).toEqual(before);
      expect(await cleaner.clean([], RULES)).toEqual({ batches: [], recordsWithoutKeyCount: 0 });
      over.abort();
    });

    test("says how many batches its memory has room for", async () => {
      const over = new AbortController();
      const cleaner = make().open(OPTIONS, over.signal, () => false);
      const batches = Array.from({ length: 200 }, (_, index) => opened([`key-${index}`], index));
      const { count, keysCount, utilization } = await cleaner.map(batches, 0);
      expect(count).toBe(keysCount);
      expect(count).toBeLessThan(100);
      expect(utilization).toBeGreaterThan(0.8);
      over.abort();
    });

    test("refuses records that are malformed, and goes on", async () => {
      const over = new AbortController();
      const cleaner = make().open(OPTIONS, over.signal, () => false);
      const good = opened(["a"], 0);
      const bad = { ...good, section: good.section.subarray(1) };
      const corrupt = { code: "CORRUPT_MESSAGE" };
      await expect(cleaner.map([bad], 0)).rejects.toMatchObject(corrupt);
      await expect(cleaner.clean([bad], RULES)).rejects.toMatchObject(corrupt);
      expect(await cleaner.map([good], 0)).toMatchObject({ count: 1 });
      over.abort();
    });

    test("a cleaning knows nothing of the one before it, which cannot reach it", async () => {
      const cleaners = make();
      for (const isInterrupted of [false, true]) {
        const [first, second] = [new AbortController(), new AbortController()];
        const earlier = cleaners.open(OPTIONS, first.signal, () => false);
        const mapped = earlier.map([opened(["a", "b"], 10)], 0).catch(() => undefined);
        if (!isInterrupted) await mapped;
        first.abort();
        const later = cleaners.open(OPTIONS, second.signal, () => false);
        await expect(earlier.map([opened(["a"], 20)], 0)).rejects.toMatchObject({ code: "CLOSED" });
        expect(await later.map([opened(["c"], 1)], 0)).toMatchObject({ keysCount: 1 });
        expect((await later.clean([opened(["a"], 0)], RULES)).batches).toEqual(["unchanged"]);
        second.abort();
      }
    });

    test("answers nobody once it is over", async () => {
      const over = new AbortController();
      const cleaner = make().open(OPTIONS, over.signal, () => false);
      const closed = { code: "CLOSED" };
      const pending = expect(cleaner.map([opened(["a"], 0)], 0)).rejects.toMatchObject(closed);
      over.abort();
      await pending;
      await expect(cleaner.map([], 0)).rejects.toMatchObject(closed);
      const late = make().open(OPTIONS, over.signal, () => false);
      await expect(late.clean([], RULES)).rejects.toMatchObject(closed);
    });
  });
}
