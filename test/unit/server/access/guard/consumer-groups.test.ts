import { expect, test } from "vitest";
import { heartbeatOf } from "../../../../support/consumer-shard.ts";
import { GuardedBroker } from "./guard-fixture.ts";

test("a consumer group shows and matches only topics that the caller may describe", async () => {
  const broker = await GuardedBroker.start(["a", "b"]);
  await broker.settle(broker.as("root").findCoordinator("g"));
  await broker.sleep(1_000);
  const join = { rebalanceTimeoutMs: 10_000, ownedPartitions: [], subscribedTopicRegex: "a|b" };
  const heartbeat = (change: object = {}) =>
    broker.settle(broker.as("ann").consumerGroupHeartbeat(heartbeatOf({ ...join, ...change })));
  const describe = async (user: string) =>
    (await broker.settle(broker.as(user).consumerGroupDescribe(["g"])))[0];
  expect((await heartbeat()).error?.code).toBe("GROUP_AUTHORIZATION_FAILED");
  await broker.grant("ann", "read group g");
  await broker.grant("ann", "read topic a");
  const named = await heartbeat({ subscribedTopicNames: ["b"] });
  expect(named.error?.code).toBe("TOPIC_AUTHORIZATION_FAILED");
  await heartbeat();
  await broker.sleep(100);
  expect((await heartbeat()).assignment).toMatchObject([{ topic: "a" }]);
  expect((await describe("ann"))?.members).toHaveLength(1);
  expect((await describe("bob"))?.error?.code).toBe("GROUP_AUTHORIZATION_FAILED");
  await broker.grant("bob", "describe group g");
  expect((await describe("bob"))?.error?.code).toBe("TOPIC_AUTHORIZATION_FAILED");
});
