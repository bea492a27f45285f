/** With the default settings, failures and crashes are retried for about an hour. */
import { expect, test } from "vitest";
import { effectiveGroupConfig } from "../../../../src/core/config/group-config.ts";
import { ACKNOWLEDGE } from "../../../../src/core/share-partition/acknowledgements.ts";
import type { ShareWindow } from "../../../../src/core/share-partition/window.ts";
import { acquireFrom, denseLog, windowOver } from "../../../support/share-window.ts";

const DEFAULTS = effectiveGroupConfig({ properties: new Map() }).share;
const MINUTE_MS = 60_000;

type Held = ReturnType<typeof acquireFrom>["acquired"];
const as = (type: number, held: Held) => held.map((range) => ({ ...range, types: [type] }));

/** Fetches as soon as it can, until the first dead letter. Returns the time of that. */
function run(
  count: number,
  isWorker: boolean,
  handle: (window: ShareWindow, held: Held, nowMs: number) => void,
): { window: ShareWindow; nowMs: number } {
  const log = denseLog(1, count);
  const window = windowOver(log, DEFAULTS);
  let nowMs = 0;
  while (window.archivingCount === 0) {
    const { acquired } = acquireFrom(window, log, "a", { isWorker }, nowMs);
    if (acquired.length > 0) handle(window, acquired, nowMs);
    else {
      nowMs = Math.min(window.nextDueMs, window.nextDeadlineMs);
      expect(nowMs).toBeLessThan(Infinity);
      window.expire(nowMs, nowMs);
      window.endDelays(nowMs);
    }
  }
  return { window, nowMs };
}

test.each<[string, Parameters<typeof run>[2]]>([
  [
    "releases it",
    (window, held, ms) => window.acknowledge("a", as(ACKNOWLEDGE.release, held), ms, ms),
  ],
  ["closes its session", (window, _, ms) => window.releaseAll("a", ms, ms)],
  ["lets the lock expire", () => undefined],
])("a job lasts about an hour if a Kafka consumer always %s", (_, handle) => {
  const { nowMs, window } = run(1, false, handle);
  expect(window.deadRanges(Infinity)).toMatchObject([{ deliveryCount: 20 }]);
  expect(nowMs).toBeGreaterThan(55 * MINUTE_MS);
  expect(nowMs).toBeLessThan(75 * MINUTE_MS);
});

test.each([true, false])("crashes end only the poisonous job (worker: %s)", (isWorker) => {
  let crashesCount = 0;
  const { nowMs: endMs, window } = run(500, isWorker, (own, held, nowMs) => {
    const isPoisoned = held.some((one) => one.firstOffset <= 42 && 42 <= one.lastOffset);
    if (!isPoisoned) own.acknowledge("a", as(ACKNOWLEDGE.accept, held), nowMs);
    else {
      if (isWorker) own.acknowledge("a", as(ACKNOWLEDGE.start, held), nowMs);
      crashesCount++;
      own.releaseAll("a", nowMs, nowMs);
    }
  });
  expect(window.deadRanges(Infinity)).toMatchObject([{ first: 42, last: 42, deliveryCount: 20 }]);
  expect(crashesCount).toBe(20);
  expect(endMs).toBeGreaterThan(55 * MINUTE_MS);
});

test.each([true, false])(
  "a consumer that always crashes ends no job early (worker: %s)",
  (isWorker) => {
    const { nowMs } = run(8, isWorker, (own, held, ms) => {
      if (isWorker) own.acknowledge("a", as(ACKNOWLEDGE.start, held), ms);
      own.releaseAll("a", ms, ms);
    });
    expect(nowMs).toBeGreaterThan(55 * MINUTE_MS);
  },
);
