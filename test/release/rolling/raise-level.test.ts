/** A cluster of the last release gets the current build, and then the highest level. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Admin } from "../../../src/client/index.ts";
import { HIGHEST_METADATA_VERSION as LEVEL } from "../../../src/core/model/metadata-version.ts";
import { type Build, buildRelease, LAST_RELEASE, loadBuild, REPOSITORY } from "../builds.ts";
import { snapshot } from "../directory-snapshot.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { readPartition } from "../read-partition.ts";
import { runCommand } from "./clients.ts";

const BROKERS = [1, 2, 3];
const { formatVersion: OLD_LEVEL, version } = LAST_RELEASE;
const topic = "orders";
const partition = { topic, partition: 0 };

// The tests are the steps of one scenario, and run in order.
describe(`raising the level of a cluster of release ${version}`, () => {
  let released: Build;
  let current: Build;
  let cluster: MixedCluster;
  let admin: Admin;

  beforeAll(async () => {
    [released, current] = await Promise.all([buildRelease(LAST_RELEASE), loadBuild(REPOSITORY)]);
    cluster = await MixedCluster.create(BROKERS.length, {
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "3",
    });
    await Promise.all(BROKERS.map((id) => cluster.start(id, released)));
    admin = new current.sdk.Admin({ bootstrapServers: cluster.bootstrapServers });
    await admin.createTopics([{ name: topic, assignment: [BROKERS] }]);
    await transact(released, "before");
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
  const formats = () =>
    BROKERS.map(
      (id) => JSON.parse(readFileSync(join(cluster.dataOf(id), "meta.json"), "utf8")).version,
    );

  async function transact({ sdk }: Build, value: string): Promise<void> {
    const { bootstrapServers } = cluster;
    await using producer = new sdk.Producer({ bootstrapServers, transactionalId: "sdk" });
    await producer.transaction((transaction) => transaction.send({ topic, value }));
  }

  // A release that adds no format has no level to raise, and can always be rolled back.
  const hasNewLevel = LEVEL > OLD_LEVEL;

  it("is refused while a broker of the release is registered", async () => {
    for (const id of [1, 2]) {
      await cluster.stop(id);
      await cluster.start(id, current);
    }
    // With broker 3 down, the controller runs the current build.
    await cluster.stop(3);
    if (hasNewLevel) {
      await expect(upgrade()).rejects.toMatchObject({
        code: 3,
        stderr: expect.stringMatching(`broker 3 supports \\d+ to ${OLD_LEVEL}`),
      });
    }
    await cluster.start(3, current);
    expect((await admin.describeCluster()).metadataVersion).toBe(OLD_LEVEL);
  });

  it("has stored only the old formats, so the release still runs", async () => {
    await transact(current, "between");
    expect(formats()).toEqual([OLD_LEVEL, OLD_LEVEL, OLD_LEVEL]);
    for (const build of [released, current]) {
      await cluster.stop(1);
      await cluster.start(1, build);
    }
  });

  if (!hasNewLevel) return;

  it("succeeds once every broker runs the current build, and serves both SDKs", async () => {
    expect(await upgrade()).toContain(`from ${OLD_LEVEL} to ${LEVEL}`);
    await expect.poll(formats).toEqual([LEVEL, LEVEL, LEVEL]);
    await transact(released, "after");
    for (const build of [released, current])
      await expect.poll(() => values(build)).toEqual(["before", "between", "after"]);
  });

  it("makes the release refuse the data directory without changing it", async () => {
    await cluster.stop(3);
    const before = snapshot(cluster.dataOf(3));
    await expect(cluster.start(3, released)).rejects.toThrow(
      `is at format version ${LEVEL}, which a newer release of Ottla wrote`,
    );
    expect(snapshot(cluster.dataOf(3))).toEqual(before);
    await cluster.start(3, current);
  });
});
