/** A restarted broker begins with its snapshot, which may be older than the cluster's upgrade. */
import { expect, test, vi } from "vitest";
import type * as Founding from "../../../../src/core/metadata/decide/found-cluster.ts";
import type { Broker } from "../../../../src/server/broker/broker.ts";
import { MemoryBrokers } from "../../../support/memory-brokers.ts";

// The cluster starts at level 1, as one that release 0.1.0 has founded.
vi.mock("../../../../src/core/metadata/decide/found-cluster.ts", async (original) => {
  const { decideFoundCluster } = await original<typeof Founding>();
  return {
    decideFoundCluster: (...given: Parameters<typeof decideFoundCluster>) =>
      decideFoundCluster(...given).map((record) =>
        record.type === "feature-level" ? { ...record, level: 1 } : record,
      ),
  };
});

/** The error codes of a transaction, a group's settings and a share fetch. */
async function codesOf(broker: Broker) {
  const transaction = await broker.findTransactionCoordinator("tx");
  const [configs] = broker.describeConfigs([{ resource: "group", name: "g" }]);
  const topicId = broker.image().topicIds.get("topic-0") as string;
  const fetched = await broker.shareFetch({
    connection: { closed: false, onClose: () => () => undefined },
    groupId: "g",
    memberId: "m",
    sessionEpoch: 0,
    partitions: [{ topicId, partition: 0, acknowledgements: [] }],
    forgotten: [],
    maxWaitMs: 0,
    maxBytes: 1_000,
    maxRecords: 1,
    isRecordLimitStrict: false,
  }).done;
  const share = fetched.error ?? fetched.partitions[0]?.error;
  return [transaction.error?.code, configs?.error?.code, share?.code];
}

test("a broker refuses a feature for its level only once its metadata is current", async () => {
  const brokers = new MemoryBrokers({
    "controller.quorum.voters": [1, 2, 3].map((id) => `${id}@node-${id}:9392`).join(),
    "metadata.log.max.record.bytes.between.snapshots": "1024",
  });
  const { world } = brokers;
  await brokers.run([1, 2, 3]);
  for (let index = 0; index < 20; index++) await brokers.autoCreate(1, `topic-${index}`);
  expect(await world.settle(codesOf(brokers.broker(1)))).toEqual(
    Array(3).fill("UNSUPPORTED_VERSION"),
  );

  await world.runFor(1_000);
  brokers.crash(1);
  const upgrade = { metadataVersion: undefined, validateOnly: false };
  await world.runFor(10_000);
  await world.settle(brokers.broker(2).upgradeCluster(upgrade, 30_000));
  brokers.crash(2, 3);
  await brokers.start(1);
  expect(brokers.broker(1).image().metadataVersion).toBe(1);
  expect(await world.settle(codesOf(brokers.broker(1)))).toEqual([
    "COORDINATOR_NOT_AVAILABLE",
    "BROKER_NOT_AVAILABLE",
    "NOT_LEADER_OR_FOLLOWER",
  ]);
});
