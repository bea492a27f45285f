import { expect, test } from "vitest";
import { re2Patterns } from "../../../../src/adapters/patterns/re2-patterns.ts";

const LONG = "a".repeat(900);

test.each([
  "(a*){1000}".repeat(100),
  `(${LONG}){1000}`,
  `(${LONG}){1,1000}`,
  `(${LONG})(?i){1000}`,
  `(${LONG})\\Q\\E{1000}`,
  `(${LONG}[])]\\)\\Q)\\E[[:alpha:])]){1000}`,
  `((${LONG}){10}){100}`,
])("a pattern that would expand is refused before it is compiled: %#", (pattern) => {
  expect(() => re2Patterns.compile(pattern)).toThrow(/compiles to about \d+ instructions/);
});

test("so is one that folds the case of many wide ranges", () => {
  expect(() => re2Patterns.compile("(?i)[A-\\x{1E942}]".repeat(50))).toThrow(
    "50 ranges beyond ASCII",
  );
});

test.each(["orders-[a-z]{1,249}", "(?i)[а-я]*(eu|us)-\\d{3}\\..*", "\\x{1000}".repeat(100)])(
  "%s is accepted",
  (pattern) => expect(re2Patterns.compile(pattern)("")).toBe(false),
);
