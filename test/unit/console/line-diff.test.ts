import * as fc from "fast-check";
import { expect, test } from "vitest";
import { diffLines } from "../../../console/lib/line-diff.ts";

const without = (lines: ReturnType<typeof diffLines>, left: string) =>
  lines.flatMap(({ kind, text }) => (kind === left ? [] : [text])).join("\n");

test("a difference holds both texts", async () => {
  const text = fc.array(fc.constantFrom("a", "b", "c", "")).map((lines) => lines.join("\n"));
  const property = fc.property(text, text, (before, after) => {
    const lines = diffLines(before, after);
    expect([without(lines, "added"), without(lines, "removed")]).toEqual([before, after]);
  });
  await fc.assert(property, { seed: 1 });
});

test("only changed lines are marked, and a closing comma is no change", () => {
  expect(diffLines("x\na\nb", "a\nb,\nc").map(({ kind }) => kind)).toEqual([
    "removed",
    "same",
    "same",
    "added",
  ]);
});
