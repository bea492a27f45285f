import { expect, test } from "vitest";
import type { Ports } from "../../../../src/ports/ports.ts";
import type { LeaderReplica } from "../../../../src/server/replication/leader-replica.ts";
import { ReplicationQuotas } from "../../../../src/server/replication/quotas.ts";

test("a job's throttle allows a burst of 50 ms, however long it was idle", () => {
  let nowMs = 0;
  const ports = { clock: { monotonicMs: () => nowMs }, meter: { count: () => undefined } };
  const quotas = new ReplicationQuotas(ports as unknown as Ports, {
    self: 1,
    leaderRate: () => Number.POSITIVE_INFINITY,
    followerShare: () => Number.POSITIVE_INFINITY,
    jobRates: () => ({ leader: 1_000_000, follower: 1_000_000 }),
  });
  const leader = {
    name: { partition: 0 },
    isr: [1],
    config: { throttledReplicas: { leader: [], follower: [] } },
  } as unknown as LeaderReplica;

  expect(quotas.allowance(leader, 2).bytes).toBe(50_000);
  quotas.spend(leader, 2, 50_000);
  nowMs += 10;
  expect(quotas.allowance(leader, 2).bytes).toBe(10_000);
  nowMs += 60_000;
  expect(quotas.allowance(leader, 2).bytes).toBe(50_000);
});
