/** A cluster of release 0.1.0 gets the current build, and then the level that enables transactions. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Admin } from "../../../src/client/index.ts";
import { HIGHEST_METADATA_VERSION as LEVEL } from "../../../src/core/model/metadata-version.ts";
import { type Build, buildRelease, loadBuild, RELEASES, REPOSITORY } from "../builds.ts";
import { newProducer, withBroker } from "../data/sequenced-producer.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { readPartition } from "../read-partition.ts";
import { runCommand } from "./clients.ts";

const BROKERS = [1, 2, 3];
const topic = "orders";
const partition = { topic, partition: 0 };
const ON_PURPOSE = new Error("the test aborts this transaction");

/** Leaves out `.lock`, which holds no data: 0.1.0 takes the lock before it reads `meta.json`. */
function snapshot(directory: string) {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  return names
    .filter((name) => !name.startsWith(".lock"))
    .map((name) => {
      const path = join(directory, name);
      const stats = statSync(path);
      const hash = stats.isFile() && createHash("sha256").update(readFileSync(path)).digest("hex");
      return { name, hash, mtimeMs: stats.isFile() && stats.mtimeMs };
    });
}

// The tests are the steps of one scenario, and run in order.
describe("raising the level of a cluster of release 0.1.0", () => {
  let released: Build;
  let current: Build;
  let cluster: MixedCluster;
  let admin: Admin;

  beforeAll(async () => {
    [released, current] = await Promise.all([buildRelease(RELEASES[0]!), loadBuild(REPOSITORY)]);
    cluster = await MixedCluster.create(BROKERS.length, {
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "3",
    });
    await Promise.all(BROKERS.map((id) => cluster.start(id, released)));
    const { bootstrapServers } = cluster;
    admin = new current.sdk.Admin({ bootstrapServers });
    await admin.createTopics([{ name: topic, assignment: [BROKERS] }]);
    await using producer = new released.sdk.Producer({ bootstrapServers });
    await producer.send({ topic, value: "plain" });
  });

  afterAll(async () => {
    await admin?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  const upgrade = () =>
    runCommand(current, ["cluster", "upgrade", "--bootstrap-server", cluster.bootstrapServers[0]!]);
  const values = async (build: Build) =>
    (await readPartition(build, cluster.bootstrapServers, partition)).map(
      ({ value }) => `${value}`,
    );
  const formatOf = (id: number) =>
    JSON.parse(readFileSync(join(cluster.dataOf(id), "meta.json"), "utf8")).version;

  async function transactWithSdk(value: string, commit = true): Promise<void> {
    const { bootstrapServers } = cluster;
    await using producer = new current.sdk.Producer({ bootstrapServers, transactionalId: "sdk" });
    await producer.transaction(async (transaction) => {
      await transaction.send({ topic, value });
      if (!commit) throw ON_PURPOSE;
    });
  }

  async function transactWithKafkajs(value: string): Promise<void> {
    const brokers = cluster.kafkaBootstrapServers;
    const producer = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING }).producer({
      transactionalId: "kafkajs",
      idempotent: true,
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    });
    try {
      await producer.connect();
      const transaction = await producer.transaction();
      await transaction.send({ topic, messages: [{ value }] });
      await transaction.commit();
    } finally {
      await producer.disconnect();
    }
  }

  it("is refused while a broker of the release is registered", async () => {
    for (const id of [1, 2]) {
      await cluster.stop(id);
      await cluster.start(id, current);
    }
    // With broker 3 down, the controller runs the current build.
    await cluster.stop(3);
    await expect(upgrade()).rejects.toMatchObject({
      code: 3,
      stderr: expect.stringContaining("broker 3 supports 1"),
    });
    await cluster.start(3, current);
    expect((await admin.describeCluster()).metadataVersion).toBe(1);
  });

  it("refuses the SDK's transactions at level 1", async () => {
    await expect(transactWithSdk("refused")).rejects.toMatchObject({
      code: "UNSUPPORTED_VERSION",
      message: expect.stringContaining("ottla cluster upgrade"),
    });
  });

  it("refuses a Kafka client's transactions and transactional batches at level 1", async () => {
    const brokers = cluster.kafkaBootstrapServers;
    // The producer of kafkajs replaces the broker's error with one of its own.
    await expect(transactWithKafkajs("refused")).rejects.toThrow(
      "Failed to find group coordinator",
    );
    const lookup = { groupId: "kafkajs", coordinatorType: 1 };
    await expect(
      withBroker(brokers, (broker) => broker.findGroupCoordinator(lookup)),
    ).rejects.toMatchObject({ type: "INVALID_REQUEST" });
    await expect
      .poll(async () => (await admin.describeTopics([topic]))[0]!.partitions[0]!.isr)
      .toHaveLength(3);
    await admin.electLeaders({ type: "preferred" });
    const identity = await newProducer(brokers);
    const partitions = [{ partition: 0, firstSequence: 0, messages: [{ value: "refused" }] }];
    const request = { ...identity, transactionalId: "raw", acks: -1 };
    const produce = () =>
      withBroker(brokers, (broker) =>
        broker.produce({ ...request, topicData: [{ topic, partitions }] }),
      ).catch((thrown: kafkajs.KafkaJSProtocolError) => thrown.type);
    // Broker 1 may not have learned yet that it leads.
    await expect.poll(produce, { timeout: 20_000 }).toBe("UNSUPPORTED_VERSION");
  });

  it("has stored nothing transactional, so the release still runs", async () => {
    const names = (await admin.listTopics()).map(({ name }) => name);
    expect(names).not.toContain("__transaction_state");
    expect(await admin.listOffsets([{ ...partition, offset: "end" }])).toMatchObject([
      { offset: 1 },
    ]);
    expect(BROKERS.map(formatOf)).toEqual([1, 1, 1]);
    for (const build of [released, current]) {
      await cluster.stop(1);
      await cluster.start(1, build);
    }
  });

  it("succeeds once every broker runs the current build, and enables transactions", async () => {
    expect(await upgrade()).toContain(`from 1 to ${LEVEL}`);
    await expect.poll(() => BROKERS.map(formatOf)).toEqual([LEVEL, LEVEL, LEVEL]);
    await transactWithSdk("sdk");
    await expect(transactWithSdk("aborted", false)).rejects.toBe(ON_PURPOSE);
    await transactWithKafkajs("kafkajs");
    await expect.poll(() => values(current)).toEqual(["plain", "sdk", "kafkajs"]);
  });

  it("serves the released SDK, which reads uncommitted and skips markers", async () => {
    expect(await values(released)).toEqual(["plain", "sdk", "aborted", "kafkajs"]);
  });

  it("makes the release refuse the data directory without changing it", async () => {
    await cluster.stop(3);
    const before = snapshot(cluster.dataOf(3));
    await expect(cluster.start(3, released)).rejects.toThrow(
      `format version is ${LEVEL}, this release reads 1`,
    );
    expect(snapshot(cluster.dataOf(3))).toEqual(before);
    await cluster.start(3, current);
  });
});
