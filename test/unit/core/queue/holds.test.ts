import { expect, test } from "vitest";
import { retentionHoldOf } from "../../../../src/config/group-config.ts";
import { JobHolds, UNANSWERED_MS } from "../../../../src/core/queue/holds.ts";
import { LossLedger, noLosses } from "../../../../src/core/queue/loss-ledger.ts";

test("a group holds every topic for a while, until its coordinator names its own", () => {
  const holds = new JobHolds();
  const id = { topicId: "t", partition: 0 };
  holds.configure([["g", 9]], 0);
  expect([0, UNANSWERED_MS].map((nowMs) => holds.holdMs(id, 1, nowMs))).toEqual([9, 0]);
  holds.answered("g", [{ topicId: "t", offsets: { 0: 5 } }]);
  expect([5, 6].map((end) => holds.holdMs(id, end, 0))).toEqual([0, 9]);
  expect(holds.holdMs({ ...id, partition: 1 }, 1, 0)).toBe(9);
  expect(holds.holdMs({ ...id, topicId: "other" }, 6, 0)).toBe(0);
});

test("only a group that asks for it holds records, within the broker's maximum", () => {
  const of = (group: object, properties = {}): number =>
    retentionHoldOf({
      group: new Map(Object.entries(group)),
      properties: new Map(Object.entries(properties)),
    });
  const dead = { "errors.deadletterqueue.topic.name": "dead" };
  expect(of({})).toBe(0);
  expect(of(dead)).toBe(7 * 86_400_000);
  expect(of({ ...dead, "share.retention.hold.ms": "0" })).toBe(0);
  expect(of(dead, { "group.share.max.retention.hold.ms": "5" })).toBe(5);
});

test.each([false, true])(
  "a loss without a survey is an upper bound with transactions: %s",
  (has) => {
    const ledger = new LossLedger(noLosses(0), { wallMs: () => 1, hasTransactions: () => has });
    ledger.skipped({ first: 0, last: 9 }, undefined, false);
    expect(ledger.losses).toMatchObject({ count: 10, isUpperBound: has });
  },
);
