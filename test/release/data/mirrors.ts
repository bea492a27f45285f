/** Format 11: a source and its standby, with a mirror in each state and copied positions. Format 12 adds cuts and a rewind. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually } from "../../../tools/support/eventually.ts";
import { type Build, type FixtureSet, fixturesOf } from "../builds.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { archive, extract } from "./archive.ts";
import { MIRRORS_METADATA_VERSION, STANDBY_METADATA_VERSION } from "./levels.ts";
import { BROKER_SETTINGS } from "./manifest.ts";

const SIDES = ["source", "standby"] as const;
/** Each topic is named after its state on the standby. */
const TOPICS = ["mirroring", "stopped", "promoted", "failed-over"];
export const MIRRORING = { topic: "mirroring", partition: 0 };
export const VALUES = ["a", "b", "c"];

export function hasMirrors({ formatVersion }: FixtureSet): boolean {
  return formatVersion >= MIRRORS_METADATA_VERSION;
}

export function hasCuts({ formatVersion }: FixtureSet): boolean {
  return formatVersion >= STANDBY_METADATA_VERSION;
}

function archiveOf(fixtures: FixtureSet, side: string): string {
  return join(fixturesOf(fixtures), `mirror-${side}.tar.gz`);
}

async function startSite(build: Build, from: string | undefined) {
  const cluster = await MixedCluster.create(1, { ...BROKER_SETTINGS, "http.apis": "registry" });
  if (from !== undefined) extract(from, cluster.dataOf(1));
  await cluster.start(1, build);
  const { bootstrapServers } = cluster;
  const admin = new build.sdk.Admin({ bootstrapServers });
  const producer = new build.sdk.Producer({ bootstrapServers });
  const mirrorArguments = (line: string) => [
    build.command,
    ...`mirror ${line} -b ${bootstrapServers}`.split(" "),
  ];
  return {
    cluster,
    admin,
    producer,
    mirrorArguments,
    mirror: (line: string) => promisify(execFile)(process.execPath, mirrorArguments(line)),
    queue: () =>
      new build.sdk.QueueConsumer({
        bootstrapServers,
        groupId: "workers",
        topics: [MIRRORING.topic],
        autoOffsetReset: "earliest",
      }),
    async register(type: string): Promise<number> {
      const response = await fetch(`${cluster.httpUrlOf(1)}/subjects/${type}/versions`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ schema: JSON.stringify(type) }),
      });
      assert.equal(response.status, 200);
      return (await response.json()).id;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all([admin.close(), producer.close()]);
      await cluster[Symbol.asyncDispose]();
    },
  };
}

export function openSite(build: Build, fixtures: FixtureSet, side: (typeof SIDES)[number]) {
  return startSite(build, archiveOf(fixtures, side));
}

export async function writeMirrorFixture(build: Build, fixtures: FixtureSet): Promise<void> {
  await using source = await startSite(build, undefined);
  await using standby = await startSite(build, undefined);
  await source.admin.createTopics(TOPICS.map((name) => ({ name, partitions: 1 })));
  for (const topic of TOPICS)
    for (const value of VALUES) await source.producer.send({ topic, value });
  await source.admin.alterGroupOffsets("readers", [{ ...MIRRORING, offset: 1 }]);
  // Only the second job is finished.
  const queue = source.queue();
  for await (const job of queue.messages()) {
    if (job.offset !== 1) continue;
    await job.ack();
    break;
  }
  await queue.close({ timeoutMs: 0 });

  const from = `--source ${source.cluster.kafkaBootstrapServers}`;
  const run = standby.mirrorArguments(
    `run ${from} --topics .*${hasCuts(fixtures) ? " --consistent" : ""}`,
  );
  const copier = spawn(process.execPath, run, { stdio: "ignore" });
  try {
    await eventually(
      "the groups are copied",
      async () => (await standby.admin.listGroups()).length === 2,
    );
    if (hasCuts(fixtures))
      await eventually("a cut is stored", async () =>
        (await standby.admin.describeMirrors()).every(({ cutAgeMs }) => cutAgeMs !== undefined),
      );
    await source.admin.deleteTopics(["stopped"]);
    await eventually("the mirror has stopped", async () =>
      (await standby.admin.describeMirrors()).some(({ state }) => state === "stopped"),
    );
  } finally {
    copier.kill("SIGKILL");
  }
  await source.mirror("demote --topics promoted");
  await standby.mirror(`promote ${from} --topics promoted`);
  await standby.register("int");
  await standby.mirror("failover --topics failed-over");
  assert.equal(await standby.register("long"), 10_002);
  for (const side of SIDES) {
    const { cluster } = { source, standby }[side];
    await cluster.kill(1);
    archive(cluster, cluster.dataOf(1), archiveOf(fixtures, side), [/^snapshots\//]);
  }
}
