/** Other users of the machine can read nothing that a cluster or a streams application stores. */
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { codecs, globalTable, topic } from "../../src/streams/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

const PATIENTS = topic("patients", { key: codecs.string, value: codecs.string });

/** The files that a user outside the owner's group can read. */
function readable(path: string): string[] {
  const about = statSync(path, { throwIfNoEntry: false });
  if (about === undefined) return [];
  if (!about.isDirectory()) return about.mode & 0o004 ? [path] : [];
  return about.mode & 0o001 ? readdirSync(path).flatMap((name) => readable(join(path, name))) : [];
}

const modeOf = (path: string): number => statSync(path).mode & 0o7777;

describe.skipIf(process.platform === "win32")("with umask 022", () => {
  let cluster: Cluster;
  let directory: string;
  let umask: number;

  async function fill(): Promise<void> {
    await using admin = new Admin(cluster.clientOptions);
    await using producer = new Producer(cluster.clientOptions);
    await producer.send({ topic: PATIENTS.name, key: "4711", value: "diagnosis" });
    await admin.createBackup();
    const stateDir = join(directory, "state");
    await using table = await globalTable(PATIENTS, { ...cluster.clientOptions, stateDir });
    expect(await table.get("4711")).toBe("diagnosis");
  }

  beforeAll(async () => {
    umask = process.umask(0o022);
    directory = mkdtempSync(join(tmpdir(), "ottla-private-"));
    chmodSync(directory, 0o755);
    cluster = await startCluster({ brokers: 1, directory, objectStore: true });
    await using admin = new Admin(cluster.clientOptions);
    await admin.createTopics([{ name: PATIENTS.name, configs: { "cleanup.policy": "compact" } }]);
    await fill();
  });

  afterAll(async () => {
    process.umask(umask);
    await cluster?.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  test("new files are private, and the group can read them", () => {
    const [data] = cluster.logDirsOf(1) as [string];
    expect(readable(directory)).toEqual([]);
    expect(readdirSync(data).flatMap((name) => readable(join(data, name)))).toEqual([]);
    expect([modeOf(join(data, "logs")), modeOf(join(data, "meta.json"))]).toEqual([0o750, 0o640]);
  });

  test("open files become private, and the given directories and other files keep their modes", async () => {
    const [data] = cluster.logDirsOf(1) as [string];
    const foreign = join(data, "notes.txt");
    await cluster.stopBroker(1);
    writeFileSync(foreign, "");
    execFileSync("chmod", ["-R", "o+rX", directory]);
    // As after Kubernetes has applied an fsGroup.
    chmodSync(join(data, "logs"), 0o2775);
    await cluster.startBroker(1);
    await fill();
    expect(readable(directory).filter((path) => !path.endsWith("broker.log"))).toEqual([foreign]);
    expect(modeOf(join(data, "logs"))).toBe(0o2770);
    const given = [data, fileURLToPath(cluster.objectStoreUrl), join(directory, "state")];
    expect(given.map(modeOf)).toEqual([0o755, 0o755, 0o755]);
  });
});
