import { expect, test } from "vitest";
import { MemoryBrokers } from "../../../support/memory-brokers.ts";

test("a broker without metadata gives group members errors that they retry", async () => {
  const voters = [1, 2, 3].map((id) => `${id}@node-${id}:9392`).join();
  const brokers = new MemoryBrokers({ "controller.quorum.voters": voters });
  await brokers.start(1);
  const broker = brokers.broker(1);
  expect(broker.image().metadataVersion).toBe(0);
  const request = {
    groupId: "g",
    memberId: "m",
    memberEpoch: 0,
    rackId: null,
    clientId: "app",
    clientHost: "/10.0.0.7",
    subscribedTopicNames: ["t"],
  };
  const unset = { instanceId: null, subscribedTopicRegex: null, serverAssignor: null };
  const join = { ...request, ...unset, rebalanceTimeoutMs: 1_000, ownedPartitions: [] };
  for (const { error } of [
    await broker.shareGroupHeartbeat(request),
    await broker.consumerGroupHeartbeat(join),
  ]) {
    expect(error?.code).toMatch(/^(NOT_COORDINATOR|COORDINATOR_NOT_AVAILABLE)$/);
  }
  const [configs] = broker.describeConfigs([{ resource: "group", name: "g" }]);
  expect(configs?.error?.code).toBe("BROKER_NOT_AVAILABLE");
});
