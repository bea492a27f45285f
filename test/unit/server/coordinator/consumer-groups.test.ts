import { expect, test, vi } from "vitest";
import type { ConsumerGroupHeartbeat } from "../../../../src/core/group/consumer/calls.ts";
import { heartbeatOf } from "../../../support/consumer-shard.ts";
import { GroupCluster, groupImage } from "./group-cluster.ts";

const JOIN = { rebalanceTimeoutMs: 1_000, subscribedTopicNames: [], ownedPartitions: [] };

async function start(metadataVersion = 13) {
  const groups = await GroupCluster.start({}, groupImage({}, { metadataVersion }));
  const coordinator = groups.coordinatorOf(1);
  const join = (change: Partial<ConsumerGroupHeartbeat> = {}) =>
    groups.settle(coordinator.consumerGroupHeartbeat(heartbeatOf({ ...JOIN, ...change })));
  return { groups, coordinator, join };
}

test("a broker that is not the coordinator sends members on", async () => {
  const { groups } = await start();
  const { error } = await groups.coordinatorOf(2).consumerGroupHeartbeat(heartbeatOf(JOIN));
  expect(error?.code).toBe("NOT_COORDINATOR");
});

test("an invalid heartbeat gets Kafka's error and creates no group", async () => {
  const { coordinator, join } = await start();
  const cases: readonly (readonly [Partial<ConsumerGroupHeartbeat>, string])[] = [
    [{ serverAssignor: "sticky" }, "UNSUPPORTED_ASSIGNOR"],
    [{ subscribedTopicRegex: "(a" }, "INVALID_REGULAR_EXPRESSION"],
    [{ subscribedTopicRegex: "(a)\\1" }, "INVALID_REGULAR_EXPRESSION"],
    [{ subscribedTopicRegex: "a".repeat(5_001) }, "INVALID_REGULAR_EXPRESSION"],
    [{ groupId: "" }, "INVALID_REQUEST"],
    [{ instanceId: "" }, "INVALID_REQUEST"],
    [{ memberId: "m".repeat(40_000) }, "INVALID_REQUEST"],
    [{ memberEpoch: -3 }, "INVALID_REQUEST"],
    [{ memberEpoch: -2 }, "INVALID_REQUEST"],
    [{ rebalanceTimeoutMs: -1 }, "INVALID_REQUEST"],
    [{ ownedPartitions: null }, "INVALID_REQUEST"],
    [{ subscribedTopicNames: null }, "INVALID_REQUEST"],
  ];
  for (const [change, code] of cases) expect((await join(change)).error?.code).toBe(code);
  expect(coordinator.listGroups({ states: [] }).groups).toEqual([]);
});

test("a join gets a member id, notifies watchers, and is listed and described by type", async () => {
  const { coordinator, groups, join } = await start();
  const watcher = vi.fn();
  coordinator.watchGroup("g", watcher);
  const { memberId } = await join({ memberId: "" });
  expect(memberId).toHaveLength(22);
  expect(watcher).toHaveBeenCalled();
  expect(coordinator.listGroups({ states: [], types: ["classic"] }).groups).toEqual([]);
  expect(coordinator.listGroups({ states: ["Stable"], types: ["consumer"] }).groups).toHaveLength(
    1,
  );
  expect(await groups.settle(coordinator.consumerGroupDescribe(["g", "none"]))).toMatchObject([
    { assignorName: "uniform", members: [{ memberId }] },
    { error: { code: "GROUP_ID_NOT_FOUND" } },
  ]);
  const [classic] = await groups.settle(coordinator.describeGroups(["g"]));
  expect(classic?.error?.code).toBe("GROUP_ID_NOT_FOUND");
});
