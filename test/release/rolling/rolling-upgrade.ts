/** A cluster of a release is upgraded to the current build under load, then rolled back. */
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Admin } from "../../../src/client/index.ts";
import { HIGHEST_METADATA_VERSION } from "../../../src/core/model/metadata-version.ts";
import { type Build, buildRelease, loadBuild, REPOSITORY, type Release } from "../builds.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { readPartition } from "../read-partition.ts";
import { expectCommandWorks, expectSdkWorks, runCommand } from "./clients.ts";
import { GROUP, Load, PARTITIONS, TOPIC, type Writer } from "./load.ts";

const BROKERS = [1, 2, 3];

function keysOf({ acknowledged, name }: Writer): string[] {
  return Array.from({ length: acknowledged }, (_, index) => `${name} ${index}`);
}

/** The tests are the steps of one scenario, and run in order. */
export function testRollingUpgrade(release: Release): void {
  const load = new Load();
  let released: Build;
  let current: Build;
  let cluster: MixedCluster;
  let admin: Admin;

  beforeAll(async () => {
    [released, current] = await Promise.all([buildRelease(release), loadBuild(REPOSITORY)]);
    cluster = await MixedCluster.create(
      BROKERS.length,
      {
        "offsets.topic.num.partitions": "3",
        // Each build also has to read the other's metadata snapshots.
        "metadata.log.max.record.bytes.between.snapshots": "2048",
      },
      { objectStore: true },
    );
    await Promise.all(BROKERS.map((id) => cluster.start(id, released)));
    admin = new released.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    const assignment = [
      [1, 2, 3],
      [2, 3, 1],
      [3, 1, 2],
    ];
    await admin.createTopics([
      { name: TOPIC, assignment, configs: { "segment.bytes": 1_048_576 } },
    ]);
  });

  afterAll(async () => {
    await load.close();
    await admin?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** Restarts a broker, and waits until it leads a partition. */
  async function restart(id: number, build: Build): Promise<void> {
    await cluster.stop(id);
    await load.progress();
    await cluster.start(id, build);
    const partitions = async () => (await admin.describeTopics([TOPIC]))[0]!.partitions;
    await expect
      .poll(async () => (await partitions()).map(({ isr }) => isr.length))
      .toEqual([3, 3, 3]);
    await admin.electLeaders({ type: "preferred" });
    await expect
      .poll(async () => (await partitions()).map(({ leader }) => leader))
      .toEqual(BROKERS);
  }

  async function replace(id: number, build: Build): Promise<void> {
    await load.during(() => restart(id, build));
    // Controllers and leaders of both builds make backups together, and continue each other's objects.
    expect(await admin.createBackup()).toMatchObject({ incomplete: null });
  }

  /** Broker 1 checks the change, and cannot ask broker 2 what it would delete. */
  async function expectShorterRetentionUnderReleasedLeader(): Promise<void> {
    await using upgraded = new current.sdk.Admin({
      bootstrapServers: cluster.bootstrapServers.slice(0, 1),
    });
    const name = "led-by-release";
    await upgraded.createTopics([{ name, assignment: [[2]] }]);
    const changes = [{ key: "retention.ms", value: "3600000", operation: "set" as const }];
    await expect(upgraded.alterConfigs([{ type: "topic", name, changes }])).resolves.toEqual([
      { changedKeys: ["retention.ms"], warnings: [] },
    ]);
    await upgraded.deleteTopics([name]);
  }

  it("serves the current SDK and command", async () => {
    await expectSdkWorks(current, cluster.bootstrapServers, "current-sdk");
    await expectCommandWorks(current, cluster.bootstrapServers, "current-command");
  });

  it("is upgraded one broker at a time without a failed send", async () => {
    await load.start(cluster, { released, current });
    for (const id of BROKERS) {
      await replace(id, current);
      await expectSdkWorks(released, cluster.bootstrapServers, `upgraded-${id}`);
      if (id === 1) await expectShorterRetentionUnderReleasedLeader();
    }
    expect(load.failures).toEqual([]);
    expect((await admin.describeCluster()).metadataVersion).toBe(release.formatVersion);
  });

  it("serves the released command after the upgrade", async () => {
    await expectCommandWorks(released, cluster.bootstrapServers, "released-command");
  });

  it("is rolled back one broker at a time without a failed send", async () => {
    for (const id of BROKERS) {
      await replace(id, released);
      await expectSdkWorks(current, cluster.bootstrapServers, `rolled-back-${id}`);
    }
    expect(load.failures).toEqual([]);
  });

  async function expectEveryRecord(): Promise<void> {
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const stored = await readPartition(current, cluster.bootstrapServers, {
        topic: TOPIC,
        partition,
      });
      const keys = stored.map(({ key }) => String(key));
      for (const writer of load.writers.filter((each) => each.partition === partition)) {
        expect(keys.filter((key) => key.startsWith(`${writer.name} `))).toEqual(keysOf(writer));
      }
    }
  }

  it("has every acknowledged record once and in order", async () => {
    await load.stopWriting();
    expect(load.failures).toEqual([]);
    await expectEveryRecord();
    expect((await admin.verifyBackup()).damaged).toEqual([]);
  });

  it("has delivered every record to the group once, and stored its offsets", async () => {
    const sent = load.writers.flatMap(keysOf);
    await expect.poll(() => new Set(load.consumed).size).toBe(sent.length);
    await load.close();
    const delivered = new Set(load.consumed);
    expect(load.consumed).toHaveLength(sent.length);
    expect(sent.filter((key) => !delivered.has(key))).toEqual([]);
    const offsets = await admin.listGroupOffsets(GROUP);
    expect(offsets.reduce((sum, { offset }) => sum + offset, 0)).toBe(sent.length);
  });

  it("has undamaged replicas that agree", async () => {
    await Promise.all(BROKERS.map((id) => cluster.kill(id)));
    for (const [build, other] of [
      [released, 2],
      [current, 3],
    ] as const) {
      const words = ["log", "verify", cluster.dataOf(1), "--compare", cluster.dataOf(other)];
      const equal = (await runCommand(build, words)).match(new RegExp(`^${TOPIC} .* equal$`, "gm"));
      expect(equal).toHaveLength(PARTITIONS);
    }
  });

  it("keeps its records, and serves the released SDK, at the highest level", async () => {
    const { bootstrapServers } = cluster;
    await Promise.all(BROKERS.map((id) => cluster.start(id, current)));
    await runCommand(current, ["cluster", "upgrade", "--bootstrap-server", bootstrapServers[0]!]);
    await expect
      .poll(async () => (await admin.describeCluster()).metadataVersion)
      .toBe(HIGHEST_METADATA_VERSION);
    await expectEveryRecord();
    await expectSdkWorks(released, bootstrapServers, "highest-level");
  });
}
