import { expect, test } from "vitest";
import { compileFilter } from "../../../../../src/api/services/gateway/filters/filter-expression.ts";

const ORDER = '{"id":"42","n":42,"paid":"true","list":[42],"ids":["42"],"union":{"long":5}}';
const MIXED = expect.stringContaining("the filter failed: it compares ");
const NO_OBJECT = "the filter looks for a field in text";

const verdictOf = (filter: string, value = ORDER) =>
  compileFilter(filter)({ partition: 1, offset: 0, timestamp: 0, key: "42", headers: [], value });

test.each([
  ["key == 42", MIXED],
  ["42.5 != value.id", MIXED],
  ['value.n == "42"', MIXED],
  ["value.paid == true", MIXED],
  ["(value.id) in [1, 42]", MIXED],
  ["42 in value.ids", MIXED],
  ["42 in value", MIXED],
  ["value.ids == [42]", MIXED],
  ["value.union == 5", MIXED],
  ['value.union != {"long": "5"}', MIXED],
  ["value.ids.exists(id, id == 42)", MIXED],
  ["has(value.id.total)", NO_OBJECT],
  ['has(value.union.int) || value.ids == ["1"] || "x" in value || "x" in headers', false],
  ["type(value.id) == int && value.id == 42", false],
  ['value.id == 42 || value.id == "42"', true],
  ["int(value.id) == 42 && value.n == 42.0", true],
  ["value.id == null", false],
  ['key in [1, "42"] && partition in [1] && !(value.n in [1.5])', true],
  ['"n" in value && 42 in value.list && value.list.all(n, n in [42])', true],
  ["key in []", false],
  ['key.matches("^[[:digit:]]+$") && text.matches(r"\\p{L}")', true],
  ['key.matches("3")', false],
  ['key.matches(key + "(")', expect.stringContaining("missing closing )")],
])("%s gives %s", (filter, verdict) => {
  expect(verdictOf(filter)).toEqual(verdict);
});

test("an invalid pattern is refused before any record is read", () => {
  expect(() => compileFilter('key == "" || text.matches("(")')).toThrow("missing closing )");
});

test.each(['{"total":200,"tax":NaN}', '\ufeff{"total":200}', "plain"])(
  "a field of %s cannot be checked, but its text can",
  (value) => {
    expect(verdictOf("has(value.total) && value.total > 100", value)).toBe(NO_OBJECT);
    expect(verdictOf('has(value.total) || text != ""', value)).toBe(true);
    expect(verdictOf('value == "other"', value)).toBe(false);
  },
);
