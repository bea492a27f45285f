/** Retry delays in the window, and in its stored form. */
import { expect, test } from "vitest";
import { decodeShareRecord, stateRecord } from "../../../../src/core/group/share/records.ts";
import {
  ACKNOWLEDGE,
  type AcknowledgementBatch,
} from "../../../../src/core/share-partition/acknowledgements.ts";
import { DELAYED_RECORDS, type ShareWindow } from "../../../../src/core/share-partition/window.ts";
import { acquireFrom, denseLog, windowOver } from "../../../support/share-window.ts";

const log = denseLog(1, 3);
const WALL_MS = 1_000_000;

function release(
  window: ShareWindow,
  firstOffset: number,
  lastOffset: number,
  more: Partial<AcknowledgementBatch> = {},
): void {
  const batch = { firstOffset, lastOffset, types: [ACKNOWLEDGE.release], ...more };
  expect(window.acknowledge("a", [batch], 0, WALL_MS)).toBeUndefined();
}

function take(window: ShareWindow, from = log): string {
  const { acquired } = acquireFrom(window, from, "a");
  return acquired
    .map((each) => `${each.firstOffset}-${each.lastOffset}#${each.deliveryCount}`)
    .join();
}

test("a delay is stored, and a new leader keeps it to the end", () => {
  const first = windowOver(log);
  take(first);
  release(first, 0, 0, { delayMs: 500 });
  release(first, 1, 1);
  const value = { stateEpoch: 1, leaderEpoch: 1, sequence: 1, state: first.stored() };
  const record = stateRecord({ groupId: "g", topicId: "id", partition: 0 }, value);
  expect(decodeShareRecord(record.key as Uint8Array, record.value)?.value).toEqual(value);

  const next = windowOver(log, {}, value.state, { monotonicMs: 7_000, wallMs: WALL_MS + 200 });
  next.endDelays(7_300);
  expect([take(next), next.startOffset]).toEqual(["1-1#2,2-2#1", 0]);
  next.endDelays(7_301);
  expect(take(next)).toBe("0-0#2");

  const hourBehind = { monotonicMs: 7_000, wallMs: WALL_MS - 3_600_000 };
  expect(windowOver(log, {}, value.state, hourBehind).nextDueMs).toBe(7_500);
});

test("the group's backoff doubles up to its limit", () => {
  const window = windowOver(log, {
    retryBackoffMs: 100,
    maxRetryBackoffMs: 300,
    deliveryCountLimit: 50,
  });
  const delays = [1, 2, 3, 4].map(() => {
    take(window);
    release(window, 0, 2);
    const { nextDueMs } = window;
    window.endDelays(nextDueMs);
    return nextDueMs;
  });
  expect(delays).toEqual([100, 200, 300, 300]);
});

test("a delay is ignored without a wall clock, and after the last delivery", () => {
  const window = windowOver(log, { deliveryCountLimit: 2 });
  take(window);
  window.acknowledge(
    "a",
    [{ firstOffset: 0, lastOffset: 0, types: [ACKNOWLEDGE.release], delayMs: 500 }],
    0,
  );
  expect(take(window)).toBe("0-0#2");
  release(window, 0, 0, { delayMs: 500 });
  expect([window.delayedCount, window.archivingCount]).toEqual([0, 1]);
});

test("an uncounted release spends no delivery, even the only one", () => {
  const window = windowOver(log, { deliveryCountLimit: 1, retryBackoffMs: 100 });
  take(window);
  release(window, 0, 2, { isUncounted: true });
  expect(take(window)).toBe("0-2#1");
  release(window, 0, 2);
  expect(window.archivingCount).toBe(3);
});

test("delayed records hold up no others until their limit, and never exceed the locks", () => {
  const long = denseLog(200, 100);
  const window = windowOver(long);
  for (let first = 0; first <= DELAYED_RECORDS; first += 100) {
    expect(take(window, long)).toBe(`${first}-${first + 99}#1`);
    release(window, first, first + 99, { delayMs: 500 });
  }
  expect(take(window, long)).toBe("");
  window.endDelays(Infinity);
  expect([take(window, long), take(window, long)]).toEqual(["0-99#2", ""]);
});

test("retention ends a delay", () => {
  const window = windowOver(log);
  take(window);
  release(window, 0, 2, { delayMs: 500 });
  window.removeBelow(2);
  expect([window.startOffset, window.delayedCount]).toEqual([2, 1]);
});
