import { expect, test } from "vitest";
import {
  KeptMarks,
  type Markable,
  type StoredMarks,
} from "../../../src/streams/runtime/core/kept-marks.ts";

const KINDS = ["late", "null", "late/partly"];
/** Every other offset is a transaction marker. */
const records = (length: number): Markable[] =>
  Array.from({ length }, (_, at) => ({
    offset: 2 * at,
    kind: KINDS[(at * at + (at >> 1)) % 3] as string,
  }));

function pass(
  stored: StoredMarks,
  all: readonly Markable[],
  chosen: readonly Markable[],
): StoredMarks | undefined {
  const unread = all.filter(({ offset }) => offset >= stored.offset);
  return new KeptMarks(stored)
    .after(unread, new Set(chosen))
    .ended(2 * all.length)
    .stored();
}

test("any sequence of passes marks the chosen records, and ends at the first other one", () => {
  const all = records(60);
  for (let step = 2; step < 30; step++) {
    let stored = { offset: 0, metadata: "" };
    const marked = new Set<Markable>();
    for (let round = 0; round < step; round++) {
      const chosen = all.filter(
        ({ kind }, at) =>
          at % step === (round * 7) % step ||
          (round % 4 === 1 && kind === KINDS[round % 3] && at < 5 * round),
      );
      for (const each of chosen) marked.add(each);
      stored = pass(stored, all, chosen) as StoredMarks;
      const marks = new KeptMarks(stored);
      expect(all.filter((each) => marks.has(each))).toEqual(all.filter((each) => marked.has(each)));
      expect(stored.offset).toBe(all.find((each) => !marked.has(each))?.offset ?? 120);
    }
  }
});

test("all records of a kind take one word, and too many single ones do not fit", () => {
  const all = records(50_000);
  const start = { offset: 0, metadata: "" };
  expect(
    pass(
      start,
      all,
      all.filter(({ kind }) => kind === "null"),
    )?.metadata,
  ).toMatch(/^null=\d+;$/);
  expect(pass(start, all, all.slice(100))).toBeUndefined();
});
