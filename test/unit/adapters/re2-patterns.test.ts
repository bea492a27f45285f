import { describe, expect, it } from "vitest";
import { re2Patterns } from "../../../src/adapters/re2-patterns.ts";

describe("RE2 patterns", () => {
  it("match whole texts only", () => {
    const matches = re2Patterns.compile("ledger-[0-9]+");
    expect(["ledger-12", "ledger-12a", "a-ledger-1"].map(matches)).toEqual([true, false, false]);
  });

  it("finish on a pattern that makes backtracking engines take exponential time", () => {
    expect(re2Patterns.compile("(a+)+b")("a".repeat(200))).toBe(false);
  });

  it.each([
    ["bad syntax", "(", /is invalid/],
    ["a backreference", "(a)\\1", /is invalid/],
    ["too many characters", "a".repeat(1_001), /the limit is 1000/],
    ["too large a program", "[ab]{1000}".repeat(6), /the limit is 5000/],
  ])("refuse %s", (_, pattern, message) => {
    const error = { code: "INVALID_REGULAR_EXPRESSION", message: expect.stringMatching(message) };
    expect(() => re2Patterns.compile(pattern)).toThrow(expect.objectContaining(error));
  });
});
