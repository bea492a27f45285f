/** The current build opens the data directories of a release or a format. */

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { needsMigration } from "../../../src/core/metadata/migration.ts";
import { Target } from "../../../src/resources/target.ts";
import { type FixtureSet, loadBuild, REPOSITORY } from "../builds.ts";
import type { MixedCluster } from "../mixed-cluster.ts";
import { readPartition, readPartitions } from "../read-partition.ts";
import { extract } from "./archive.ts";
import { GROWN_TOPIC, NEWER_GROUP, OLDER_GROUP, PARCELS } from "./beginnings.ts";
import {
  acquireJobs,
  CONSUMER_GROUP,
  CONSUMER_SETTINGS,
  describeConsumerGroup,
  JOBS_TOPIC,
  SHARE_GROUP,
  SHARE_SETTINGS,
  storedGroupSettings,
  withKafka,
} from "./groups.ts";
import { INVOICES, invoice, invoiceQueue } from "./jobs.ts";
import {
  BEGINNINGS_METADATA_VERSION,
  CONSUMER_GROUPS_METADATA_VERSION,
  DEAD_LETTERS_METADATA_VERSION,
  JOBS_METADATA_VERSION,
  MANUAL_DENIES_METADATA_VERSION,
  OPERATIONS_METADATA_VERSION,
  REMOTE_STORAGE_METADATA_VERSION,
  SCHEDULES_METADATA_VERSION,
  SECURITY_METADATA_VERSION,
  SHARE_GROUPS_METADATA_VERSION,
  TOPIC_LIMITS_METADATA_VERSION,
  TRANSACTIONS_METADATA_VERSION,
  VOTERS_METADATA_VERSION,
} from "./levels.ts";
import {
  type Contents,
  clusterFor,
  filesOf,
  type Manifest,
  onceOpened,
  readContents,
  SHUTDOWNS,
  type Shutdown,
} from "./manifest.ts";
import { JOB } from "./reassignment-job.ts";
import { fillTieredTopic, TIERED_TOPIC } from "./remote-storage.ts";
import { RETRIES, remindersOf, YEARLY } from "./schedules.ts";
import { ACL, DENY, LIMIT, QUOTA, USER } from "./security.ts";
import { newProducer, RECORDS_PER_BATCH, sendSequenced } from "./sequenced-producer.ts";
import {
  COMMITTED_OFFSET,
  COMPACTED_TOPIC,
  GROUP,
  MIXED_TOPIC,
  OPEN_ID,
  OPEN_TOPIC,
} from "./transactions.ts";
import { LEAVING } from "./voters.ts";

const build = await loadBuild(REPOSITORY);

export function testStoredData(sets: readonly FixtureSet[]): void {
  const fixtures = sets.flatMap((set) =>
    SHUTDOWNS.map((shutdown) => [set.version, shutdown, filesOf(set, shutdown)] as const),
  );
  describe.each(fixtures)("the data directory of %s (%s)", (_version, shutdown, files) =>
    testFixture(files, shutdown),
  );
}

async function expectSchedules({ bootstrapServers }: MixedCluster): Promise<void> {
  await using admin = new build.sdk.Admin({ bootstrapServers });
  await expect.poll(async () => (await admin.listSchedules()).schedules).toMatchObject([YEARLY]);
  await expect.poll(() => remindersOf(build, bootstrapServers)).toEqual(["delivered", "pending"]);
}

