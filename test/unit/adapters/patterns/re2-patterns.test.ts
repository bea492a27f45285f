import { describe, expect, it } from "vitest";
import { re2Patterns } from "../../../../src/adapters/patterns/re2-patterns.ts";

describe("RE2 patterns", () => {
  it("match whole texts only", () => {
    const matches = re2Patterns.compile("ledger-[0-9]+");
    expect(["ledger-12", "ledger-12a", "a-ledger-1"].map(matches)).toEqual([true, false, false]);
  });

  it("take the hundred patterns of a subscription, as librdkafka joins them", () => {
    const joined = Array.from({ length: 100 }, (_, n) => `(^tenant-${n}\\.orders\\.events\\..*)`);
    const matches = re2Patterns.compile(joined.join("|"));
    expect(["tenant-99.orders.events.eu", "tenant-99.orders"].map(matches)).toEqual([true, false]);
  });

  it("finish on a pattern that makes backtracking engines take exponential time", () => {
    expect(re2Patterns.compile("(a+)+b")("a".repeat(200))).toBe(false);
  });

  it.each([
    ["bad syntax", "(", /is invalid/],
    ["a backreference", "(a)\\1", /is invalid/],
    ["too many characters", "a".repeat(5_001), /5001 characters; the limit is 5000/],
    ["too many Unicode classes", "\\pL".repeat(334), /the limit is 333/],
    ["too large a program", "[ab]{1000}".repeat(6), /the limit is 5000/],
  ])("refuse %s", (_, pattern, message) => {
    const error = { code: "INVALID_REGULAR_EXPRESSION", message: expect.stringMatching(message) };
    expect(() => re2Patterns.compile(pattern)).toThrow(expect.objectContaining(error));
  });
});
