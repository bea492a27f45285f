/** The decisions about scheduled records: headers, clocks, cron, the index, and races with clients. */
import { describe, expect, test } from "vitest";
import { cronerCalendar } from "../../../../src/adapters/cron/croner-calendar.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { IndexDraft } from "../../../../src/core/schedule/index-draft.ts";
import { RecentWrites } from "../../../../src/core/schedule/recent-writes.ts";
import { type Change, pack } from "../../../../src/core/schedule/records.ts";
import { readRequest } from "../../../../src/core/schedule/request.ts";
import { SETTLE_MS, SteadyClock } from "../../../../src/core/schedule/steady-clock.ts";

const NOW_MS = Date.parse("2027-01-01T00:00:00Z");

describe("headers", () => {
  const read = (given: Record<string, string>) => {
    const all = Object.entries({ topic: "t", ...given });
    return readRequest(
      all.map(([name, value]) => ({ key: `ottla.schedule.${name}`, value: utf8(value) })),
      NOW_MS,
    );
  };

  test("a delay is rounded up, and a time is kept", () => {
    expect(read({ "delay.ms": "10" }).when).toEqual({ type: "at", dueMs: NOW_MS + 11 });
    expect(read({ at: "2027-01-01T02:00:00+01:00" }).when).toEqual({
      type: "at",
      isFixed: true,
      dueMs: NOW_MS + 3_600_000,
    });
  });

  test.each([
    [{}, /exactly one of/],
    [{ "delay.ms": "1", at: `${NOW_MS}` }, /exactly one of/],
    [{ "delay.ms": "1.5" }, /delay.ms is "1.5"; expected an integer/],
    [{ delay: "1" }, /ottla.schedule.delay is not known/],
    [{ at: `${NOW_MS / 1_000}` }, /after 2001/],
    [{ at: `${NOW_MS * 1_000}` }, /ten years/],
    [{ at: "2027-01-02T00:00:00" }, /with a zone/],
    [{ at: "2027-02-31T00:00:00Z" }, /ISO 8601/],
    [{ cron: "@daily" }, /needs the header ottla.schedule.id/],
    [{ cancel: "true" }, /needs the header ottla.schedule.id/],
    [{ "delay.ms": "1", id: "@1.x" }, /does not start with @/],
    [{ "delay.ms": "1", timezone: "UTC" }, /needs the header ottla.schedule.cron/],
    [{ "delay.ms": "1", partition: "-1" }, /partition is "-1"/],
  ])("refuses %j", (given, reason) => {
    expect(() => read(given)).toThrow(reason);
  });
});

test("a jump of the clock is believed only once it has lasted", () => {
  const clock = new SteadyClock();
  clock.read(NOW_MS, 0);
  expect(clock.read(NOW_MS + 5_010, 10)).toEqual({
    earliestMs: NOW_MS + 10,
    latestMs: NOW_MS + 5_010,
  });
  expect(clock.read(NOW_MS - 4_980, 20)).toEqual({
    earliestMs: NOW_MS - 4_980,
    latestMs: NOW_MS + 20,
  });
  const wallMs = NOW_MS - 4_980 + SETTLE_MS;
  expect(clock.read(wallMs, 20 + SETTLE_MS)).toEqual({ earliestMs: wallMs, latestMs: wallMs });
});

test.each([
  [
    "a skipped time fires when the clocks change",
    "30 2 * * *",
    "2027-03-27T12:00Z",
    ["03-28T01:00", "03-29T00:30"],
  ],
  ["a repeated time fires once", "30 2 * * *", "2027-10-30T12:00Z", ["10-31T00:30", "11-01T01:30"]],
  [
    "every hour includes the repeated one",
    "30 * * * *",
    "2027-10-31T00:00Z",
    ["10-31T00:30", "10-31T01:30"],
  ],
])("daylight saving: %s", (_title, cron, from, expected) => {
  let atMs = Date.parse(from);
  const times = expected.map(() => {
    atMs = cronerCalendar.next(cron, "Europe/Berlin", atMs) ?? Number.NaN;
    return new Date(atMs).toISOString().slice(5, 16);
  });
  expect(times).toEqual(expected);
});

describe("a transaction and a later plain write of one id", () => {
  const put = (dueMs: number): Change => ["rt id", pack({ lane: "lane", dueMs })];

  test.each([
    [put(2), { lane: "lane", dueMs: 2 }, 1],
    [["rt id", null] as Change, undefined, 0],
  ])("the later offset wins although the transaction commits last", (later, pending, count) => {
    const draft = new IndexDraft(new Map(), 0);
    const staged = { change: put(1), offset: 10, producerId: 7 };
    draft.add(staged);
    draft.add({ change: later, offset: 11, producerId: -1 });
    expect(draft.holds).toBe(1);
    draft.endStaged(staged, true);
    expect(draft.head("rt id")).toEqual(pending && { offset: 11, holds: 0, pending });
    expect([draft.settle(new Map()).get("lane")?.count ?? 0, draft.holds]).toEqual([count, 0]);
  });
});

test("an id is unseen from the start of its write until the index has it", () => {
  const writes = new RecentWrites(5);
  expect([writes.isSeen("a", 4), writes.isSeen("a", 5)]).toEqual([false, true]);
  writes.begin("a");
  writes.forget(100);
  expect([writes.isSeen("a", 100), writes.isSeen("b", 5)]).toEqual([false, true]);
  writes.end(["a"], 9);
  expect([writes.isSeen("a", 8), writes.isSeen("a", 9)]).toEqual([false, true]);
  writes.forget(9);
  expect([writes.isSeen("a", 8), writes.isSeen("a", 9)]).toEqual([false, true]);
});
