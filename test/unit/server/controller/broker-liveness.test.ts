import { expect, test } from "vitest";
import { BrokerLiveness } from "../../../../src/server/controller/broker-liveness.ts";

test("after a stall of its own, a voter tolerates longer silence for a while, but no broken stream", () => {
  const liveness = new BrokerLiveness({ sessionTimeoutMs: 2_000, reconnectMs: 150 });
  const stream = {};
  const verdictsAt = (...times) => times.map((nowMs) => liveness.verdict(1, "life", nowMs));
  liveness.heard(stream, 1, "life", 0);
  liveness.stalled(400, 0);
  expect(verdictsAt(2_800, 2_801)).toEqual(["alive", "silent"]);
  liveness.stalled(60_000, 0);
  expect(verdictsAt(4_000, 4_001)).toEqual(["alive", "silent"]);
  liveness.heard(stream, 1, "life", 10_000);
  expect(verdictsAt(12_001)).toEqual(["silent"]);
  liveness.stalled(1_000, 10_000);
  liveness.ended(stream, 10_000);
  expect(verdictsAt(10_150)).toEqual(["broken"]);
});
