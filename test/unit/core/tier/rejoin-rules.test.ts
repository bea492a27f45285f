import { describe, expect, test } from "vitest";
import { LeaderEpochs } from "../../../../src/core/replica/leader-epochs.ts";
import { decidedCount, planRejoin } from "../../../../src/core/tier/rejoin-rules.ts";

const localLog = (logStartOffset, logEndOffset, epoch = 2) => ({
  logStartOffset,
  logEndOffset,
  epochs: new LeaderEpochs([{ epoch, startOffset: logStartOffset }]),
});
const FACTS = {
  committed: { tiered: true, startOffset: 0, endOffset: 10 },
  hasManifest: true,
  stored: {
    objects: [0, 10, 20].map((baseOffset) => ({ baseOffset, endOffset: baseOffset + 10 })),
    epochs: [{ epoch: 2, startOffset: 0 }],
    startOffset: 0,
    endOffset: 30,
  },
  local: localLog(10, 15),
  overlap: "same",
  mayBeNewRecord: false,
  isRecovered: true,
  isIdle: true,
  mayBeOfClone: false,
};
const DELETED = { stored: { ...FACTS.stored, deletedBelow: 5 } };
const STARTED = { isRecovered: false };
const SERVING = { isRecovered: false, isIdle: false };

test.each([
  ["a survivor that is behind", {}, [0, 30]],
  [
    "a survivor with an uncommitted tail",
    { overlap: "uncommitted", local: localLog(10, 15, 1) },
    [0, 30],
  ],
  [
    "a survivor of an unclean election",
    { overlap: "uncommitted", local: localLog(10, 15, 3) },
    undefined,
  ],
  [
    "a tail that may be new",
    { overlap: "uncommitted", mayBeNewRecord: true, local: localLog(10, 15, 1) },
    undefined,
  ],
  ["old records that cannot be compared", { overlap: "unknown" }, [0, 30]],
  ["new records that cannot be compared", { overlap: "unknown", mayBeNewRecord: true }, undefined],
  ["a deletion in the first object", DELETED, [5, 30]],
  ["another history's deletion", { ...DELETED, ...SERVING, hasManifest: false }, [0, 10]],
  ["other committed records", { overlap: "different", local: localLog(10, 15, 1) }, undefined],
  ["a leader that has taken writes", SERVING, undefined],
  ["one whose manifest is gone", { ...SERVING, hasManifest: false }, [0, 10]],
  ["one with a gap below its log", { ...SERVING, local: localLog(15, 40) }, [0, 20]],
  ["old disks", STARTED, [0, 30]],
  ["a start beside a clone", { ...STARTED, mayBeOfClone: true }, undefined],
  ["a recovery beside a clone", { mayBeOfClone: true }, [0, 30]],
  ["a first upload after a deletion", { ...STARTED, committed: undefined }, [10, 30]],
  [
    "a store that lacks records",
    { committed: { tiered: true, startOffset: 0, endOffset: 40 }, local: localLog(40, 45) },
    undefined,
  ],
])("what is taken from the store: %s", (_, change, range) => {
  const { next } = planRejoin({ ...FACTS, ...change });
  expect(next && [next.startOffset, next.endOffset]).toEqual(range);
});

describe("unlisted objects", () => {
  const open = [{ producerId: 7, transactionStart: 3 }];
  const abort = [{ producerId: 7, firstOffset: 3 }];
  const footer = (producers = [], aborted = []) => ({ producers, aborted });

  test("are taken once the outcome of their transactions is known", () => {
    expect(decidedCount([footer(), footer(open), footer(open)])).toBe(1);
    expect(decidedCount([footer(open), footer(open), footer()])).toBe(3);
    expect(decidedCount([footer(), footer(open), footer(open)], 2)).toBe(2);
    expect(decidedCount([footer(open, abort)])).toBe(1);
  });

  test("are not taken if their footer lacks a later abort", () => {
    expect(decidedCount([footer(), footer(open), footer([], abort), footer()])).toBe(1);
  });
});
