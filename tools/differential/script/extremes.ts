/** Values at the ends of their ranges: 64-bit numbers, timeouts, long names, and security settings. */
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { rawBatch } from "../../support/raw-client.ts";
import { assignmentsOf, metadataOf, type Target } from "../target.ts";

const TIMEOUT_MS = 30_000;
const INT32_MAX = 2 ** 31 - 1;
/** Written as Java's Long.MAX_VALUE. */
const LONG_MAX = 2 ** 63;
const [TOPIC, BROKER, BROKER_LOGGER, GROUP] = [2, 4, 8, 32];
const [SET, DELETE] = [0, 1];

export async function extremesScript(target: Target): Promise<void> {
  await largeNumbers(target);
  await timeouts(target);
  await impossibleItems(target);
  await settings(target);
}

async function largeNumbers(target: Target): Promise<void> {
  const keys = ["retention.ms", "retention.bytes", "segment.ms", "flush.ms", "delete.retention.ms"];
  const configs = Object.fromEntries(keys.map((key) => [key, "9223372036854775807"]));
  await target.topic("large", { configs });
  const name = target.name("large");
  await target.observe("Long.MAX_VALUE as a setting", 1, "DescribeConfigs", 4, {
    resources: [{ resourceType: TOPIC, resourceName: name, configurationKeys: keys }],
  });
  const partitionData = [{ index: 0, records: rawBatch([{ value: "v" }]) }];
  await target.observe("to a topic with Long.MAX_VALUE settings", 1, "Produce", 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: INT32_MAX,
    topicData: [{ name, topicId: ZERO_UUID, partitionData }],
  });
  const values = { "2^53": 2 ** 53, "Long.MAX_VALUE": LONG_MAX, "Long.MIN_VALUE": -LONG_MAX };
  for (const [label, value] of Object.entries(values)) {
    await target.observe(`timestamp ${label}`, 1, "ListOffsets", 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 0,
      topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: value }] }],
    });
    await target.observe(`up to ${label}`, 1, "DeleteRecords", 2, {
      topics: [{ name, partitions: [{ partitionIndex: 0, offset: value }] }],
      timeoutMs: TIMEOUT_MS,
    });
    const partitions = [{ partition: 0, fetchOffset: value, partitionMaxBytes: INT32_MAX }];
    await target.observe(`from offset ${label}`, 1, "Fetch", 11, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: INT32_MAX,
      isolationLevel: 0,
      topics: [{ topic: name, topicId: ZERO_UUID, partitions }],
      forgottenTopicsData: [],
    });
  }
  await target.observe("with replica id 0", 1, "OffsetForLeaderEpoch", 4, {
    replicaId: 0,
    topics: [{ topic: name, partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  });
}

async function timeouts(target: Target): Promise<void> {
  await target.topic("timed");
  const timed = target.name("timed");
  for (const [index, timeoutMs] of [0, -1, INT32_MAX].entries()) {
    const label = `timeout ${timeoutMs}`;
    const topic = {
      numPartitions: -1,
      replicationFactor: -1,
      assignments: assignmentsOf(1),
      configs: [],
    };
    await target.observe(label, 1, "CreateTopics", 4, {
      topics: [{ ...topic, name: target.name(`timed${index}`) }],
      timeoutMs,
      validateOnly: true,
    });
    await target.observe(label, 1, "CreatePartitions", 3, {
      topics: [{ name: timed, count: 2, assignments: null }],
      timeoutMs,
      validateOnly: true,
    });
    await target.observe(label, 1, "DeleteTopics", 5, {
      topicNames: ["nowhere"],
      topics: [],
      timeoutMs,
    });
    await target.observe(label, 1, "ElectLeaders", 2, {
      electionType: 0,
      topicPartitions: [{ topic: timed, partitions: [0] }],
      timeoutMs,
    });
    await target.observe(label, 1, "ListPartitionReassignments", 0, { topics: null, timeoutMs });
    await target.observe(label, 1, "DeleteRecords", 2, {
      topics: [{ name: timed, partitions: [{ partitionIndex: 0, offset: 0 }] }],
      timeoutMs,
    });
  }
}

/** One item that cannot exist must not fail the others of its request. */
async function impossibleItems(target: Target): Promise<void> {
  const topicId = await target.topic("beside");
  const beside = target.name("beside");
  const long = "n".repeat(1_100);
  const label = "a very long name beside a good one";
  const timeoutMs = TIMEOUT_MS;
  await target.observe(label, 1, "Metadata", 9, metadataOf([long, beside]));
  await target.observe(label, 1, "ListOffsets", 7, {
    replicaId: -1,
    isolationLevel: 0,
    timeoutMs,
    topics: [long, beside].map((name) => ({
      name,
      partitions: [{ partitionIndex: 0, timestamp: -1 }],
    })),
  });
  await target.observe(label, 1, "CreateTopics", 4, {
    topics: [long, target.name("short")].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    })),
    timeoutMs,
    validateOnly: true,
  });
  await target.observe(label, 1, "CreatePartitions", 3, {
    topics: [long, beside].map((name) => ({ name, count: 2, assignments: null })),
    timeoutMs,
    validateOnly: true,
  });
  await target.observe("a very long name", 1, "DeleteTopics", 5, {
    topicNames: [long],
    topics: [],
    timeoutMs,
  });
  await target.observe("a negative broker id", 1, "CreatePartitions", 3, {
    topics: [{ name: beside, count: 2, assignments: [{ brokerIds: [1, 2, -3] }] }],
    timeoutMs,
    validateOnly: true,
  });
  const partitions = [-1, 0, INT32_MAX];
  await target.observe("impossible partitions", 1, "ElectLeaders", 2, {
    electionType: 0,
    topicPartitions: [{ topic: beside, partitions }],
    timeoutMs,
  });
  await target.observe("impossible partitions", 1, "AlterPartitionReassignments", 0, {
    topics: [
      {
        name: beside,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, replicas: [1, 2, 3] })),
      },
    ],
    timeoutMs,
  });
  await target.observe("one id twice", 1, "DeleteTopics", 6, {
    topicNames: [],
    topics: [
      { name: null, topicId },
      { name: null, topicId },
    ],
    timeoutMs,
  });
}

async function settings(target: Target): Promise<void> {
  const change = (label: string, name: string, configOperation: number, value: string | null) =>
    target.observe(label, 1, "IncrementalAlterConfigs", 1, {
      resources: [
        { resourceType: BROKER, resourceName: "1", configs: [{ name, configOperation, value }] },
      ],
      validateOnly: true,
    });
  await change("a listener's password", "listener.name.plaintext.ssl.key.password", SET, "secret");
  await change(
    "a listener's client authentication",
    "listener.name.plaintext.ssl.client.auth",
    SET,
    "required",
  );
  await change("an unknown broker key", "vendor.feature.enable", SET, "true");
  await change("an unknown broker key, deleted", "vendor.feature.enable", DELETE, null);
  await change("a read-only broker key, deleted", "node.id", DELETE, null);
  const describe = (label: string, resourceType: number, resourceName: string, key: string) =>
    target.observe(label, 1, "DescribeConfigs", 4, {
      resources: [{ resourceType, resourceName, configurationKeys: [key] }],
    });
  await describe("a password", BROKER, "1", "ssl.key.password");
  await describe("an unknown key of a group", GROUP, "group", "no.such.key");
  await describe("an unknown logger", BROKER_LOGGER, "1", "no.such.logger");
}
