/** What a cluster that works shows: all of the catalogue, and nothing beside it. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { createSampleMirrors } from "../../tools/support/sample-mirrors.ts";
import { LoneMember } from "../support/group-member.ts";
import { CATALOGUE, samplesOf, seriesLabels } from "../support/metric-catalogue.ts";

const TOPIC = "orders";

/** What a cluster without troubles has no sample of, and why. */
const QUIET: Readonly<Record<string, string>> = {
  ottla_consumergroup_series_dropped: "only where there are too many groups",
  ottla_scheduled_records: "only with scheduled records; see schedules.test.ts",
  ottla_scheduled_stopped_records: "only with scheduled records; see schedules.test.ts",
  ottla_scheduled_overdue_seconds: "only with scheduled records; see schedules.test.ts",
  ottla_scheduled_delivered_total: "only with scheduled records; see schedules.test.ts",
  ottla_scheduled_dropped_total: "only with scheduled records; see schedules.test.ts",
  ottla_deduplication_ids: "only with deduplication; see grpc-records.test.ts",
  ottla_deduplication_duplicates_total: "only with deduplication; see grpc-records.test.ts",
  ottla_tls_certificate_expiry_timestamp_seconds: "only with TLS; see tls.test.ts",
  ottla_tls_handshake_failures_total: "only with TLS; see tls.test.ts",
  ottla_tls_handshakes_queued: "only with TLS; see tls.test.ts",
  ottla_tls_reload_failing: "only with TLS; see tls.test.ts",
  ottla_tls_reload_failures_total: "only with TLS; see tls.test.ts",
  ottla_share_queue_dead_letters:
    "only with a dead-letter topic; see dead-letter-operations.test.ts",
  ottla_share_queue_held_bytes: "only after a week; see held-jobs-metric.test.ts",
  ottla_consumergroup_expiring_lag: "only after a week; see abandoned-groups.test.ts",
  ottla_storage_merged_tables_total: "only for a segment with many small tables",
  ottla_storage_recoveries_total: "only after an unclean stop, by what was found",
};
/** This cluster has no object store; see uploads.test.ts. */
const NEEDS_STORE = /^(kafka_server_brokertopicmetrics_remote|ottla_remote_|ottla_backup)/;

let cluster: Cluster;
let admin: Admin;
let member: LoneMember;
let queue: QueueConsumer;
let endTransaction: () => Promise<void>;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3 });
  const { bootstrapServers } = cluster;
  admin = new Admin({ bootstrapServers });
  await admin.alterTopicLimits([{ prefix: "team.", maxPartitions: 1 }]);
  await admin.createTopics([
    { name: TOPIC, partitions: 3, replicationFactor: 3, configs: { "retention.ms": 86_400_000 } },
    {
      name: "states",
      partitions: 1,
      replicationFactor: 3,
      configs: { "cleanup.policy": "compact" },
    },
  ]);
  await createSampleMirrors(cluster.clientOptions);
  await using producer = new Producer({ bootstrapServers });
  for (let partition = 0; partition < 3; partition++) {
    await producer.send({ topic: TOPIC, partition, value: "one" });
  }
  member = await LoneMember.join(cluster, {
    groupId: "live",
    clientId: "worker",
    topics: [TOPIC],
    partitions: [{ topic: TOPIC, partitions: [0, 1, 2] }],
  });
  expect(await member.commit(TOPIC, 0, 1)).toBe("");
  // A leader that moves; then a request that is refused, by a broker that will not forget it.
  await cluster.stopBroker(3);
  await cluster.startBroker(3);
  await expect(admin.createTopics([{ name: TOPIC }])).rejects.toThrow();
  // A worker that holds a job.
  // A queue has a series for its problems only while it has one.
  await admin.alterGroupConfigs("jobs", { "errors.deadletterqueue.topic.name": "missing" });
  queue = new QueueConsumer({ bootstrapServers, groupId: "jobs", topics: [TOPIC] });
  let job: unknown;
  const taking = queue
    .messages()
    .next()
    .then(({ value }) => {
      job = value;
    });
  await eventually("the worker has a job", async () => {
    await producer.send({ topic: TOPIC, value: "job" });
    return job !== undefined;
  });
  await taking;
  endTransaction = await abortOneTransactionAndOpenAnother();
  await fetch(`${cluster.httpUrl}/subjects/${TOPIC}-value/versions`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ schema: '"string"' }),
  }).then((response) => response.text());
});

