import { expect, test } from "vitest";
import { BrokerLiveness } from "../../../../../src/core/metadata/health/liveness.ts";

const TIMES = { heartbeatIntervalMs: 250, sessionTimeoutMs: 2_000, sessionReconnectMs: 150 };
const BROKER = { brokerId: 1, incarnationId: "life" };

test("after a stall of its own, a voter tolerates longer silence for a while, but no broken stream", () => {
  const liveness = new BrokerLiveness(TIMES);
  const stream = {};
  const verdictsAt = (...times) => times.map((nowMs) => liveness.verdict(1, "life", nowMs));
  liveness.heard(stream, BROKER, 0);
  liveness.stalled(400, 0);
  expect(verdictsAt(2_800, 2_801)).toEqual(["alive", "silent"]);
  liveness.stalled(60_000, 0);
  expect(verdictsAt(4_000, 4_001)).toEqual(["alive", "silent"]);
  liveness.heard(stream, BROKER, 10_000);
  expect(verdictsAt(12_001)).toEqual(["silent"]);
  liveness.stalled(1_000, 10_000);
  liveness.ended(stream, 10_000);
  expect(verdictsAt(10_150)).toEqual(["broken"]);
});

test.each([
  [undefined, 150],
  [70, 500],
])("with a round trip of %s ms, a broker has %i ms to reconnect", (roundTripMs, graceMs) => {
  const liveness = new BrokerLiveness(TIMES);
  const stream = {};
  liveness.heard(stream, { roundTripMs, ...BROKER }, 0);
  expect(liveness.ended(stream, 0)).toBe(graceMs);
  const verdicts = [graceMs - 1, graceMs].map((nowMs) => liveness.verdict(1, "life", nowMs));
  expect(verdicts).toEqual(["alive", "broken"]);
});

test("a session is lost when it breaks or is overdue, until any incarnation is heard", () => {
  const liveness = new BrokerLiveness(TIMES);
  const stream = {};
  const lostAt = (nowMs: number) => [...liveness.lost(nowMs)];
  liveness.heard(stream, BROKER, 100);
  expect([lostAt(1_200), lostAt(1_300)]).toEqual([[], [[1, 100]]]);
  liveness.heard(stream, BROKER, 1_400);
  liveness.ended(stream, 1_500);
  expect(lostAt(1_500)).toEqual([[1, 1_400]]);
  liveness.heard({}, { brokerId: 1, incarnationId: "next" }, 1_600);
  expect(lostAt(1_600)).toEqual([]);
});
