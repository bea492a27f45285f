import { expect, test } from "vitest";
import { heldFrom, NO_CUT_YET, rewindDue } from "../../../src/core/metadata/mirror-cuts.ts";
import { cleanedEndsAfter } from "../../../src/core/replica/mirror-rewinds.ts";
import { flawOf } from "../../../src/mirror/cuts/core/whole.ts";

test.each([
  ["nothing was cleaned since the cut", {}, 8, true],
  ["a record was removed since", { removedEnd: 6 }, 10, false],
  ["an open transaction may have become plain records", { decidedEnd: 9 }, 8, false],
  ["such records precede every open transaction", { decidedEnd: 8 }, 8, true],
  ["no transaction is open", { decidedEnd: 12 }, 10, true],
])("whether a cut is whole if %s", (_, ends, stable, isWhole) => {
  const after = [
    { startOffset: 0, endOffset: 12, cleaned: { removedEnd: 5, decidedEnd: 5, ...ends } },
  ];
  const cut = {
    endOffsets: [10],
    stableOffsets: [stable],
    isCompacted: true,
    before: [{ endOffset: 5 }],
    after,
  };
  expect(flawOf(cut) === undefined).toBe(isWhole);
});

test.each([
  ["is unknown", undefined, 8],
  ["is in a transaction", { transactionStart: 3, batches: [{ baseOffset: 3 }] }, 8],
  ["has just ended one", { lastMarker: { offset: 4 }, batches: [{ baseOffset: 3 }] }, 8],
  ["writes plain batches", { batches: [{ baseOffset: 3 }] }, 0],
])("a plain batch whose producer %s", (_, state, decidedEnd) => {
  const header = {
    baseOffset: 7,
    lastOffsetDelta: 0,
    recordsCount: 1,
    attributes: 0,
    producerId: 1,
  };
  const ends = cleanedEndsAfter({ removedEnd: 0, decidedEnd: 0 }, [{ header }], {
    get: () => state,
  });
  expect(ends).toEqual({ removedEnd: 0, decidedEnd });
});

test("a replica rewinds only a tail from before the rewind, and is held until then", () => {
  const cut = { ...NO_CUT_YET, stableOffsets: [4] };
  const topic = { mirror: { state: "promoted", cut }, rewind: { epoch: 100, endOffsets: [5] } };
  const log = (logEndOffset, latest) => ({ logEndOffset, epochs: { latest } });
  const logs = [log(9, 99), log(5, 99), log(9, 100), log(9, -1)];
  expect(logs.map((one) => rewindDue(topic, 0, one))).toEqual([5, undefined, undefined, undefined]);
  expect(logs.map((one) => heldFrom(topic, 0, one))).toEqual([0, Infinity, Infinity, Infinity]);
  expect(
    [0, 1].map((at) => heldFrom({ mirror: { state: "mirroring", cut } }, at, logs[0])),
  ).toEqual([4, 0]);
});
