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
