import { expect, test } from "vitest";
import { Prng } from "../../../../src/core/base/prng.ts";
import {
  type TimeIndexEntry,
  TimeIndexes,
} from "../../../../src/server/storage/log/read/time-index.ts";
import {
  Segment,
  TIME_INDEX_INTERVAL_BYTES,
} from "../../../../src/server/storage/segments/segment.ts";

const BASE = 1_000;
const STEP_COUNT = 100;

/** A segment with an entry every `STEP_COUNT` offsets, of which a probe returns `perProbe`. */
function indexed(times: readonly number[], perProbe: number) {
  const entries = times.map((maxTimestamp, at) => ({
    offset: BASE + (at + 1) * STEP_COUNT - 1,
    maxTimestamp,
  }));
  const summary = {
    baseOffset: BASE,
    endOffset: BASE + times.length * STEP_COUNT,
    sizeBytes: times.length * TIME_INDEX_INTERVAL_BYTES,
    maxTimestamp: times.at(-1) as number,
    createdMs: 0,
  };
  const segment = new Segment("/log", summary, true);
  return async (indexes: TimeIndexes, timestamp: number) => {
    let probesCount = 0;
    const found = await indexes.offsetBefore(segment, timestamp, async (from) => {
      probesCount++;
      const at = Math.floor((from - BASE) / STEP_COUNT);
      return entries.slice(at, at + perProbe);
    });
    const first = entries.find(({ maxTimestamp }) => maxTimestamp >= timestamp) as TimeIndexEntry;
    const exact = first.offset + 1 - STEP_COUNT;
    expect([exact, exact - STEP_COUNT]).toContain(found);
    return probesCount;
  };
}

function rising(count: number, stepOf: (at: number) => number): number[] {
  let time = 0;
  return Array.from({ length: count }, (_, at) => {
    time += stepOf(at);
    return time;
  });
}

test("ends within two intervals before the timestamp, whatever it remembers or has forgotten", async () => {
  const random = new Prng(1);
  for (let round = 0; round < 60; round++) {
    const count = random.between(1, 2_000);
    const times = rising(count, () => random.between(0, 1) * 10 ** random.between(0, round % 9));
    const search = indexed(times, round % 2 === 0 ? 1 : 16);
    const indexes = new TimeIndexes([0, 200, 65_536][round % 3]);
    for (let left = 50; left > 0; left--) {
      const timestamp = (times[random.between(0, count - 1)] as number) - random.between(0, 1);
      expect(await search(indexes, timestamp)).toBeLessThanOrEqual(Math.log2(count) + 8);
    }
  }
});

test("a gigabyte of evenly spaced records takes a few probes, and the same search again none", async () => {
  const search = indexed(
    rising(32_768, () => 7),
    16,
  );
  for (const timestamp of [20_000, 120_000, 229_000]) {
    const indexes = new TimeIndexes();
    expect(await search(indexes, timestamp)).toBeLessThanOrEqual(5);
    expect(await search(indexes, timestamp)).toBe(0);
  }
});

test("forgets the least recently searched segment at its limit", async () => {
  const indexes = new TimeIndexes(400);
  const times = rising(10, () => 1);
  const searches = Array.from({ length: 100 }, () => indexed(times, 16));
  for (const search of searches) await search(indexes, 8);
  expect(await searches.at(-1)?.(indexes, 8)).toBe(0);
  expect(await searches[0]?.(indexes, 8)).toBe(1);
});
