/** The decisions that make a lane deliver each record once. */

import { describe, expect, test } from "vitest";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { readBatchHeader } from "../../../../src/core/record/batch.ts";
import { ProducerStates } from "../../../../src/core/replica/producer-states.ts";
import { draftClaim } from "../../../../src/core/schedule/claim.ts";
import { DueRecords } from "../../../../src/core/schedule/due-records.ts";
import { LAST_PLACE } from "../../../../src/core/schedule/index-draft.ts";
import {
  isSequenceGap,
  type LaneStart,
  LaneState,
  type LaneView,
  mayReclaim,
} from "../../../../src/core/schedule/lane-state.ts";
import { OwnerGate } from "../../../../src/core/schedule/owners.ts";
import { RecentWrites } from "../../../../src/core/schedule/recent-writes.ts";
import type { PendingRecord } from "../../../../src/core/schedule/records.ts";
import {
  batchOfClaim,
  type Claim,
  encodeContent,
  isFirstOfKey,
  laneTarget,
  type Timing,
  unpack,
} from "../../../../src/core/schedule/records.ts";
import { parkedOwner, route, sharedLane } from "../../../../src/core/schedule/routing.ts";

const LANE = "t id 0 home";
const at = (nowMs: number, more: Partial<LaneView> = {}): LaneView => ({
  nowMs,
  monotonicMs: nowMs,
  target: "open",
  partitionsCount: 1,
  ...more,
});
const laneOf = (more: Partial<LaneStart> = {}) =>
  new LaneState({ home: "home", hasClaim: false, isParking: false, partitionsCount: 1, ...more });
const place = (dueMs: number) => ({ dueMs, offset: dueMs });

function record(dueMs: number, timing: Partial<Timing> = {}, bytes = 1): PendingRecord {
  const content = encodeContent({
    key: utf8(`k${dueMs}`),
    value: new Uint8Array(bytes),
    headers: [],
  });
  return { key: `rt ${dueMs}`, content, timing: { lane: LANE, dueMs, ...timing }, ...place(dueMs) };
}

