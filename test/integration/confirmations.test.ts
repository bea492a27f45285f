/** Every entrance gets the broker's answer to a change that would delete records. */

import { ConfigResourceTypes, Kafka, type Admin as KafkaAdmin, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { withKafka } from "../release/data/groups.ts";
import { ottla as run } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

let cluster: Cluster;
let admin: Admin;
let kafka: KafkaAdmin;

beforeAll(async () => {
  cluster = await startCluster({ properties: { "offsets.topic.num.partitions": 1 } });
  admin = new Admin(cluster.clientOptions);
  const brokers = [...cluster.kafkaBootstrapServers];
  kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING }).admin();
  await kafka.connect();
});
afterAll(async () => {
  await kafka.disconnect();
  await admin.close();
  await cluster.stop();
});

const COMPACT = { "cleanup.policy": "compact" };
const ottla = (line: string) => run([...line.split(" "), "-b", cluster.bootstrapServers.join()]);
const set = (key: string, value: string) => [{ key, operation: "set", value }] as const;

async function topicOf(name: string, configs = {}, count = 3): Promise<string> {
  await admin.createTopics([{ name, partitions: 1, configs }]);
  await using producer = new Producer(cluster.clientOptions);
  for (let at = 0; at < count; at++) await producer.send({ topic: name, key: "k", value: "v" });
  return name;
}

async function settingOf(name: string, key: string) {
  await metadataApplied(cluster);
  const [described] = await admin.describeConfigs([{ type: "topic", name }]);
  return described.entries.find((entry) => entry.key === key).value;
}

function replace(name: string, configs: object) {
  const configEntries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
  return kafka.alterConfigs({
    resources: [{ type: ConfigResourceTypes.TOPIC, name, configEntries }],
  });
}

test.each([
  [{}, "retention.ms", "7", "deletes 3 of its 3 records within an hour"],
  [{}, "retention.bytes", "10", /deletes \d+ of its \d+ bytes/],
  [{}, "cleanup.policy", "compact", "turns compaction on for its 3 records"],
  [COMPACT, "cleanup.policy", "compact,delete", "turns retention on for its 3 records"],
  [{ "retention.ms": "-1" }, "retention.ms", "999999999999", "turns retention on"],
  [COMPACT, "delete.retention.ms", "1", "remove tombstones sooner"],
  [{ ...COMPACT, "min.compaction.lag.ms": "9" }, "min.compaction.lag.ms", "1", "old values sooner"],
])(
  "with %j, %s=%s needs a confirmation unless the topic is empty",
  async (configs, key, value, effect) => {
    const [full, empty] = [
      await topicOf(`${key}-${value.length}`, configs),
      await topicOf(`empty-${key}-${value.length}`, configs, 0),
    ];
    const alter = (name: string, options = {}) =>
      admin.alterConfigs([{ type: "topic", name, changes: set(key, value) }], options);
    await alter(empty);
    await expect(alter(full, { validateOnly: true })).rejects.toThrow(effect);
    await expect(alter(full)).rejects.toMatchObject({ code: "CONFIRMATION_REQUIRED" });
    expect(await settingOf(full, key)).not.toBe(value);
    await alter(full, { confirm: true });
    expect(await settingOf(full, key)).toBe(value);
  },
);

test.each(["", "2"])(
  "a shorter default of broker %j names the topics that inherit it",
  async (name) => {
    await topicOf(`inherits${name}`);
    await topicOf(`own${name}`, { "retention.ms": "999999999" });
    const refusal = await admin
      .alterConfigs([{ type: "broker", name, changes: set("log.retention.ms", "7") }])
      .catch(({ message }) => message);
    expect(refusal).toContain(`topic inherits${name}: the change deletes 3`);
    expect(refusal).not.toContain("topic own");
  },
);

