/** What a worker's death, and a postponement, cost its records. */
import { expect, test } from "vitest";
import { decodeShareRecord, stateRecord } from "../../../../src/core/group/share/records.ts";
import { ACKNOWLEDGE } from "../../../../src/core/share-partition/acknowledgements.ts";
import type { ShareWindow } from "../../../../src/core/share-partition/window.ts";
import { acquireFrom, denseLog, windowOver } from "../../../support/share-window.ts";

const { accept, release, start } = ACKNOWLEDGE;
const log = denseLog(5, 10);
const take = (window: ShareWindow, maxRecords = 10, owner = "a") =>
  acquireFrom(window, log, owner, { isWorker: true, maxRecords }).acquired;
const as = (type: number, ranges: ReturnType<typeof take>, more = {}) =>
  ranges.map((range) => ({ ...range, types: [type], ...more }));

test.each([1, 2, 5])(
  "with %i attempts and a new leader after each death, only the poison dies",
  (deliveryCountLimit) => {
    let window = windowOver(log, { deliveryCountLimit });
    let deathsCount = 0;
    for (let held = take(window); held.length > 0; held = take(window)) {
      const isPoisoned = held.some((one) => one.firstOffset <= 23 && 23 <= one.lastOffset);
      window.acknowledge("a", as(isPoisoned ? start : accept, held), 0);
      if (!isPoisoned) continue;
      deathsCount++;
      window.releaseAll("a", 0);
      window = windowOver(log, { deliveryCountLimit }, window.stored());
    }
    expect(window.deadRanges(Infinity)).toMatchObject([{ first: 23, last: 23 }]);
    expect(deathsCount).toBe(5);
  },
);

test.each([true, false])("ordinary last attempts are not isolated (worker: %s)", (isWorker) => {
  const window = windowOver(log, { deliveryCountLimit: 2 });
  window.acknowledge("a", as(release, take(window)), 0);
  expect(acquireFrom(window, log, "b", { isWorker }).acquired).toEqual([
    { firstOffset: 0, lastOffset: 9, deliveryCount: 2 },
    { firstOffset: 10, lastOffset: 49, deliveryCount: 1 },
  ]);
});

test("records that never start spend nothing, however often their workers die or hang", () => {
  const window = windowOver(log, { deliveryCountLimit: 1 });
  for (let round = 0; round < 3; round++) {
    take(window);
    window.releaseAll("a");
    take(window);
    window.expire(Infinity);
  }
  expect(take(window)).toEqual([
    { firstOffset: 0, lastOffset: 9, deliveryCount: 1, suspect: true, isolated: false },
  ]);
});

test("a postponed record keeps its only attempt, and its delay under a new leader", () => {
  const first = windowOver(log, { deliveryCountLimit: 1 });
  first.acknowledge("a", as(release, take(first, 1), { isUncounted: true, delayMs: 500 }), 0, 0);
  const next = windowOver(log, { deliveryCountLimit: 1 }, first.stored());
  expect(take(next, 1)).toMatchObject([{ firstOffset: 1 }]);
  next.endDelays(500);
  expect(take(next, 1)).toMatchObject([{ firstOffset: 0, deliveryCount: 1 }]);
});

test("an unsettled record waits for the group's backoff, and keeps its count if it is handed back", () => {
  const window = windowOver(log, { retryBackoffMs: 60_000 });
  window.acknowledge("a", as(release, take(window, 1), { isUnsettled: true, delayMs: 500 }), 0, 0);
  expect(window.nextDueMs).toBe(60_000);
  window.endDelays(60_000);
  window.acknowledge("a", as(release, take(window, 1), { isUncounted: true, reason: "closed" }), 0);
  expect(take(window, 1)).toMatchObject([{ firstOffset: 0, unsettledCount: 1 }]);
});

test("locks are stored in a new version of the record, and only they need it", () => {
  const window = windowOver(log);
  const withoutLocks = window.stored();
  for (const owner of ["a", "b", "c"]) take(window, 2, owner);
  window.acknowledge("a", as(start, take(window)), 0);
  window.releaseAll("c");
  const withLocks = { ...window.stored(), lockingBrokerEpoch: 7, receipts: [2 ** 53 - 1] };
  for (const [version, state] of [withoutLocks, withLocks].entries()) {
    const value = { stateEpoch: 1, leaderEpoch: 1, sequence: 1, state };
    const record = stateRecord({ groupId: "g", topicId: "id", partition: 0 }, value);
    expect(decodeShareRecord(record.key as Uint8Array, record.value)?.value).toEqual(value);
    expect(record.value?.[1]).toBe(version);
  }
});

