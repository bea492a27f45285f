import { expect, test } from "vitest";
import { liveWorkersCount } from "../../../../src/core/queue/live-workers.ts";

test("a worker counts until it has been silent for two heartbeat intervals", () => {
  const settings = { heartbeatIntervalMs: 5_000, sessionTimeoutMs: 45_000 };
  const members = [0, 7_000].map((heardMs) => ({ deadlineMs: heardMs + 45_000 }));
  const counts = [10_000, 10_001, 17_001].map((nowMs) =>
    liveWorkersCount(members, settings, nowMs),
  );
  expect(counts).toEqual([2, 1, 0]);
});
