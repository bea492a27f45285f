import { expect, test } from "vitest";
import {
  ACKNOWLEDGE,
  acknowledgementsProblem,
} from "../../../../src/core/share-partition/acknowledgements.ts";
import { acquireFrom, denseLog, windowOver } from "../../../support/share-window.ts";

const { accept, gap, reject } = ACKNOWLEDGE;
const log = denseLog(50, 10);
const ack = (firstOffset: number, lastOffset: number, ...types: number[]) => ({
  firstOffset,
  lastOffset,
  types,
});
const spans = ({ acquired }: ReturnType<typeof acquireFrom>) =>
  acquired.map(({ firstOffset, lastOffset }) => `${firstOffset}-${lastOffset}`).join(" ");

test.each([
  [{ maxRecords: 15 }, "0-14"],
  [{ maxRecords: 15, isRecordLimitStrict: false }, "0-19"],
  [{ maxBytes: 250 }, "0-19"],
  [{ maxBytes: 1 }, "0-9"],
  [{ maxRecords: 40, batchSize: 15 }, "0-19 20-39"],
  [{}, "0-99"],
])("a fetch with %o acquires %s", (options, expected) => {
  expect(spans(acquireFrom(windowOver(log), log, "a", options))).toBe(expected);
});

test("one slow record does not stop the partition", () => {
  const window = windowOver(log);
  acquireFrom(window, log, "a");
  expect(spans(acquireFrom(window, log, "b"))).toBe("");
  window.acknowledge("a", [ack(1, 99, accept)], 0);
  expect(spans(acquireFrom(window, log, "b"))).toBe("100-189");
  expect(window.startOffset).toBe(0);
});

test("a compacted batch of a million offsets counts by its records", () => {
  const records = [5, 999_000].map((first) => ({ first, last: first + 1 }));
  const sparse = [{ first: 0, last: 999_999, sizeBytes: 100, records }];
  const window = windowOver(sparse);
  expect(spans(acquireFrom(window, sparse, "a"))).toBe("5-6 999000-999001");
  const all = [ack(0, 4, gap), ack(5, 7, accept, accept, gap), ack(999_000, 999_001, accept)];
  expect(window.acknowledge("a", all, 0)).toBeUndefined();
  expect(window.stored()).toEqual({ startOffset: 1_000_000, ranges: [] });
});

test.each([2, 3, 5, 10])(
  "with a limit of %i, only the poisonous record is dead-lettered",
  (deliveryCountLimit) => {
    const window = windowOver(log, { deliveryCountLimit });
    for (let round = 0; round < 1_000; round++) {
      // The member fetches twice before it handles anything.
      const held = [1, 2].flatMap(() => acquireFrom(window, log, "a").acquired);
      if (held.some(({ firstOffset, lastOffset }) => firstOffset <= 42 && 42 <= lastOffset))
        window.releaseAll("a");
      else for (const one of held) window.acknowledge("a", [{ ...one, types: [accept] }], 0);
    }
    const dead = window.deadRanges(window.version);
    expect(dead).toMatchObject([{ first: 42, last: 42, deliveryCount: deliveryCountLimit }]);
    window.archive(dead);
    expect(window.startOffset).toBe(500);
  },
);

test("a reason is cut to 256 bytes between characters", () => {
  const window = windowOver(log);
  acquireFrom(window, log, "a");
  window.acknowledge("a", [{ ...ack(0, 0, reject), reason: "€".repeat(500) }], 0);
  expect(window.stored().ranges).toMatchObject([{ state: "archiving", reason: "€".repeat(85) }]);
});

test("state beyond the end of a truncated log is dropped", () => {
  const ranges = [
    { firstOffset: 490, lastOffset: 600, state: "acknowledged", deliveryCount: 0 },
  ] as const;
  const cut = windowOver(log, {}, { startOffset: 480, ranges });
  expect(cut.stored().ranges).toMatchObject([{ firstOffset: 490, lastOffset: 499 }]);
  const beyond = windowOver(log, {}, { startOffset: 700, ranges: [] });
  expect([beyond.startOffset, beyond.version, cut.version]).toEqual([500, 1, 1]);
});

test.each([
  [[ack(3, 2, 1)], "out of order"],
  [[ack(0, 2, 1), ack(2, 3, 1)], "out of order"],
  [[ack(0, 2 ** 60, 1)], "out of order"],
  [[ack(0, 2)], "has 0 types; expected 1 or 3"],
  [[ack(0, 0, 4)], "has type 4; expected 0 to 3"],
])("invalid acknowledgements %j", (batches, problem) => {
  expect(acknowledgementsProblem(batches, reject)).toContain(problem);
});

test.each([
  [true, "Offset rejected by client.", "Offset delivery count exceeded the threshold."],
  [false, "rejected by the consumer", "delivery count limit reached: its consumer released it"],
])("with isKafkaClient=%s, the reasons are %j and %j", (isKafkaClient, ...reasons) => {
  const window = windowOver(log, { deliveryCountLimit: 1 });
  for (const [offset, type] of [reject, ACKNOWLEDGE.release].entries()) {
    acquireFrom(window, log, "a", { isKafkaClient });
    window.acknowledge("a", [ack(offset, offset, type)], 0);
  }
  expect(window.deadRanges(window.version).map(({ reason }) => reason)).toEqual(reasons);
});

test("stored ranges that are out of order fail no assertion, and lose no record", () => {
  const ranges = [20, 10].map((firstOffset) => ({
    firstOffset,
    lastOffset: firstOffset + 4,
    state: "acknowledged" as const,
    deliveryCount: 0,
  }));
  const window = windowOver(log, {}, { startOffset: 0, ranges });
  expect(spans(acquireFrom(window, log, "a", { maxRecords: 25 }))).toBe("0-19 25-29");
});
