/** The rights and the input checks of share group membership and offsets. */
import { beforeAll, expect, test } from "vitest";
import type { ShareGroupHeartbeat } from "../../../../../src/core/group/share/calls.ts";
import { GuardedBroker } from "./guard-fixture.ts";

const TOPIC_DENIED = "TOPIC_AUTHORIZATION_FAILED";
const partitions = ["secret", "open"].map((topic) => ({ topic, partition: 0, startOffset: 0 }));
const codes = (items: readonly { error: { code: string } | undefined }[]) =>
  items.map(({ error }) => error?.code);

let broker: GuardedBroker;
beforeAll(async () => {
  broker = await GuardedBroker.start(["open", "secret"]);
  await broker.grant("ann", "read topic open", "all group g", "all group h");
});

const heartbeat = (user: string, change: Partial<ShareGroupHeartbeat>) =>
  broker.settle(
    broker.as(user).shareGroupHeartbeat({
      groupId: "h",
      memberId: "m",
      memberEpoch: 0,
      rackId: null,
      clientId: "app",
      clientHost: "/10.0.0.7",
      subscribedTopicNames: ["secret"],
      ...change,
    }),
  );

test("a hidden topic cannot be subscribed to, and hides the groups that have it", async () => {
  expect(codes([await heartbeat("bob", {}), await heartbeat("ann", {})])).toEqual([
    "GROUP_AUTHORIZATION_FAILED",
    TOPIC_DENIED,
  ]);
  await heartbeat("root", {});
  expect(await broker.settle(broker.as("ann").shareGroupDescribe(["h", "other"]))).toMatchObject([
    { error: { code: TOPIC_DENIED }, members: [] },
    { error: { code: "GROUP_AUTHORIZATION_FAILED" } },
  ]);
});

test("the offsets of a hidden topic are neither shown nor changed", async () => {
  const [ann, root] = [broker.as("ann"), broker.as("root")];
  const [named, all] = [
    { groupId: "g", partitions },
    { groupId: "g", partitions: null },
  ];
  await broker.settle(root.alterShareGroupOffsets(named));
  const altered = await broker.settle(ann.alterShareGroupOffsets(named));
  expect(codes(altered.partitions)).toEqual([TOPIC_DENIED, undefined]);
  const described = await broker.settle(ann.describeShareGroupOffsets(named));
  expect(codes(described.partitions)).toEqual([TOPIC_DENIED, undefined]);
  const listed = await broker.settle(ann.describeShareGroupOffsets(all));
  expect(listed.partitions).toMatchObject([{ topic: "open", startOffset: 0, lag: 0 }]);
  const deleted = ann.deleteShareGroupOffsets({ groupId: "g", topics: ["secret", "open"] });
  expect(codes((await broker.settle(deleted)).topics)).toEqual([TOPIC_DENIED, undefined]);
  const left = await broker.settle(root.describeShareGroupOffsets(all));
  expect(left.partitions).toMatchObject([{ topic: "secret" }]);
});

test.each<[Partial<ShareGroupHeartbeat>, string]>([
  [{ groupId: "" }, "group.id"],
  [{ memberId: "" }, "member.id"],
  [{ memberId: "é".repeat(20_000) }, "member.id"],
  [{ memberEpoch: -2 }, "member.epoch"],
  [{ rackId: "" }, "rack.id"],
  [{ subscribedTopicNames: null }, "subscribed.topic.names"],
  [{ subscribedTopicNames: ["x".repeat(40_000)] }, "subscribed.topic.names"],
])("invalid heartbeat %# is refused with its field", async (change, field) => {
  expect((await heartbeat("root", change)).error).toMatchObject({ code: "INVALID_REQUEST", field });
});

test("a negative start offset is refused", async () => {
  const request = { groupId: "g", partitions: [{ topic: "open", partition: 0, startOffset: -2 }] };
  const { error } = await broker.settle(broker.as("root").alterShareGroupOffsets(request));
  expect(error).toMatchObject({ code: "INVALID_REQUEST", field: "start.offset" });
});
