/** Values that Kafka allows and that are beyond what Ottla supports. */
import { expect, test } from "vitest";
import { groupsConfig } from "../../../../src/core/config/groups-config.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { effectiveTopicConfig } from "../../../../src/core/config/values.ts";
import { configWarnings, valueWarnings } from "../../../../src/core/config/warnings.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { topicDefaults } from "../../../../src/core/tier/inherited-settings.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { MemoryBrokers } from "../../../support/memory-brokers.ts";
import { sealedBatch } from "../../server/replication/cluster-image.ts";

const topic = ({ properties }) => effectiveTopicConfig({ properties });
const groups = ({ properties }) => groupsConfig(properties);

test.each([
  ["message.max.bytes", "2147483647", (config) => topic(config).maxMessageBytes, LIMITS.batchBytes],
  ["log.retention.bytes", "-2", (config) => topic(config).retentionBytes, -1],
  ["controller.quorum.election.timeout.ms", "0", (config) => config.electionTimeoutMs, 50],
  ["group.initial.rebalance.delay.ms", "-1", (config) => groups(config).initialRebalanceDelayMs, 0],
  ["group.min.session.timeout.ms", "-1", (config) => groups(config).minSessionTimeoutMs, 1],
  ["offset.metadata.max.bytes", "-1", (config) => groups(config).offsetMetadataMaxBytes, 0],
  [
    "replica.selector.class",
    "a.RackAwareReplicaSelector",
    (config) => config.rackAwareReads,
    false,
  ],
])("a broker accepts %s=%s with a warning", (key, value, read, expected) => {
  const config = parseBrokerConfig(new Map(Object.entries({ "log.dirs": "/data", [key]: value })));
  expect(read(config)).toBe(expected);
  expect(JSON.stringify(configWarnings(config))).toContain(`${key}=${value} is beyond`);
});

test("the limit itself causes no warning", () => {
  const [key, most] = ["max.message.bytes", `${LIMITS.batchBytes}`];
  expect(valueWarnings("topic", [[key, most]])).toEqual([]);
});

test("a backup records the limit, which an older release can restore", () => {
  const properties = new Map([["message.max.bytes", "50000000"]]);
  expect(topicDefaults({ properties })).toEqual({ "max.message.bytes": `${LIMITS.batchBytes}` });
});

test("a topic keeps a larger max.message.bytes, and refuses only a batch above the limit", async () => {
  const cluster = new MemoryBrokers();
  await cluster.run([1]);
  await cluster.autoCreate(1, "t");
  const broker = cluster.broker(1);
  const key = "max.message.bytes";
  const operations = [{ key, operation: "set", value: "50000000" }];
  const resources = [{ resource: "topic", name: "t", operations }];
  await cluster.world.settle(
    broker.controller("alter-configs", { resources, validateOnly: false }, 5_000),
  );
  await cluster.until(() => cluster.logOf(1).includes(`acts as ${LIMITS.batchBytes}`));
  const [{ entries }] = broker.describeConfigs([{ resource: "topic", name: "t" }]);
  expect(entries.find((entry) => entry.key === key)?.value).toBe("50000000");
  expect(broker.topicRules("t")?.maxMessageBytes).toBe(LIMITS.batchBytes);

  const { clock, codecs } = cluster.machine(1).ports;
  const produce = (bytes: number) => {
    const batch = sealedBatch("x".repeat(bytes), codecs.crc32c, { timestamp: clock.wallMs() });
    const one = {
      topic: "t",
      partition: 0,
      batch,
      acks: -1,
      timeoutMs: 30_000,
      writer: clientWriter(),
    };
    return cluster.world.settle(broker.produce(one));
  };
  expect((await produce(LIMITS.batchBytes - 100)).error).toBeUndefined();
  expect((await produce(LIMITS.batchBytes)).error).toMatchObject({
    code: "MESSAGE_TOO_LARGE",
    message: expect.stringContaining(`allows ${LIMITS.batchBytes}, which is Ottla's limit`),
  });
});
