/** A cluster that the first release founded is still at level 1, so it needs a full stop. */
import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { LOWEST_METADATA_VERSION as LOWEST } from "../../../src/core/model/metadata-version.ts";
import {
  type Build,
  buildRelease,
  LAST_RELEASE,
  loadBuild,
  RELEASES,
  REPOSITORY,
} from "../builds.ts";
import { snapshot } from "../directory-snapshot.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { readPartition } from "../read-partition.ts";

const [VOTER, OBSERVER, NEWCOMER] = [1, 2, 3];
const NODES = [VOTER, OBSERVER];
const RESERVED = ["__scheduled", "__transaction_state"];
const TOPICS = ["orders", ...RESERVED];
const SETTINGS = { "remote.storage.enable": "true", "retention.ms": "-1" };
const STEPS = /at metadata.version 1, .*FULL_STOP_REQUIRED.*Stop every node.*roll the cluster to/;

// The tests are the steps of one scenario, and run in order.
describe("a cluster at level 1", () => {
  let first: Build;
  let last: Build;
  let current: Build;
  let cluster: MixedCluster;
  const written: string[] = [];

  beforeAll(async () => {
    [first, last, current] = await Promise.all([
      buildRelease(RELEASES[0]!),
      buildRelease(LAST_RELEASE),
      loadBuild(REPOSITORY),
    ]);
    const settings = {
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
    };
    cluster = await MixedCluster.create(1, settings, { observersCount: 2 });
    await Promise.all(NODES.map((id) => cluster.start(id, first)));
    await using admin = new first.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    await admin.createTopics(
      TOPICS.map((name) => ({ name, assignment: [NODES], configs: SETTINGS })),
    );
    await write(first, "founded");
    await admin.alterGroupOffsets(
      "g",
      TOPICS.map((topic) => ({ topic, partition: 0, offset: 1 })),
    );
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function write({ sdk }: Build, value: string): Promise<void> {
    await using producer = new sdk.Producer({ bootstrapServers: cluster.bootstrapServers });
    for (const topic of TOPICS) await producer.send({ topic, partition: 0, value });
    written.push(value);
  }

  async function values(topic: string): Promise<string[]> {
    const read = await readPartition(current, cluster.bootstrapServers, { topic, partition: 0 });
    return read.map(({ value }) => String(value));
  }

  /** Tries the current build on each node in turn, and then starts the node with `next`. */
  async function roll(next: Build): Promise<void> {
    for (const id of NODES) {
      await cluster.stop(id);
      const before = snapshot(cluster.dataOf(id));
      await expect(cluster.start(id, current)).rejects.toThrow(STEPS);
      expect(snapshot(cluster.dataOf(id))).toEqual(before);
      await cluster.start(id, next);
    }
  }

  it("refuses to roll from the first release, which starts again on the untouched directory", async () => {
    await roll(first);
    await write(first, "refused once");
  });

  it("gives the steps to an empty node that joins the first release", async () => {
    await expect(cluster.start(NEWCOMER, current)).rejects.toThrow(STEPS);
    await write(first, "joined once");
  });

  it("refuses to roll from the last release in the same way", async () => {
    for (const id of NODES) {
      await cluster.stop(id);
      await cluster.start(id, last);
    }
    await roll(last);
    await write(last, "refused twice");
  });

  it("gives the steps to an empty node that joins the last release", async () => {
    cluster.erase(NEWCOMER);
    await expect(cluster.start(NEWCOMER, current)).rejects.toThrow(STEPS);
    expect(readdirSync(cluster.dataOf(NEWCOMER))).toContain("meta.json");
    await cluster.start(NEWCOMER, last);
    await cluster.stop(NEWCOMER);
    await write(last, "joined twice");
  });

  it("is migrated after a full stop, with the user's topics under free names", async () => {
    await Promise.all(NODES.map((id) => cluster.kill(id)));
    await Promise.all(NODES.map((id) => cluster.start(id, current)));
    await using admin = new current.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    expect((await admin.describeCluster()).metadataVersion).toBe(LOWEST);
    for (const name of ["orders", ...RESERVED.map((each) => `${each}-renamed`)]) {
      expect(await values(name)).toEqual(written);
      const partitions = [{ topic: name, partition: 0 }];
      expect(await admin.listGroupOffsets("g", { partitions })).toMatchObject([{ offset: 1 }]);
      const [config] = await admin.describeConfigs([{ type: "topic", name }]);
      expect(
        Object.fromEntries(config!.entries.map(({ key, value }) => [key, value])),
      ).toMatchObject(SETTINGS);
    }
    expect(cluster.logOf(VOTER)).toMatch(/__scheduled-renamed.*a topic was renamed/);
  });

  it("uses the reserved names itself, and keeps the renamed topics through a restart", async () => {
    const { bootstrapServers } = cluster;
    await using producer = new current.sdk.Producer({ bootstrapServers });
    await using transactional = new current.sdk.Producer({
      bootstrapServers,
      transactionalId: "t",
    });
    await transactional.transaction((each) => each.send({ topic: "orders", value: "committed" }));
    await producer.send({ topic: "orders", value: "delayed", delayMs: 1 });
    await expect.poll(() => values("orders")).toEqual([...written, "committed", "delayed"]);
    for (const id of NODES) {
      await cluster.stop(id);
      await cluster.start(id, current);
    }
    for (const name of RESERVED) expect(await values(`${name}-renamed`)).toEqual(written);
  });

  it("takes a node that missed the migration, and then the highest level", async () => {
    await cluster.start(NEWCOMER, current);
    await using admin = new current.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    expect(await admin.upgradeCluster()).toMatchObject({
      previousMetadataVersion: LOWEST,
      dormantTieringTopics: ["__scheduled-renamed", "__transaction_state-renamed", "orders"],
    });
  });
});
