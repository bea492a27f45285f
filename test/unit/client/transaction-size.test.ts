import { expect, test } from "vitest";
import { TransactionSize } from "../../../src/client/consumer/core/transaction-size.ts";

const TIMEOUT_MS = 60_000;

test("a transaction has no limit while commits are quick", () => {
  const size = new TransactionSize();
  size.onEnded(10, 14_000, TIMEOUT_MS);
  expect(size.isReached(1_000_000)).toBe(false);
});

test("the limit follows the link down, and up again", () => {
  const size = new TransactionSize();
  size.onEnded(8_000, TIMEOUT_MS, TIMEOUT_MS);
  expect([1_999, 2_000].map((count) => size.isReached(count))).toEqual([false, true]);
  size.onEnded(2_000, 150, TIMEOUT_MS);
  expect([199_999, 200_000].map((count) => size.isReached(count))).toEqual([false, true]);
});

test("a transaction always takes one input", () => {
  const size = new TransactionSize();
  size.onEnded(1, TIMEOUT_MS, TIMEOUT_MS);
  expect(size.isReached(0)).toBe(false);
});
