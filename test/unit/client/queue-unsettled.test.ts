/** Which records may share a worker with one that was left unsettled. */
import { expect, test } from "vitest";
import type { HeldRecord } from "../../../src/client/queue/core/held-record.ts";
import { Separation } from "../../../src/client/queue/core/unsettled.ts";

function begun(history: Partial<HeldRecord>): HeldRecord {
  const terms = { servesWorkers: true, keepsDelays: true };
  const fresh = { state: "begun", sinceMs: 0, unsettledCount: 0, companyLimit: 0, terms };
  return { ...fresh, ...history } as HeldRecord;
}

test.each<[Partial<HeldRecord>, number]>([
  [{}, 0],
  [{ companyLimit: 16 }, 5_000],
  [{ unsettledCount: 1 }, 5_000],
  [{ unsettledCount: 1, sinceMs: 60_000 }, 30_000],
])("beside a record near its limit, %j is postponed for %i ms", (history, delayMs) => {
  const separation = new Separation();
  expect(separation.admit(begun({ unsettledCount: 9 }))).toBe(0);
  expect(separation.admit(begun(history))).toBe(delayMs);
});

test.each<[Partial<HeldRecord>, number]>([
  [{ sinceMs: 1_800_000, outcome: "accept" }, 0],
  [{ sinceMs: 1_799_999, outcome: "accept" }, 30_000],
  [{ sinceMs: 1_800_000, outcome: "release" }, 30_000],
])("after the new record %j, a forgotten one postpones a suspect for %i ms", (later, delayMs) => {
  const separation = new Separation();
  separation.admit(begun({ unsettledCount: 5 }));
  separation.remove(begun(later));
  expect(separation.admit(begun({ unsettledCount: 5, sinceMs: 3_600_000 }))).toBe(30_000);
  expect(separation.admit(begun({ companyLimit: 16, sinceMs: 3_600_000 }))).toBe(delayMs);
});

test("admitting a record does not scan the batch", () => {
  const separation = new Separation();
  const { proxy, revoke } = Proxy.revocable(begun({ unsettledCount: 1 }), {});
  separation.admit(begun({ unsettledCount: 1 }));
  separation.admit(proxy);
  revoke();
  expect(separation.admit(begun({ unsettledCount: 1 }))).toBe(0);
});