describe("a lane", () => {
  test("sends its predecessor's claim until it is acknowledged, and only then claims again", () => {
    const lane = laneOf({ hasClaim: true });
    lane.onAdded(place(5));
    expect(lane.beginStep(at(10))).toBe("resend");
    lane.onStepFailed(10, "down");
    expect(lane.beginStep(at(5_000, { target: "blocked" }))).toBe("resend");
    lane.onSent(5_000);
    expect(lane.beginStep(at(5_000, { target: "blocked" }))).toBe("wait");
    expect(lane.beginStep(at(5_000))).toBe("deliver");
    expect(lane.beginStep(at(5_000, { target: "missing" }))).toBe("drop");
  });

  test("claims ahead of the index only if nothing else comes first", () => {
    const lane = laneOf();
    expect(lane.isIdle(at(10))).toBe(false);
    lane.onProducerId(7);
    lane.onAdded(place(20));
    expect([10, 20].map((nowMs) => lane.isIdle(at(nowMs)))).toEqual([true, false]);
    expect(lane.isIdle(at(10, { target: "blocked" }))).toBe(false);
    lane.onClaimed(lane.newClaim(1, 10));
    expect(lane.isIdle(at(10))).toBe(false);
    lane.onSent(10);
    expect(lane.isIdle(at(10))).toBe(true);
    lane.onStepFailed(10, "the target refuses");
    expect(lane.isIdle(at(10))).toBe(false);
    lane.onStepDone();
    lane.onMetadata(at(10, { partitionsCount: 2 }));
    expect(lane.isIdle(at(10))).toBe(false);
  });

  test("clears a delivered claim after a second without work, and then sleeps until a record is due", () => {
    const lane = laneOf({ hasClaim: true });
    lane.onSent(0);
    expect([lane.beginStep(at(999)), lane.beginStep(at(1_000))]).toEqual(["rest", "clear claim"]);
    lane.onClaimCleared();
    expect(lane.waitMs(at(2_000))).toBe(Number.POSITIVE_INFINITY);
    lane.onAdded(place(9_000));
    expect(lane.waitMs(at(2_000))).toBe(7_000);
  });

  test("clears another cluster's claim at once, and is not mistaken for that cluster's producer", () => {
    const [first, promoted] = [laneOf(), laneOf({ home: "b", isPromoted: true, hasClaim: true })];
    for (const lane of [first, promoted]) lane.onProducerId(7);
    const inherited = promoted.resend(first.newClaim(1, 0));
    promoted.onSent(5_000);
    expect(promoted.beginStep(at(5_000))).toBe("clear claim");
    const returned = laneOf({ isPromoted: true, hasClaim: true }).resend(promoted.newClaim(1, 0));
    const headerOf = (head: Claim) =>
      readBatchHeader(batchOfClaim({ head, body: utf8("record") }, 0, () => 0));
    const producers = new ProducerStates();
    producers.update(headerOf(inherited));
    expect(returned.producerId).toBe(inherited.producerId);
    expect(producers.check(headerOf(inherited))).toBeDefined();
    expect(producers.check(headerOf(returned))).toBeUndefined();
  });

  test("uses up sequences only for appended claims, and wraps them as Kafka does", () => {
    const lane = laneOf();
    lane.onProducerId(7);
    lane.newClaim(5, 0);
    lane.onClaimed(lane.newClaim(2 ** 31 - 1, 0));
    expect(lane.newClaim(3, 0).sequence).toBe(2 ** 31 - 1);
    lane.onClaimed(lane.newClaim(3, 0));
    expect(lane.newClaim(1, 0)).toMatchObject({ producerId: 7, sequence: 2 });
  });

  test("resends under the stored producer id, which only a restore changes", () => {
    const stored = { home: "home", producerId: 7, sequence: 3, recordsCount: 1, dueMs: 0 };
    expect(laneOf({ hasClaim: true }).resend(stored)).toEqual(stored);
    expect(laneOf({ home: "new", hasClaim: true }).resend(stored)).toEqual({
      ...stored,
      producerId: 2 ** 52 + 7,
    });
  });

  test("takes a new producer id only for a gap that the target's current leader reports", () => {
    expect([isSequenceGap("UNKNOWN_PRODUCER_ID"), isSequenceGap("REQUEST_TIMED_OUT")]).toEqual([
      true,
      false,
    ]);
    expect([4, 5, undefined].map((epoch) => mayReclaim(4, epoch))).toEqual([true, false, false]);
  });

  test("forgets neither a record that arrives during a read, nor those of a read that fails", () => {
    const lane = laneOf();
    lane.onAdded(place(5));
    lane.beginRead();
    lane.onAdded(place(8));
    lane.endRead({ next: LAST_PLACE, outcome: "complete" });
    expect(lane.beginRead()).toEqual(place(8));
    lane.onStepFailed(10, "down");
    expect(lane.beginRead()).toEqual(place(8));
  });
});