/** The tests share one broker, and run in order. */
function testFixture(files: ReturnType<typeof filesOf>, shutdown: Shutdown): void {
  const { contents, producer }: Manifest = JSON.parse(readFileSync(files.manifest, "utf8"));
  const hasStore = contents.metadataVersion >= REMOTE_STORAGE_METADATA_VERSION;
  const hasSchedules = contents.metadataVersion >= SCHEDULES_METADATA_VERSION;
  let cluster: MixedCluster;

  beforeAll(async () => {
    cluster = await clusterFor(contents.metadataVersion);
    extract(files.archive, cluster.dataOf(1));
    if (hasStore) extract(files.store, cluster.store);
    // The controller proposes the migration as soon as it is active.
    if (shutdown === "killed" && needsMigration(contents.metadataVersion))
      await cluster.startAndKill(1, build, "became the active controller");
    await cluster.start(1, build);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  it("has every topic, record, group offset and setting", async () => {
    expect(await readContents(build, cluster.bootstrapServers)).toEqual(onceOpened(contents));
  });

  if (contents.metadataVersion >= SECURITY_METADATA_VERSION) {
    it("has the ACL, the user and the quota", async () => {
      await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
      await using target = new Target({ bootstrapServers: cluster.bootstrapServers });
      const hasMarks = contents.metadataVersion >= MANUAL_DENIES_METADATA_VERSION;
      expect(await admin.describeAcls()).toMatchObject(hasMarks ? [ACL, DENY] : [ACL]);
      expect((await target.acls()).filter(({ isManual }) => isManual)).toMatchObject(
        hasMarks ? [DENY] : [],
      );
      expect(await admin.listUsers()).toMatchObject([{ name: USER }]);
      expect(await admin.describeClientQuotas()).toMatchObject([QUOTA]);
    });
  }

  it("has the topic limit, if its level had them", async () => {
    await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    const hasLimits = contents.metadataVersion >= TOPIC_LIMITS_METADATA_VERSION;
    expect(await admin.describeTopicLimits()).toMatchObject(hasLimits ? [LIMIT] : []);
  });

  it("has the stored voters and the decommissioned machine, if its level had them", async () => {
    await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    expect(await admin.changeVoters([1], { validateOnly: true })).toMatchObject({ from: [1] });
    if (contents.metadataVersion < VOTERS_METADATA_VERSION) return;
    expect(await admin.describeReassignment()).toMatchObject({ leaving: LEAVING });
  });

  if (contents.metadataVersion >= OPERATIONS_METADATA_VERSION) {
    it("has the last reassignment job", async () => {
      await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
      expect(await admin.describeReassignment()).toMatchObject({ ...JOB, state: "completed" });
    });
  }

  if (contents.metadataVersion >= CONSUMER_GROUPS_METADATA_VERSION) {
    it("has the consumer group's settings and members, which keep their epochs", async () => {
      await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
      expect(await storedGroupSettings(admin, CONSUMER_GROUP)).toEqual(CONSUMER_SETTINGS);
      await withKafka(cluster.kafkaBootstrapServers, async (client) => {
        const { groupEpoch, groupState, members } = await describeConsumerGroup(client);
        const owning = (topicName: string, partitions: number[]) => ({
          assignment: { topicPartitions: [{ topicName, partitions }] },
        });
        expect(groupState).toBe("Stable");
        expect(Object.fromEntries(members.map((one) => [one.memberId, one]))).toMatchObject({
          static: { instanceId: "first", ...owning("plain", [0, 1, 2]) },
          pattern: { subscribedTopicRegex: "la.ge", ...owning("large", [0]) },
        });
        const request = { groupId: CONSUMER_GROUP, memberId: "pattern", memberEpoch: groupEpoch };
        expect(await client.ask("ConsumerGroupHeartbeat", 1, request)).toMatchObject({
          errorCode: 0,
          memberEpoch: groupEpoch,
        });
      });
    });
  }

  if (contents.metadataVersion >= SHARE_GROUPS_METADATA_VERSION) {
    it("has the share group, and delivers only its unfinished records", async () => {
      await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
      expect(await storedGroupSettings(admin, SHARE_GROUP)).toEqual(SHARE_SETTINGS);
      await withKafka(cluster.kafkaBootstrapServers, async (client) => {
        const request = { groupIds: [SHARE_GROUP], includeAuthorizedOperations: false };
        expect((await client.ask("ShareGroupDescribe", 1, request)).groups).toMatchObject([
          { members: [{ memberId: "worker", subscribedTopicNames: [JOBS_TOPIC] }] },
        ]);
        expect(await acquireJobs(client, contents.topics[JOBS_TOPIC]!.id, 100)).toEqual([
          { firstOffset: 2, lastOffset: 2, deliveryCount: 2 },
          { firstOffset: 5, lastOffset: 7, deliveryCount: 1 },
        ]);
      });
    });
  }

  if (contents.metadataVersion >= TRANSACTIONS_METADATA_VERSION) {
    const values = async (topic: string, isolationLevel?: "read_uncommitted") => {
      const partition = { topic, partition: 0 };
      const read = readPartition(build, cluster.bootstrapServers, partition, { isolationLevel });
      return (await read).map(({ value }) => String(value));
    };

    it("has the aborted records, and hides them from read_committed consumers", async () => {
      const stored = await values(MIXED_TOPIC, "read_uncommitted");
      const committed = stored.filter((value) => value.startsWith("committed"));
      expect([stored.length, committed.length]).toEqual([8, 4]);
      expect(await values(MIXED_TOPIC)).toEqual(committed);
      const compacted = await values(COMPACTED_TOPIC);
      expect(new Set(compacted.filter((value) => !value.startsWith("x")))).toEqual(
        new Set(committed),
      );
    });

    // The transaction's timeout may have aborted it at start-up, with the same result.
    it("aborts the open transaction and its offset for a new producer", async () => {
      const { bootstrapServers } = cluster;
      expect(await values(OPEN_TOPIC, "read_uncommitted")).toEqual(["before", "open", "after"]);
      expect(await values(OPEN_TOPIC)).not.toContain("open");
      await using next = new build.sdk.Producer({ bootstrapServers, transactionalId: OPEN_ID });
      await next.transaction((transaction) => {
        transaction.send({ topic: OPEN_TOPIC, value: "next" });
        transaction.sendOffsets([{ topic: "plain", partition: 1, offset: 1 }], { groupId: GROUP });
      });
      await expect.poll(() => values(OPEN_TOPIC)).toEqual(["before", "after", "next"]);
      await using admin = new build.sdk.Admin({ bootstrapServers });
      await expect
        .poll(async () => (await admin.listGroupOffsets(GROUP)).map(({ offset }) => offset))
        .toEqual([COMMITTED_OFFSET, 1]);
    });
  }

  if (hasSchedules) {
    it("delivers the pending record once, and keeps the recurring one", () =>
      expectSchedules(cluster));

    it("delivers the job that waited for its retry", async () => {
      const acquired = await withKafka(cluster.kafkaBootstrapServers, (client) =>
        acquireJobs(client, contents.topics[RETRIES]!.id, 100, RETRIES),
      );
      expect(acquired).toEqual([{ firstOffset: 0, lastOffset: 0, deliveryCount: 2 }]);
    });
  }

  if (contents.metadataVersion >= JOBS_METADATA_VERSION) {
    it("has the deduplication ids and the schedule's owner", async () => {
      const { bootstrapServers } = cluster;
      await using writer = new build.sdk.Producer({ bootstrapServers });
      expect(await writer.send(invoice("done"))).toMatchObject({ duplicate: true });
      await using admin = new build.sdk.Admin({ bootstrapServers });
      expect((await admin.listSchedules()).schedules).toMatchObject([{ owner: "User:ANONYMOUS" }]);
    });

    it("has the count of lost jobs, and the lock of the job that was running", async () => {
      const { bootstrapServers } = cluster;
      await using queues = new build.sdk.QueueAdmin({ bootstrapServers });
      await expect.poll(async () => (await queues.describe(INVOICES)).lost).toBe(1);
      await using queue = invoiceQueue(build, bootstrapServers);
      const { value: job } = await queue.messages().next();
      expect(job).toMatchObject({ offset: 1, deliveryCount: 2 });
      await job?.ack();
    });
  }

  if (contents.metadataVersion >= BEGINNINGS_METADATA_VERSION) {
    it("starts the added partition at its beginning only for the group that is older", async () => {
      const topics = [{ name: GROWN_TOPIC, partitionIndexes: [1] }];
      const startOf = (groupId: string) =>
        withKafka(cluster.kafkaBootstrapServers, async (client) => {
          const answer = await client.ask("OffsetFetch", 5, { groupId, topics });
          return Number(answer.topics[0]?.partitions[0]?.committedOffset);
        });
      await expect
        .poll(() => Promise.all([OLDER_GROUP, NEWER_GROUP].map(startOf)))
        .toEqual([0, -1]);
    });
  }

  if (contents.metadataVersion >= DEAD_LETTERS_METADATA_VERSION) {
    it("has the default topic's letter, and leaves its queue the default start", async () => {
      const { bootstrapServers } = cluster;
      await using admin = new build.sdk.Admin({ bootstrapServers });
      await using queues = new build.sdk.QueueAdmin({ bootstrapServers });
      const { letters } = await queues.deadLetters(PARCELS);
      expect(letters.map(({ reason, value }) => [reason, Buffer.from(value!).toString()])).toEqual([
        ["no address", "torn"],
      ]);
      expect(await storedGroupSettings(admin, PARCELS)).toEqual({});
    });
  }

  it("remembers the idempotent producer", async () => {
    const { batches, ...identity } = producer;
    const send = (index: number) => sendSequenced(cluster.kafkaBootstrapServers, identity, index);
    // Retries get their first offsets. The older one was written before the last checkpoint.
    for (const index of [batches - 1, batches - 5]) {
      expect(await send(index)).toBe(index * RECORDS_PER_BATCH);
    }
    await expect(send(batches + 1)).rejects.toMatchObject({ type: "OUT_OF_ORDER_SEQUENCE_NUMBER" });
    expect(await send(batches)).toBe(batches * RECORDS_PER_BATCH);
    const next = await newProducer(cluster.kafkaBootstrapServers);
    expect(next.producerId).toBeGreaterThan(identity.producerId);
  });

  it("appends at the end of every partition", async () => {
    const { bootstrapServers } = cluster;
    await using writer = new build.sdk.Producer({ bootstrapServers });
    const all = Object.entries(contents.topics).flatMap(([topic, { partitions }]) =>
      partitions.map((_, partition) => ({ topic, partition })),
    );
    const before = await readPartitions(build, bootstrapServers, all);
    const lineOf = ({ offset, value }: { offset: number; value: unknown }) => `${offset} ${value}`;
    const appended = all.map(async ({ topic, partition }, index) => {
      const { endOffset } = contents.topics[topic]!.partitions[partition]!;
      const value = "new ".repeat(topic === "large" ? 50_000 : 1);
      const { offset } = await writer.send({ topic, partition, key: "new", value });
      expect(offset).toBe(Math.max(endOffset, (before[index]!.at(-1)?.offset ?? -1) + 1));
      return [...before[index]!, { offset, value }].map(lineOf);
    });
    const expected = await Promise.all(appended);
    const after = await readPartitions(build, bootstrapServers, all);
    expect(after.map((messages) => messages.map(lineOf))).toEqual(expected);
  });

  it("compacts the old segments with new records", async () => {
    const { bootstrapServers } = cluster;
    const topic = "compacted";
    const read = async () =>
      (await readPartition(build, bootstrapServers, { topic, partition: 0 })).map(
        ({ key, value }) => `${key}=${value}`,
      );
    const others = (await read()).filter((line) => !line.startsWith("key 1="));
    await using writer = new build.sdk.Producer({ bootstrapServers });
    await writer.send({ topic, key: "key 1", value: "replaced" });
    // This record starts a new segment.
    const filler = "x".repeat(900);
    await writer.send({ topic, key: "filler", value: filler });
    await expect.poll(read).toEqual([...others, "key 1=replaced", `filler=${filler}`]);
  });

  it("resumes the group at its committed offsets", async () => {
    const { bootstrapServers } = cluster;
    await using consumer = new build.sdk.Consumer({ bootstrapServers, groupId: "readers" });
    await consumer.subscribe({ topics: ["plain"] });
    const committed = contents.groups["readers"]!.offsets["plain-0"]!;
    for await (const { partition, offset } of consumer) {
      if (partition !== 0) continue;
      expect(offset).toBe(Number.parseInt(committed, 10));
      break;
    }
  });

  it("keeps old and new data through a restart", async () => {
    const { bootstrapServers } = cluster;
    await using admin = new build.sdk.Admin({ bootstrapServers });
    await admin.createTopics([{ name: "created-later", partitions: 1 }]);
    const before = await readContents(build, bootstrapServers);
    await cluster.stop(1);
    // The last test waits for local retention.
    await cluster.start(1, build, hasStore ? { "log.retention.check.interval.ms": "200" } : {});
    expect(await readContents(build, bootstrapServers)).toEqual(before);
  });

  // These come last, because the stored members of groups time out meanwhile.
  if (hasStore) {
    it("has a restore point that is whole", async () => {
      await using admin = new build.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
      const { objectsCount, damaged } = await admin.verifyBackup();
      expect(objectsCount).toBeGreaterThan(0);
      expect(damaged).toEqual([]);
    });

    it("restores the point into an empty cluster", async () => {
      await using empty = await clusterFor(contents.metadataVersion);
      await empty.start(1, build);
      const restore = ["cluster", "restore", pathToFileURL(cluster.store).href];
      const target = ["--bootstrap-server", empty.bootstrapServers[0]!];
      await promisify(execFile)(process.execPath, [build.command, ...restore, ...target]);
      const recordsOf = ({ topics }: Contents) =>
        Object.entries(topics).map(([name, { partitions }]) => [name, partitions]);
      const restored = await readContents(build, empty.bootstrapServers);
      expect(Object.fromEntries(recordsOf(restored))).toEqual(
        Object.fromEntries(recordsOf(contents)),
      );
      // A restore renews the commit times, so that the offsets of an old point do not expire.
      const offsetsOf = ({ groups }: Contents) =>
        Object.entries(groups["readers"]!.offsets).map(([at, it]) => [
          at,
          it.replace(/at \d+/, ""),
        ]);
      expect(offsetsOf(restored)).toEqual(offsetsOf(contents));
      if (hasSchedules) await expectSchedules(empty);
    });

    it("continues the tiered log and the backups in the same store", async () => {
      const { bootstrapServers } = cluster;
      await using admin = new build.sdk.Admin({ bootstrapServers });
      const read = async () =>
        (await readPartition(build, bootstrapServers, { topic: TIERED_TOPIC, partition: 0 })).map(
          ({ value }) => String(value),
        );
      const before = await read();
      await fillTieredTopic(build, bootstrapServers, admin);
      const { records } = contents.topics[TIERED_TOPIC]!.partitions[0]!;
      expect(await read()).toEqual([...before, ...before.slice(0, records)]);
      expect(await admin.createBackup()).toMatchObject({ incomplete: null });
      expect((await admin.verifyBackup()).damaged).toEqual([]);
    });
  }
}
