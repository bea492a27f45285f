/** `ottla backup`, the HTTP routes and the metrics, on three brokers with a directory as their store. */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { BackupStatus, RestorePointList } from "../../src/api/http/v1/backups-contract.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

const WAIT = { timeout: 120_000, interval: 100 };

let directory: string;
let url: string;
let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-backup-"));
  url = pathToFileURL(directory).href;
  cluster = await startCluster({ brokers: 3, properties: { "remote.log.storage.url": url } });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await admin.createTopics([
    { name: "orders", partitions: 3, replicationFactor: 3 },
    { name: "cache", partitions: 1, configs: { "backup.enable": "false" } },
  ]);
  await metadataApplied(cluster);
  await produce("orders", "cache");
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
  await rm(directory, { recursive: true, force: true });
});

async function produce(...topics: readonly string[]): Promise<void> {
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  for (const topic of topics) {
    for (const partition of topic === "orders" ? [0, 1, 2] : [0]) {
      await producer.send({ topic, partition, value: "x".repeat(1_000) });
    }
  }
}

function backup(...words: readonly string[]) {
  return ottla(["backup", ...words, "-b", String(cluster.bootstrapServers)]);
}

function http(path: string, init?: RequestInit, id = 1): Promise<Response> {
  return fetch(`${cluster.httpUrlOf(id)}${path}`, init);
}

async function logObjects(): Promise<string[]> {
  const names = await readdir(directory, { recursive: true });
  return names.filter((name) => name.endsWith(".log")).map((name) => join(directory, name));
}

test("create stores a point of the topics that are backed up, and list shows it", async () => {
  await expect(admin.verifyBackup()).rejects.toMatchObject({ code: "RESTORE_POINT_NOT_FOUND" });
  const created = await backup("create");
  expect(created).toMatchObject({ code: 0, stderr: "" });
  expect(created.stdout).toMatch(/^Created the restore point \S+: 1 topic, 3 partitions, /);
  const listed = jsonLines((await backup("list", "--output", "json")).stdout);
  expect(listed).toMatchObject([{ partitionsCount: 3, incomplete: null }]);
  expect((await ottla(["backup", "list", "--url", url])).stdout).toContain(listed[0]?.["id"]);
});

test("HTTP starts a backup, and shows the points and the remote sizes", async () => {
  await produce("orders");
  const headers = { "content-type": "application/json" };
  const started = await http("/api/v1/backups", { method: "POST", headers, body: "{}" });
  expect(started.status).toBe(202);
  const { last: previous } = BackupStatus.parse(await started.json());
  const { last } = await vi.waitFor(async () => {
    const status = BackupStatus.parse(await (await http("/api/v1/backups")).json());
    expect(status).toMatchObject({ running: null, failure: null, late: false });
    expect(status.last?.id).not.toBe(previous?.id);
    return status;
  }, WAIT);
  const { points } = RestorePointList.parse(await (await http("/api/v1/backups/points")).json());
  expect(points).toEqual([last, previous]);
  const topic = await (await http("/api/v1/topics/orders")).json();
  expect(topic).toMatchObject({ remoteSizeBytes: last?.sizeBytes });
  const scrapes = cluster.brokerIds.map(async (id) => (await http("/metrics", {}, id)).text());
  expect((await Promise.all(scrapes)).join("")).toMatch(/^ottla_backup_late\S* 0$/m);
});

test("verify finds a damaged and a missing object, also without the cluster", async () => {
  expect(await admin.verifyBackup()).toMatchObject({ objectsCount: 6, damaged: [] });
  const [flipped = "", missing = ""] = await logObjects();
  const bytes = await readFile(flipped);
  bytes[200] = (bytes[200] ?? 0) ^ 1;
  await writeFile(flipped, bytes);
  await rm(missing);
  const results = [await backup("verify"), await ottla(["backup", "verify", "--url", url])];
  for (const { code, stdout } of results) {
    expect(code).toBe(5);
    expect(stdout).toContain(flipped.slice(directory.length + 1));
    expect(stdout).toContain(missing.slice(directory.length + 1));
    expect(stdout).toContain("has 2 problems");
  }
  await expect(admin.verifyBackup({ point: "yesterday" })).rejects.toThrow(/the newest is /);
});

test("the next backup uploads the damaged and the missing object again", async () => {
  expect(await admin.createBackup()).toMatchObject({ incomplete: null });
  expect(await admin.verifyBackup()).toMatchObject({ objectsCount: 6, damaged: [] });
});