describe("a claim", () => {
  const alone = { writes: new RecentWrites(0), indexOffset: 10, entries: undefined };

  test.each([
    ["a record that is not due", [record(5), record(6)], "complete"],
    [
      "the size of its owners' groups",
      [1, 2].map((dueMs) =>
        record(dueMs, { owner: { principal: "User:a", host: "", groups: ["g".repeat(300_000)] } }),
      ),
      "full",
    ],
    ["the target's size limit", [record(1, {}, 2_000), record(2)], "full"],
  ])("ends at %s", (_title, records, outcome) => {
    const due = new DueRecords(5, 1_000);
    expect(records.map((each) => due.offer(each))).toEqual([true, false]);
    expect(due.take(alone)).toEqual({
      free: [records[0]],
      next: place(records[1]!.dueMs),
      nextFree: place(records[1]!.dueMs),
      more: outcome === "full" ? place(2) : undefined,
      outcome,
    });
  });

  test("skips ids that are being written, are in a transaction or were replaced", () => {
    const due = new DueRecords(5);
    for (const dueMs of [1, 2, 3, 4]) due.offer(record(dueMs));
    const writes = new RecentWrites(0);
    writes.begin("rt 1");
    const entries = new Map([
      ["rt 1", { offset: 1, holds: 0 }],
      ["rt 2", { offset: 2, holds: 1 }],
      ["rt 3", { offset: 9, holds: 0 }],
      ["rt 4", { offset: 4, holds: 0 }],
    ]);
    expect(due.take({ ...alone, writes, entries })).toMatchObject({
      free: [{ key: "rt 4" }],
      next: place(1),
    });
  });

  test("ends each record, and counts a next occurrence from now", () => {
    const { changes, dueTimes } = draftClaim([record(1), record(2, { cron: "c" }), record(3)], {
      nowMs: 500,
      metadataVersion: 13,
      calendar: { next: (_cron, _zone, afterMs) => afterMs + 60 },
    });
    expect(changes.map(([, value]) => value && unpack<Timing>(value).head.dueMs)).toEqual([
      null,
      560,
      null,
    ]);
    expect(dueTimes).toEqual([1, 2, 3]);
  });
});

describe("parking", () => {
  const owner = { principal: "User:CN=a {b}", host: "::1", clientId: "\0" };

  test("keeps the due time, and passes records of other owners and of none", () => {
    const others = [record(2), record(3, { owner: { principal: "User:b", host: "::1" } })];
    const { moves, staying } = route([record(1, { owner }), ...others], {
      target: laneTarget(LANE),
      partitionsCount: 9,
      mustPark: (each) => each === owner,
    });
    const value = moves[0]![1]!;
    const { dueMs, lane } = unpack<Timing>(value).head;
    expect([staying, dueMs, parkedOwner(lane), sharedLane(lane)]).toEqual([others, 1, owner, LANE]);
    expect([isFirstOfKey(["rt @1.x", value]), lane.includes("\0")]).toEqual([false, false]);
  });

  test("pays once, and gets its turn although the owner stays over its quota", () => {
    const charges: number[] = [];
    const charge = (_owner: unknown, bytes: number) => charges.push(bytes) && 500;
    const gate = new OwnerGate({ mayWrite: () => true, charge }, owner, "t");
    const reasons = [0, 499, 500].map((nowMs) => gate.pass([record(1)], nowMs)?.reason);
    expect([reasons, charges.filter(Boolean).length]).toEqual([
      ["throttled", "throttled", undefined],
      1,
    ]);
  });

  test("ends when its lane has been empty for ten minutes", () => {
    const lane = laneOf({ isParking: true });
    expect([lane.waitMs(at(0)), lane.beginStep(at(600_000))]).toEqual([600_000, "end"]);
  });
});

test("pages of records that a transaction holds delay no later record, and are taken once it ends", () => {
  let pending = Array.from({ length: 91 }, (_, index) => record(index + 1, { cron: "c" }));
  const lane = laneOf();
  lane.onAdded(place(1));
  const readFivePages = (heldUpTo: number): number => {
    for (let page = 0; page < 5; page++) {
      const [due, from] = [new DueRecords(100), lane.beginRead()];
      pending.every((each) => each.dueMs < from.dueMs || due.offer(each));
      const entries = new Map(
        pending.map(({ key, offset }) => [key, { offset, holds: Number(offset <= heldUpTo) }]),
      );
      const taken = due.take({ writes: new RecentWrites(0), indexOffset: 100, entries });
      lane.endRead(taken);
      pending = pending.filter((each) => !taken.free.includes(each));
    }
    return pending.length;
  };
  expect([readFivePages(90), readFivePages(0), lane.isEmpty]).toEqual([90, 0, true]);
});
