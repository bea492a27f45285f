/** Backups, restores and tiered storage on a real S3 server, each against a baseline of the same run. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { openObjectStore } from "../../../src/adapters/object-store/open-object-store.ts";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { Admin } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/testing/index.ts";
import { type Figure, numberText } from "../../report.ts";
import { memoryOf } from "../footprint.ts";
import { produceDuringBackup } from "./backup-latency.ts";
import {
  fill,
  megabytesOf,
  objectsOf,
  PARTITIONS,
  plainGets,
  plainPuts,
  readAll,
  secondsOf,
  until,
} from "./loads.ts";
import { create, type Ratio, type Setup, withS3Server } from "./setup.ts";

const BACKUP_MB = 300;
const TIERED_MB = 1_000;
const MIB = 2 ** 20;
/** Not the voter, so that the metadata quorum plays no part. */
const REPLACED = 3;

/** One run. A `scale` below 1 is a trial, whose figures mean nothing. */
export async function remote(scale: number): Promise<Figure[]> {
  const figures: Figure[] = [];
  const report = ({ name, unit, value, baseline, target }: Ratio): void => {
    const wanted = target === undefined ? "" : `; target: ${target}`;
    const note = `${numberText(value)} against ${numberText(baseline)} ${unit}${wanted}`;
    process.stderr.write(`  ${name}: ${note}\n`);
    figures.push({ name, unit: "x", values: [value / baseline], note });
  };
  return await withS3Server(async (url) => {
    const store = await openObjectStore(url);
    await store.put("plain/warm", [new Uint8Array(16 * MIB)]);
    await using cluster = await startCluster({
      voters: 1,
      properties: {
        "remote.log.storage.url": store.url,
        "remote.log.manager.task.interval.ms": 1_000,
        "log.retention.check.interval.ms": 1_000,
      },
    });
    await using admin = new Admin(cluster.clientOptions);
    const setup = { cluster, admin, store, scale, report };
    await backUpAndRestore(setup);
    await admin.deleteTopics(["saved"]);
    await produceDuringBackup(setup);
    await tier(setup);
    return figures;
  });
}

async function backUpAndRestore(setup: Setup): Promise<void> {
  const { admin, cluster, report, scale, store } = setup;
  await create(admin, "warm");
  await fill(cluster, "warm", Math.ceil((BACKUP_MB / 4) * scale));
  await admin.createBackup();
  await admin.deleteTopics(["warm"]);
  const topicId = await create(admin, "saved");
  const fillSeconds = await secondsOf(() => fill(cluster, "saved", Math.ceil(BACKUP_MB * scale)));
  const backupSeconds = await secondsOf(() => admin.createBackup());
  const objects = await objectsOf(store, topicId);
  const megabytes = megabytesOf(objects);
  const rate = { unit: "MB/s", target: "0.6x at least" };
  const puts = await plainPuts(store, objects);
  report({
    ...rate,
    name: "backup / plain PUTs",
    value: megabytes / backupSeconds,
    baseline: puts,
  });

  const gets = await plainGets(store, objects);
  await using empty = await startCluster();
  const words = ["cluster", "restore", store.url, "-b", empty.bootstrapServers.join()];
  const command = join(PACKAGE_ROOT, "dist", "cli", "main.js");
  const seconds = await secondsOf(() => promisify(execFile)(process.execPath, [command, ...words]));
  report({ ...rate, name: "restore / plain GETs", value: megabytes / seconds, baseline: gets });
  report({
    name: "restore / producing the same records",
    unit: "MB/s",
    value: megabytes / seconds,
    baseline: megabytes / fillSeconds,
  });
}

async function tier(setup: Setup): Promise<void> {
  const { admin, cluster, report, scale, store } = setup;
  const tenth = Math.ceil((TIERED_MB / 10) * scale);
  const all = 10 * tenth;
  const partitionBytes = (all * 1e6) / PARTITIONS.length;
  const segment = { "segment.bytes": Math.max(MIB, Math.round(0.04 * partitionBytes)) };
  const topicId = await create(admin, "tiered", {
    ...segment,
    "remote.storage.enable": true,
    "local.retention.bytes": 1,
  });
  const grow = async (megabytes: number, localBytes: number): Promise<void> => {
    await fill(cluster, "tiered", megabytes);
    const mostBytes = localBytes + 1.1 * segment["segment.bytes"];
    await until("the records were tiered", async () =>
      (await localSizes(setup, "tiered")).every((bytes) => bytes <= mostBytes),
    );
  };
  await grow(tenth, 0);
  await readAll(cluster, "tiered", tenth);
  const smallMemory = memoryOf(cluster, "RssAnon");

  // Whole segments are deleted, which leaves between 8 % and 12 %.
  const value = Math.round(0.08 * partitionBytes);
  const changes = [{ key: "local.retention.bytes", operation: "set", value }] as const;
  await admin.alterConfigs([{ type: "topic", name: "tiered", changes }]);
  await grow(all - tenth, value);
  const readSeconds = await secondsOf(() => readAll(cluster, "tiered", all));
  report({
    name: "anonymous RSS of three brokers: ten times the remote data / once",
    unit: "MB",
    value: memoryOf(cluster, "RssAnon"),
    baseline: smallMemory,
    target: "1.2x at most",
  });
  report({
    name: "reading a remote backlog / plain GETs",
    unit: "MB/s",
    value: all / readSeconds,
    baseline: await plainGets(store, await objectsOf(store, topicId)),
    target: "0.6x at least",
  });

  const sizes = await localSizes(setup, "tiered");
  const localShare = sizes.reduce((sum, bytes) => sum + bytes) / sizes.length / partitionBytes;
  const tieredSeconds = await replaceBroker(setup, "tiered");
  await admin.deleteTopics(["tiered"]);
  await create(admin, "local", segment);
  await fill(cluster, "local", all);
  report({
    name: "reading a remote backlog / a local one",
    unit: "MB/s",
    value: all / readSeconds,
    baseline: all / (await secondsOf(() => readAll(cluster, "local", all))),
  });
  report({
    name: `replacing a broker: ${Math.round(100 * (1 - localShare))} % tiered / none`,
    unit: "s",
    value: tieredSeconds,
    baseline: await replaceBroker(setup, "local"),
    target: "0.25x at most",
  });
}

/** The seconds from the start of an empty broker until it is in every ISR. */
async function replaceBroker({ admin, cluster }: Setup, topic: string): Promise<number> {
  const inSyncCount = async (): Promise<number | undefined> => {
    const [found] = await admin.describeTopics([topic]);
    return found?.partitions.filter(({ isr }) => isr.includes(REPLACED)).length;
  };
  await cluster.stopBroker(REPLACED);
  await until("the broker had left the ISRs", async () => (await inSyncCount()) === 0);
  await cluster.wipeBroker(REPLACED);
  return await secondsOf(async () => {
    await cluster.startBroker(REPLACED);
    await until("the broker was in sync", async () => (await inSyncCount()) === PARTITIONS.length);
  });
}

/** The bytes on disk of each replica. */
async function localSizes({ admin, cluster }: Setup, topic: string): Promise<number[]> {
  const brokers = await Promise.all(cluster.brokerIds.map((id) => admin.describeLogDirs(id)));
  const replicas = brokers.flat().flatMap((directory) => directory.replicas);
  return replicas.filter((replica) => replica.topic === topic).map(({ sizeBytes }) => sizeBytes);
}
