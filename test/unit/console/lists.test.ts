/** How the console filters records and sorts tables. */
import { describe, expect, it } from "vitest";
import { nextSort, sorted } from "../../../console/lib/sorting.ts";
import { filterExpression } from "../../../console/pages/records/filter.ts";
import { compileFilter } from "../../../src/api/services/gateway/filters/filter-expression.ts";

describe("the filter field", () => {
  const matches = (typed: string, key: string | null, value: string | null) =>
    compileFilter(filterExpression(typed))({
      partition: 0,
      offset: 0,
      timestamp: 0,
      headers: [],
      key,
      value,
    });

  it.each(["alice", "Oat Milk", "a-7.b@c", "o'brien", "C:\\new", "MÜLLER", "key", "42", "wow!"])(
    "finds %s in a key or a value, in any case",
    (typed) => {
      expect(matches(typed, `<${typed.toUpperCase()}>`, null)).toBe(true);
      expect(matches(typed, null, `<${typed.toLowerCase()}>`)).toBe(true);
      expect(matches(typed, "other", "other")).toBe(false);
    },
  );

  it("finds words that JSON has escaped", () => {
    expect(matches("müller", null, '{"name":"M\\u00dcLLER"}')).toBe(true);
    expect(matches("a/b", '"a\\/b"', null)).toBe(true);
    expect(matches("müller", null, '{"name":"M\\u00f6ller"}')).toBe(false);
  });

  it("finds a quoted phrase that has operators", () => {
    expect(matches('"retry (a=b)"', null, "a Retry (a=b) failed")).toBe(true);
  });

  it.each([
    "value.gift",
    "!value.gift",
    "offset > 1",
    '"a" == "b"',
    "'a' in headers",
    "value.id <",
  ])("passes %s on as CEL", (typed) => expect(filterExpression(typed)).toBe(typed));
});

describe("sorting", () => {
  it("orders numbers in names by value, and puts unknown values last", () => {
    const own = <T>(value: T): T => value;
    expect(sorted(["t-10", "t-9", "T-1"], own, false)).toEqual(["T-1", "t-9", "t-10"]);
    expect(sorted([2, null, 10, -1], own, false)).toEqual([-1, 2, 10, null]);
    expect(sorted([2, null, 10, -1], own, true)).toEqual([10, 2, -1, null]);
  });

  it("goes through both directions and back to none", () => {
    const next = (current?: string) => nextSort(current, "size", true);
    expect([next(), next("topic"), next("-size"), next("size")]).toEqual([
      "-size",
      "-size",
      "size",
      null,
    ]);
  });
});
