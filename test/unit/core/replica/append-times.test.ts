import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  agesFrom,
  appendedSince,
  followedBy,
  timesWithin,
  withAppend,
  withStored,
} from "../../../../src/core/replica/append-times.ts";

const DAY_MS = 86_400_000;
const moment = { retentionMs: 7 * DAY_MS, logStartOffset: 0 };
const append = (times, baseOffset, maxTimestamp, nowMs, more = {}) =>
  withAppend(times, { baseOffset, maxTimestamp }, { ...moment, nowMs, ...more });

test("a record that is on time, or follows another late one within a minute, changes nothing", () => {
  const none = [];
  expect(append(none, 0, DAY_MS - 60_000, DAY_MS)).toBe(none);
  const times = append(none, 5, 0, DAY_MS);
  expect(times).toEqual([5, DAY_MS + 60_000]);
  expect(append(times, 6, 0, DAY_MS + 60_000)).toBe(times);
  expect([agesFrom(times, 5, 7), agesFrom(times, 6, 7)]).toEqual([7, DAY_MS + 60_000]);
  expect([appendedSince(times, DAY_MS), appendedSince(times, 2 * DAY_MS)]).toEqual([5, Infinity]);
});

test("the times of truncated and of deleted records go", () => {
  const times = [0, 10, 5, 20, 8, 30, 12, 40];
  expect(append(times, 10, 0, DAY_MS, { logStartOffset: 6 })).toEqual([
    5,
    20,
    8,
    30,
    10,
    DAY_MS + 60_000,
  ]);
});

test("no record ages from before its append, or from much later, and the times stay few", async () => {
  const pauses = fc.array(fc.integer({ min: 0, max: 600_000 }), {
    minLength: 1_000,
    maxLength: 2_000,
  });
  const property = fc.property(pauses, (pausesMs) => {
    let [times, nowMs] = [[], DAY_MS];
    const appendedMs = pausesMs.map((pauseMs, offset) => {
      nowMs += pauseMs;
      times = append(times, offset, 0, nowMs);
      return nowMs;
    });
    const gains = appendedMs.map((ms, offset) => agesFrom(times, offset + 1, 0) - ms);
    expect(times.length).toBeLessThanOrEqual(256);
    expect(Math.min(...gains)).toBeGreaterThanOrEqual(0);
    expect(Math.max(...gains)).toBeLessThanOrEqual(60_000 + (nowMs - DAY_MS) / 50);
  });
  await fc.assert(property, { seed: 1, numRuns: 10 });
});

test("a mirror keeps the times of records that its source no longer has", () => {
  expect(followedBy([0, 10, 5, 20, 8, 30], [8, 30, 12, 40], 6)).toEqual([5, 20, 8, 30, 12, 40]);
});

test("an object gets the pair that is in force at its start, and those within it", () => {
  const times = [2, 10, 5, 20, 8, 30];
  expect(timesWithin(times, 0, 2)).toBeUndefined();
  expect(timesWithin(times, 0, 5)).toEqual([2, 10]);
  expect(timesWithin(times, 6, 9)).toEqual([6, 20, 8, 30]);
});

test("a log takes the times of the stored records that it has missed, and keeps its later ones", () => {
  const objects = [
    { baseOffset: 4, endOffset: 6, appendTimes: [5, 20] },
    { baseOffset: 6, endOffset: 9, appendTimes: [6, 20, 8, 30] },
  ];
  expect(withStored([0, 10, 9, 40], objects)).toEqual([0, 10, 5, 20, 8, 30, 9, 40]);
  expect(withStored([0, 10], [{ baseOffset: 0, endOffset: 9 }])).toEqual([0, 10]);
});
