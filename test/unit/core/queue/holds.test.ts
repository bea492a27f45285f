import { expect, test } from "vitest";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { retentionHoldOf } from "../../../../src/core/config/group-config.ts";
import { checkExcludable, isExcluded } from "../../../../src/core/config/hold-exclusions.ts";
import { longestDelayOf } from "../../../../src/core/group/share/longest-delay.ts";
import { hasDefaultRetention } from "../../../../src/core/metadata/default-retention.ts";
import { EMPTY_IMAGE, type TopicImage } from "../../../../src/core/metadata/image.ts";
import { configResource } from "../../../../src/core/metadata/image-configs.ts";
import { hasSpare, isLow, isNearlyFull } from "../../../../src/core/queue/disk-space.ts";
import { describeHolds, JobHolds, needs, UNANSWERED_MS } from "../../../../src/core/queue/holds.ts";
import { letterKindIn } from "../../../../src/core/queue/letter-headers.ts";
import { LockAges } from "../../../../src/core/queue/lock-ages.ts";
import { LossLedger, noLosses } from "../../../../src/core/queue/loss-ledger.ts";
import { holdsRedriveMarks } from "../../../../src/core/queue/redrive-marks.ts";

const WEEK = "604800000";
const LIMIT = { holdMs: 9, isUnlimited: true };

test("a queue may need every topic until its coordinator names its own", () => {
  const holds = new JobHolds();
  holds.configure([["g", 9]], 0);
  expect([0, UNANSWERED_MS].flatMap((nowMs) => holds.on("t", nowMs))).toMatchObject([
    { holdMs: Infinity, isUnlimited: true },
    { holdMs: 0, isUnlimited: true },
  ]);
  holds.answered("g", [{ topicId: "t", offsets: { 0: 5 } }]);
  holds.configure([["g", 9]], 1);
  const [hold] = holds.on("t", 1);
  expect(hold).toMatchObject(LIMIT);
  expect([needs(hold, 0, 5), needs(hold, 0, 6), needs(hold, 1, 1)]).toEqual([false, true, true]);
  expect(holds.on("other", 1)).toEqual([]);
});

test("a topic lists the queues that hold it, without naming an unanswered one", () => {
  const holds = new JobHolds();
  const topic = { id: "t", name: "orders", partitions: [{}, {}] } as unknown as TopicImage;
  holds.configure(
    ["g", "other", "silent"].map((id) => [id, 9]),
    0,
  );
  holds.answered("g", [{ topicId: "t", offsets: { 0: 5 }, extraMs: 1 }]);
  holds.answered("other", [{ topicId: "u", offsets: {} }]);
  holds.holdLetters([{ groupId: "letters", topicId: "t", offsets: { 1: 2 } }]);
  const common = { topic: "orders", isUnlimited: true };
  expect(describeHolds(topic, holds.on("t", 0))).toEqual([
    { ...common, groupId: null, holdMs: UNANSWERED_MS, startOffsets: [0, 0] },
    { ...common, groupId: "g", holdMs: 10, startOffsets: [5, 0] },
    { ...common, groupId: "letters", holdMs: 0, isUnlimited: true, startOffsets: [0, 2] },
  ]);
  const bounded = holds.on("t", UNANSWERED_MS).map((hold) => ({ ...hold, isUnlimited: false }));
  expect(describeHolds(topic, bounded)).toMatchObject([{ groupId: "g" }]);
});

test.each([
  ["nobody", {}, true],
  ["the topic", { "topic:t": { "retention.ms": WEEK } }, false],
  ["all brokers", { "broker:": { "log.retention.ms": WEEK } }, false],
  ["this broker", { "broker:1": { "log.retention.ms": WEEK } }, false],
  ["a properties file", { properties: { "log.retention.hours": "168" } }, false],
  ["nobody on a mirror's source", { inherited: WEEK }, true],
  ["the brokers of a mirror's source", { inherited: "5" }, false],
])("a retention that is set by %s", (_, { properties = {}, inherited, ...set }, isDefault) => {
  const copied = inherited ? { "retention.ms": inherited } : {};
  const configs = Object.entries({ "topic:t": copied, ...set });
  const image = {
    configs: new Map(configs.map(([id, own]) => [id, new Map(Object.entries(own))])),
    topicIds: new Map([["t", "id"]]),
    topics: new Map([["id", { name: "t", settingOrigins: { inherited: copied, local: {} } }]]),
  };
  const broker = { nodeId: 1, properties: new Map(Object.entries(properties)) };
  expect(hasDefaultRetention(image, "t", broker)).toBe(isDefault);
});