test("a record that outlives its probation frees its worker, and survives a later death", () => {
  const window = windowOver(log, { deliveryCountLimit: 1, lockDurationMs: 30_000 });
  for (let death = 0; death < 4; death++) {
    window.acknowledge("a", as(start, take(window)), 0);
    window.releaseAll("a", 100);
  }
  const first = take(window);
  expect(first).toMatchObject([{ lastOffset: 0, isolationMs: 1_200 }]);
  window.acknowledge("a", as(start, first), 1_200);
  window.expire(2_399);
  expect(take(window)).toMatchObject([{ firstOffset: 10 }]);
  window.expire(2_400);
  window.acknowledge("a", as(start, take(window)), 2_400);
  window.releaseAll("a", 2_600);
  expect(window.deadRanges(Infinity)).toMatchObject([{ first: 1, last: 1 }]);
});

test.each([
  [2, 5],
  [5, 2],
])("an isolated record and another suspect never share a worker (%i, %i)", (...suspicions) => {
  const ranges = suspicions.map((suspicion, offset) => ({
    firstOffset: offset,
    lastOffset: offset,
    state: "available" as const,
    deliveryCount: 2,
    suspicion,
  }));
  const window = windowOver(log, {}, { startOffset: 0, ranges });
  expect(["a", "a", "b"].map((owner) => take(window, 1, owner)[0]?.firstOffset)).toEqual([0, 2, 1]);
});

test.each([1, 3, 5])("with %i attempts, a record runs alone after four deaths", (limit) => {
  const settings = { deliveryCountLimit: limit };
  let window = windowOver(log, settings);
  const sizes: number[] = [];
  while (window.archivingCount === 0) {
    window = windowOver(log, settings, window.stored());
    window.acknowledge("a", as(start, take(window, 32)), 0);
    sizes.push(window.lockedCount);
    window.releaseAll("a", 6_000);
  }
  expect(sizes).toEqual([32, 32, 32, 32, 1]);
  expect(window.deadRanges(Infinity)).toMatchObject([{ first: 0, last: 0, deliveryCount: limit }]);
  expect(take(window, 31)).toMatchObject([{ firstOffset: 1, lastOffset: 31, isolated: false }]);
});

test.each([
  [true, 4],
  [false, 2],
])("a worker that is receiving keeps its locks (started ones too: %s)", (started, keptCount) => {
  const window = windowOver(log);
  window.acknowledge("a", as(start, take(window, 2)), 0);
  take(window, 2);
  take(window, 3, "b");
  const deadlineMs = window.nextDeadlineMs;
  window.renewAll("a", started, deadlineMs - 1);
  window.expire(deadlineMs);
  expect(window.lockedCount).toBe(keptCount);
});

test("a release of a later delivery counts as that one, at a leader that knows only the first", () => {
  const old = windowOver(log);
  const first = take(old, 1);
  const stored = old.stored();
  old.acknowledge("a", as(release, first), 0);
  const second = take(old, 1);
  const next = windowOver(log, {}, stored);
  expect(next.acknowledge("a", as(release, second), 0)).toBeUndefined();
  expect(take(next, 1)).toMatchObject([{ firstOffset: 0, deliveryCount: 3 }]);
});

test("a state with the tagged field of release 0.6.0 opens", () => {
  const state = { startOffset: 0, ranges: [] };
  const value = { stateEpoch: 1, leaderEpoch: 2, sequence: 3, state };
  const record = stateRecord({ groupId: "g", topicId: "t", partition: 0 }, value);
  // One tag, number 0, with a time and a list of one range.
  const tags = [1, 0, 33, ...new Uint8Array(8), 2, ...new Uint8Array(24).fill(1)];
  const tagged = Uint8Array.from([...record.value.subarray(0, -1), ...tags]);
  expect(decodeShareRecord(record.key, tagged).value).toEqual(value);
});
