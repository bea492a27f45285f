/** How long the offsets of stopped groups stay, and what the metrics show of them. */
import { expect, test } from "vitest";
import { groupsConfig } from "../../../../src/core/config/groups-config.ts";
import {
  DORMANT_OFFSETS_COUNT,
  type Dormancy,
} from "../../../../src/core/group/offsets/dormancy.ts";
import { createGroups } from "../../../../src/server/coordinator/groups/group-kinds.ts";
import { GroupMetrics } from "../../../../src/server/coordinator/groups/group-metrics.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { groupImage, TOPIC, TOPIC_ID } from "./group-cluster.ts";

const DAY_MS = 86_400_000;
const END = 8;

function coordinator(properties: Record<string, string> = {}) {
  const { meter, ports } = createMemoryPorts();
  const image = () => groupImage({}, { metadataVersion: 14 });
  const config = groupsConfig(new Map(Object.entries(properties)));
  const shard = createGroups(ports, { self: 1, config, image });
  const now = { monotonicMs: 0, wallMs: 1_000 * DAY_MS };
  const settle = () => shard.proposals.onCommitted(shard.proposals.take()?.sequence ?? 0);
  const ends = {
    refresh: () => Promise.resolve(),
    highWatermark: () => END,
    skippedCount: () => 0,
    timestamp: () => undefined,
  };
  const clock = { monotonicMs: () => 0, wallMs: () => now.wallMs };
  new GroupMetrics({ ...ports, clock }, { image, shards: () => [shard], ends }).register();
  return {
    shard,
    commit(groupId: string, offset = 5, { count = 1, retentionMs = -1 } = {}) {
      const offsets = Array.from({ length: count }, (_, partition) => {
        const place = { topic: TOPIC, topicId: TOPIC_ID, partition };
        return { offset, leaderEpoch: -1, metadata: "", retentionMs, ...place };
      });
      const outsider = { generationId: -1, memberId: "", groupInstanceId: null };
      shard.commit(1, { groupId, offsets, ...outsider }, now);
      settle();
    },
    wait(days: number) {
      now.wallMs += days * DAY_MS;
      const dormant = new Map<string, Dormancy>();
      for (const groupId of shard.groupIds()) {
        shard.expire(groupId, now);
        const dormancy = shard.dormancyOf(groupId, now.wallMs);
        if (dormancy !== undefined) dormant.set(groupId, dormancy);
      }
      shard.limitDormant(dormant, now);
      settle();
    },
    async series(): Promise<string[]> {
      return [...(await meter.collectAll()).keys()].filter((name) => /_consumergroup_/.test(name));
    },
  };
}

test("offsets stay for a year, unless the broker or the commit has a retention", () => {
  const groups = coordinator();
  groups.commit("plain");
  groups.commit("own", 5, { retentionMs: 2 * DAY_MS });
  groups.wait(3);
  expect(groups.shard.groupIds()).toEqual(["plain"]);
  groups.wait(361);
  expect(groups.shard.groupIds()).toEqual(["plain"]);
  groups.wait(1);
  expect(groups.shard.groupIds()).toEqual([]);

  const set = coordinator({ "offsets.retention.minutes": "10080" });
  set.commit("plain");
  set.wait(7);
  expect(set.shard.groupIds()).toEqual([]);
});

test("after a week only a service with unread records has a series, long before they expire", async () => {
  const groups = coordinator();
  groups.commit("service");
  groups.commit("caught-up");
  groups.wait(2);
  groups.commit("service");
  groups.commit("caught-up", END);
  groups.commit("one-run");
  groups.wait(6);
  expect(await groups.series()).toContain('kafka_consumergroup_members{consumergroup="service"}');
  groups.wait(1);
  const named = ['ottla_consumergroup_expiring_lag{consumergroup="service"}'];
  expect(await groups.series()).toEqual(named);
  groups.wait(300);
  expect(await groups.series()).toEqual(named);
  groups.commit("service");
  expect(await groups.series()).toContain('kafka_consumergroup_members{consumergroup="service"}');
});

test("throwaway groups are limited after a week, and do not displace a service", async () => {
  const groups = coordinator();
  groups.commit("service");
  groups.wait(1);
  groups.commit("service");
  const count = DORMANT_OFFSETS_COUNT / 10 - 10;
  for (let run = 0; run < 15; run++) groups.commit(`run-${run}`, 5, { count });
  groups.wait(6);
  expect(groups.shard.groupsCount).toBe(16);
  groups.wait(1);
  expect(groups.shard.groupsCount).toBe(11);
  expect(groups.shard.has("service")).toBe(true);
  expect(await groups.series()).toEqual([
    'ottla_consumergroup_expiring_lag{consumergroup="service"}',
  ]);
});
