/** Which records may share a worker with one that was left unsettled. */
import { expect, test } from "vitest";
import type { HeldRecord } from "../../../src/client/queue/core/held-record.ts";
import { Separation } from "../../../src/client/queue/legacy.ts";

function begun(history: Partial<HeldRecord>): HeldRecord {
  const terms = { servesWorkers: true, keepsDelays: true };
  const fresh = { state: "begun", sinceMs: 0, unsettledCount: 0, suspectLimit: 0, terms };
  return { ...fresh, ...history } as HeldRecord;
}

test.each<[Partial<HeldRecord>, number]>([
  [{}, 0],
  [{ suspectLimit: 16 }, 5_000],
  [{ unsettledCount: 1 }, 5_000],
  [{ unsettledCount: 1, sinceMs: 9_000 }, 9_000],
])("beside a record near its limit, %j is postponed for %i ms", (history, delayMs) => {
  const separation = new Separation(() => undefined);
  expect(separation.admit(begun({ unsettledCount: 9 }))).toBe(0);
  expect(separation.admit(begun(history))).toBe(delayMs);
});

test.each<[Partial<HeldRecord>, number, number]>([
  [{ sinceMs: 10_000, outcome: "accept" }, 5, 0],
  [{ sinceMs: 9_999, outcome: "accept" }, 5, 30_000],
  [{ sinceMs: 10_000, outcome: "release" }, 5, 30_000],
  [{ sinceMs: 10_000, outcome: "release" }, 4, 0],
  [{ sinceMs: 1_799_999, outcome: "accept" }, 7, 30_000],
  [{ sinceMs: 1_800_000, outcome: "accept" }, 7, 0],
])(
  "after %j, a forgotten record postpones one with count %i for %i ms",
  (later, unsettledCount, delayMs) => {
    const hung: HeldRecord[] = [];
    const separation = new Separation((record) => hung.push(record));
    const forgotten = begun({ unsettledCount: 5 });
    separation.admit(forgotten);
    separation.remove(begun(later));
    expect(separation.admit(begun({ unsettledCount, sinceMs: 60_000 }))).toBe(delayMs);
    expect(hung).toEqual(delayMs === 0 ? [forgotten] : []);
  },
);

test("a hung record keeps out one near its limit until it ends", () => {
  const separation = new Separation(() => undefined);
  const slow = begun({ unsettledCount: 5 });
  const other = begun({ unsettledCount: 1, sinceMs: 10_000, outcome: "accept" });
  const nearLimit = begun({ unsettledCount: 7, sinceMs: 10_000 });
  expect([separation.admit(slow), separation.admit(other)]).toEqual([0, 0]);
  separation.remove(other);
  expect(separation.admit(nearLimit)).toBe(5_000);
  separation.remove(slow);
  expect(separation.admit(nearLimit)).toBe(0);
});

test("admitting a record does not scan the batch", () => {
  const separation = new Separation(() => undefined);
  const { proxy, revoke } = Proxy.revocable(begun({ unsettledCount: 1 }), {});
  separation.admit(begun({ unsettledCount: 1 }));
  separation.admit(proxy);
  revoke();
  expect(separation.admit(begun({ unsettledCount: 1 }))).toBe(0);
});