/** Returns a function that commits the open transaction. */
async function abortOneTransactionAndOpenAnother(): Promise<() => Promise<void>> {
  const { bootstrapServers } = cluster;
  const producer = new Producer({ bootstrapServers, transactionalId: "ledger" });
  const aborted = producer.transaction(async (tx) => {
    await tx.send({ topic: TOPIC, value: "aborted" });
    throw new Error("abort");
  });
  await expect(aborted).rejects.toThrow();
  let commit!: () => void;
  const committing = new Promise<void>((resolve) => {
    commit = resolve;
  });
  const open = producer.transaction(async (tx) => {
    await tx.send({ topic: TOPIC, value: "open" });
    await committing;
  });
  return async () => {
    commit();
    await open;
    await producer.close();
  };
}

afterAll(async () => {
  await endTransaction();
  member.close();
  await queue.close({ timeoutMs: 0 });
  await admin.close();
  await cluster.stop();
});

async function scrape(): Promise<readonly string[]> {
  return Promise.all(
    cluster.brokerIds.map(async (id) => {
      const response = await fetch(`http://127.0.0.1:${cluster.portsOf(id).httpPort}/metrics`);
      return response.text();
    }),
  );
}

it("shows every metric of the catalogue, with its labels", async () => {
  const missing = (text: string): readonly string[] => {
    const samples = samplesOf(text);
    return CATALOGUE.map(({ name, type }) =>
      type === "histogram" ? `${name}_count` : name,
    ).filter((name) => !samples.has(name) && QUIET[name] === undefined && !NEEDS_STORE.test(name));
  };
  let text = "";
  await eventually("every metric has a sample", async () => {
    text = (await scrape()).join("\n");
    return missing(text).length === 0;
  }).catch((error: unknown) => {
    throw new Error(`no sample of ${missing(text).join(", ")}`, { cause: error });
  });
  const known = seriesLabels();
  for (const [name, labels] of samplesOf(text)) {
    expect([name, new Set(labels)]).toEqual([name, new Set(known.get(name))]);
  }
  for (const name of Object.keys(QUIET)) expect([name, known.has(name)]).toEqual([name, true]);
});

it("shows the memory pools of the listeners, with their limits", async () => {
  const [text = ""] = await scrape();
  const limitsMib = { kafka_requests: 192, kafka_responses: 256, grpc_responses: 96 };
  for (const [pool, mib] of Object.entries(limitsMib)) {
    expect(text).toContain(`ottla_memory_pool_bytes{pool="${pool}"} `);
    expect(text).toContain(`ottla_memory_pool_limit_bytes{pool="${pool}"} ${mib * 2 ** 20}\n`);
  }
});

it("shows what belongs to the whole cluster once", async () => {
  const once = /^(kafka_(topic_|consumergroup_|cluster_partition_)|ottla_mirror_)/;
  await eventually("no two brokers show the same series", async () => {
    const seen = new Set<string>();
    let repeatedCount = 0;
    for (const text of await scrape()) {
      for (const line of text.split("\n").filter((each) => once.test(each))) {
        const series = line.slice(0, line.lastIndexOf(" "));
        if (seen.has(series)) repeatedCount++;
        seen.add(series);
      }
    }
    const partitions = [0, 1, 2].map((each) => `topic="${TOPIC}",partition="${each}"`);
    const all = partitions.every((each) => seen.has(`kafka_topic_partition_leader{${each}}`));
    return repeatedCount === 0 && all && seen.has(`kafka_topic_partitions{topic="${TOPIC}"}`);
  });
});