test("the command and HTTP ask too", async () => {
  const name = await topicOf("table", COMPACT);
  for (const line of [
    "topic add-partitions table -p 2",
    "topic alter table -c delete.retention.ms=9",
    "config alter -t table --set delete.retention.ms=8",
  ]) {
    expect((await ottla(line)).stderr).toMatch(/its 3 records[\s\S]*--confirm/);
    expect((await ottla(`${line} --confirm`)).code).toBe(0);
  }
  for (const [request, body] of [
    [`POST /topics/${name}/partitions`, { partitions: 3 }],
    [`PATCH /topics/${name}/configs`, { configs: { "cleanup.policy": null } }],
  ]) {
    const refused = await callApi(cluster.httpUrl, request, body);
    expect([refused.status, refused.json.error.code]).toEqual([409, "CONFIRMATION_REQUIRED"]);
    expect(
      (await callApi(cluster.httpUrl, request, { ...body, confirm: true })).status,
    ).toBeLessThan(300);
  }
});

test("a Kafka request confirms what it names, and is refused for what it omits", async () => {
  const name = await topicOf("kafka", { ...COMPACT, "segment.ms": "999999" });
  await expect(replace(name, { "max.message.bytes": "9999" })).rejects.toMatchObject({
    type: "POLICY_VIOLATION",
  });
  await kafka.createPartitions({ topicPartitions: [{ topic: name, count: 2 }] });
  await replace(name, { ...COMPACT, "max.message.bytes": "9999" });
  await replace(name, { "cleanup.policy": "delete", "retention.ms": "7" });
  await replace(name, {});
  expect(await settingOf(name, "retention.ms")).toBe("604800000");
});

test.each(["__consumer_offsets", "_schemas"])("%s stays, and stays compacted", async (name) => {
  await admin.createTopics([{ name, partitions: 1 }]);
  expect(await settingOf(name, "cleanup.policy")).toBe("compact");
  const violation = { type: "POLICY_VIOLATION" };
  await expect(replace(name, { "cleanup.policy": "delete" })).rejects.toMatchObject(violation);
  await expect(kafka.deleteTopics({ topics: [name] })).rejects.toMatchObject(violation);
  expect(
    (await ottla(`topic alter ${name} --delete-config cleanup.policy --confirm`)).stderr,
  ).toContain("must stay compact");
  expect((await ottla(`topic delete ${name}`)).stderr).toContain("--internal");
  await expect(
    admin.deleteRecords([{ topic: name, partition: 0, beforeOffset: 0 }]),
  ).rejects.toThrow(/stores its state there|through the schema registry/);
  expect((await ottla(`topic delete ${name} --internal`)).code).toBe(0);
});

test("kafkajs stores no default retention that it only sends back", async () => {
  const name = await topicOf("echoed");
  const defaults = { "retention.ms": "604800000", "delete.retention.ms": "86400000" };
  await replace(name, { ...defaults, "max.message.bytes": "9999" });
  await metadataApplied(cluster);
  const [{ entries }] = await admin.describeConfigs([{ type: "topic", name }]);
  const own = entries.filter(({ source }) => source === "DYNAMIC_TOPIC_CONFIG");
  expect(own.map(({ key }) => key)).toEqual(["max.message.bytes"]);
});

test("an AlterConfigs that omits the removed brokers leaves them refused", async () => {
  await using own = await startCluster({ brokers: 1 });
  await using operator = new Admin(own.clientOptions);
  const all = { type: "broker", name: "" } as const;
  await operator.alterConfigs([{ ...all, changes: set("inter.broker.removed.ids", "7") }]);
  await withKafka(own.kafkaBootstrapServers, async (client) => {
    const configs = [{ name: "message.max.bytes", value: "9999" }];
    const resources = [{ resourceType: 4, resourceName: "", configs }];
    await client.ask("AlterConfigs", 1, { resources, validateOnly: false });
  });
  await metadataApplied(own);
  const [{ entries }] = await operator.describeConfigs([all]);
  expect(Object.fromEntries(entries.map(({ key, value }) => [key, value]))).toMatchObject({
    "inter.broker.removed.ids": "7",
    "message.max.bytes": "9999",
  });
});
