import { expect, test } from "vitest";
import { configResource } from "../../../../src/core/metadata/image-configs.ts";
import { upgradeCluster } from "../../../../src/server/operations/admin/upgrade-cluster.ts";
import { image, partition, TOPIC } from "../../server/replication/cluster-image.ts";

async function dryRun({
  replicas,
  configs = {},
  properties = {},
  from = 13,
  to = 14,
  adding = [],
}) {
  const plain = image([partition({ replicas, isr: replicas, adding })], {
    metadataVersion: from,
    configs: new Map([
      [configResource("broker", ""), new Map([["min.insync.replicas", "2"]])],
      [configResource("topic", TOPIC), new Map(Object.entries(configs))],
    ]),
  });
  const brokers = [...plain.brokers].map(([id, each]) => [id, { ...each, features: [1, 14] }]);
  const context = {
    ports: { clock: { monotonicMs: () => 0 } },
    config: { properties: new Map(Object.entries(properties)), listeners: [] },
    barrier: { pass: async () => true },
    image: () => ({ ...plain, brokers: new Map(brokers) }),
  };
  const result = await upgradeCluster(context, { metadataVersion: to, validateOnly: true }, 1_000);
  return result.topicsWithoutSpareReplica;
}

test.each([
  { replicas: [1, 2] },
  { replicas: [1, 2, 3], adding: [3] },
  { replicas: [1, 2, 3], configs: { "min.insync.replicas": "3" } },
  { replicas: [1, 2], configs: { "min.insync.replicas": "5" } },
])("the upgrade names a topic that needs every replica: %o", async (shape) => {
  expect(await dryRun(shape)).toEqual([TOPIC]);
});

test.each([
  { replicas: [1, 2, 3] },
  { replicas: [1] },
  { replicas: [1, 2], configs: { "min.insync.replicas": "1" } },
  { replicas: [1, 2], properties: { "leader.acks.enable": "true" } },
  { replicas: [1, 2], from: 12, to: 13 },
  { replicas: [1, 2], from: 14 },
])("it names no topic for which nothing changes: %o", async (shape) => {
  expect(await dryRun(shape)).toBeUndefined();
});