test.each([
  [1_000, 11, false, false],
  [1_000, 9, true, false],
  [1_000, 4, true, true],
  [100, 3, true, false],
  [100, 2, true, true],
  [2, 0.6, false, false],
  [2, 0.4, false, true],
])("a disk of %d GiB with %d GiB free: low is %s, nearly full is %s", (total, free, low, full) => {
  const space = { totalBytes: total * 2 ** 30, freeBytes: free * 2 ** 30 };
  expect([isLow(space), isNearlyFull(space)]).toEqual([low, full]);
});

test("consumer groups hold records only while a fifth of the disk is free", () => {
  expect([20, 19].map((freeBytes) => hasSpare({ freeBytes, totalBytes: 100 }))).toEqual([
    true,
    false,
  ]);
});

test("a record is a dead letter if a header names another topic as its origin", () => {
  const kind = (key: string, origin: string) =>
    letterKindIn("dead", [{ key, value: utf8(origin) }]);
  expect([kind("ottla.dlq.topic", "a"), kind("__dlq.errors.topic", "a")]).toEqual([
    "consumer",
    "queue",
  ]);
  expect([kind("ottla.dlq.topic", "dead"), kind("topic", "a")]).toEqual([undefined, undefined]);
});

test("a record that only carries a letter's headers on is no dead letter", () => {
  const given = { "ottla.dlq.topic": "orders", "ottla.dlq.target": "dead" };
  const headers = Object.entries(given).map(([key, value]) => ({ key, value: utf8(value) }));
  expect([letterKindIn("dead", headers), letterKindIn("invoices", headers)]).toEqual([
    "consumer",
    undefined,
  ]);
});

test("a topic excludes groups by id or prefix, and an id cannot stand for others", () => {
  const excluded = ["a", "ab", "b.q", "c"].filter((id) => isExcluded("a, b.*", id));
  expect(excluded).toEqual(["a", "b.q"]);
  expect([isExcluded("*", "c"), isExcluded(undefined, "c")]).toEqual([true, false]);
  for (const id of ["b,*", "b*", " b"]) expect(() => checkExcludable(id)).toThrow("cannot list");
});

test("every queue has a hold, within the broker's maximum", () => {
  const of = (group: object, properties = {}) => {
    const sources = {
      group: new Map(Object.entries(group)),
      properties: new Map(Object.entries(properties)),
    };
    return retentionHoldOf(sources);
  };
  expect(of({})).toEqual(7 * 86_400_000);
  expect(of({ "share.retention.hold.ms": "0" })).toEqual(0);
  expect(of({}, { "group.share.max.retention.hold.ms": "5" })).toEqual(5);
});

test("a long job counts for a hundred times its length, and a shorter one then takes its place", () => {
  const ages = new LockAges();
  const run = (offset: number, fromMs: number, toMs: number): void => {
    const held = [{ first: offset, last: offset, state: "acquired", deliveryCount: 1 }];
    ages.sample(held, fromMs);
    ages.sample(held, toMs);
    ages.sample([], toMs);
  };
  run(0, 0, 30);
  run(1, 2_000, 2_020);
  const longest = [3_000, 3_100, 4_100].map((nowMs) => ages.sample([], nowMs).longestJobMs);
  expect(longest).toEqual([30, 20, 0]);
});

test.each([false, true])(
  "a loss without a survey is an upper bound with transactions: %s",
  (has) => {
    const ledger = new LossLedger(noLosses(0), { wallMs: () => 1, hasTransactions: () => has });
    ledger.skipped({ first: 0, last: 9 }, undefined, false);
    expect(ledger.losses).toMatchObject({ count: 10, isUpperBound: has });
  },
);

test("a delay counts until its job is finished, also through a shorter one", () => {
  const job = { firstOffset: 5, lastOffset: 5, state: "available", deliveryCount: 0 } as const;
  const delayed = (lengthMs: number) => ({
    startOffset: 0,
    ranges: [{ ...job, delay: { dueAtMs: 1, lengthMs } }],
  });
  const longest = longestDelayOf(delayed(1), longestDelayOf(delayed(100), undefined));
  const lengthAt = (startOffset: number) =>
    longestDelayOf({ startOffset, ranges: [] }, longest)?.lengthMs;
  expect([5, 6].map(lengthAt)).toEqual([100, undefined]);
});

test("only the redrive marks of a queue with a dead-letter topic never expire", () => {
  const own = new Map([["errors.deadletterqueue.topic.name", "dead"]]);
  const image = { ...EMPTY_IMAGE, configs: new Map([[configResource("group", "a.b"), own]]) };
  expect(["a.b", "a.b.redrive", "c.redrive"].filter((id) => holdsRedriveMarks(image, id))).toEqual([
    "a.b.redrive",
  ]);
});
