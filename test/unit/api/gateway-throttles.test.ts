import { expect, it } from "vitest";
import { Throttles } from "../../../src/api/services/gateway/throttles.ts";

const alice = { principal: "User:alice", clientId: "a" };

it("keeps each client's longest wait for as long as its leaders repeat it", () => {
  let nowMs = 0;
  const throttles = new Throttles({ monotonicMs: () => nowMs });
  throttles.note(alice, "one", 60_000);
  throttles.note(alice, "two", 500);
  expect(throttles.waitMs({ ...alice, clientId: "b" })).toBe(0);
  nowMs = 1_000;
  expect(throttles.waitMs(alice)).toBe(59_000);
  throttles.note(alice, "one", 59_000);
  nowMs = 2_500;
  expect(throttles.waitMs(alice)).toBe(57_500);
  nowMs = 3_000;
  expect(throttles.waitMs(alice)).toBe(0);
});
