/** Raising `metadata.version`, with this build as the old release and a patched copy as the new one. */

import { spawn } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { HIGHEST_METADATA_VERSION as LEVEL } from "../../src/core/model/metadata-version.ts";
import { BrokerProcess } from "../../src/main/broker-process.ts";
import { freePorts, localBrokerProperties } from "../../src/main/local-cluster.ts";
import { startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { buildNextRelease, NEXT_LEVEL } from "../support/next-release.ts";
import { WatchedProcess } from "../support/watched-process.ts";

const root = mkdtempSync(join(tmpdir(), "ottla-upgrade-"));
const next = join(root, "next");
beforeAll(() => void buildNextRelease(next));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function snapshot(directory: string) {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) => {
    const { mtimeMs, size } = statSync(join(directory, name));
    return { name, mtimeMs, size };
  });
}

test("the level rises only once every broker supports it, and a rollback works until then", async () => {
  const { BrokerProcess: NextProcess } = await import(join(next, "dist/main/broker-process.js"));
  const ports = await freePorts(12);
  const brokers = [1, 2, 3].map((id) => {
    const [kafkaPort, grpcPort, httpPort, internalPort] = ports.slice(4 * id - 4);
    return { id, kafkaPort, grpcPort, httpPort, internalPort };
  });
  const running = new Map<number, BrokerProcess>();
  onTestFinished(async () => {
    for (const process of running.values()) process.kill("SIGKILL");
    await Promise.all([...running.values()].map(({ exited }) => exited));
  });
  const dataOf = (id: number) => join(root, `broker-${id}`, "data");
  const run = async (id: number, release: typeof BrokerProcess) => {
    await running.get(id)?.stop(60_000);
    const options = { broker: brokers[id - 1], brokers, votersCount: 3, logDirs: [dataOf(id)] };
    const directory = join(root, `broker-${id}`);
    running.set(id, release.start({ id, directory, properties: localBrokerProperties(options) }));
    await running.get(id).ready;
  };
  const bootstrapServers = brokers.map(({ grpcPort }) => `127.0.0.1:${grpcPort}`);
  const cluster = (...words: string[]) =>
    ottla(["cluster", ...words, "--bootstrap-server", bootstrapServers.join(",")]);
  await Promise.all([1, 2, 3].map((id) => run(id, BrokerProcess)));
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: "orders" }]);

  expect(await cluster("upgrade")).toMatchObject({
    code: 0,
    stdout: `metadata.version is already ${LEVEL}, the highest level that the brokers support\n`,
  });

  await run(1, NextProcess);
  await run(2, NextProcess);
  await run(2, BrokerProcess);
  const refused = await cluster("upgrade");
  expect(refused.code).toBe(3);
  expect(refused.stderr).toMatch(/raised to \d+: broker 2 supports .*, broker 3 supports /);

  await run(2, NextProcess);
  await run(3, NextProcess);
  await expect(admin.deleteTopics(["orders"])).rejects.toMatchObject({
    code: "UNSUPPORTED_VERSION",
    message: expect.stringContaining("ottla cluster upgrade"),
  });
  expect((await cluster("upgrade", "--dry-run")).stdout).toContain("can be raised");
  expect(await admin.upgradeCluster()).toEqual({
    previousMetadataVersion: LEVEL,
    metadataVersion: NEXT_LEVEL,
  });
  await admin.deleteTopics(["orders"]);
  await expect
    .poll(async () => (await cluster("describe")).stdout)
    .toMatch(new RegExp(`MetadataVersion: ${NEXT_LEVEL}\n[^]*broker 3: \\d+-${NEXT_LEVEL}\n`));

  await running.get(3).stop(60_000);
  const before = snapshot(dataOf(3));
  await expect(run(3, BrokerProcess)).rejects.toMatchObject({
    code: "NEWER_RELEASE_REQUIRED",
    message: expect.stringContaining(`${dataOf(3)} is at format version ${NEXT_LEVEL}`),
  });
  expect(snapshot(dataOf(3))).toEqual(before);

  // With an empty disk, the old release learns the level from the metadata log.
  rmSync(dataOf(3), { recursive: true });
  await expect(run(3, BrokerProcess)).rejects.toThrow(/newer release|supports metadata\.version/);
});

test("a new cluster starts at the highest level", async () => {
  const { startCluster: startNext } = await import(join(next, "dist/testing/index.js"));
  await using cluster = await startNext({ brokers: 1 });
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  expect((await admin.describeCluster()).metadataVersion).toBe(NEXT_LEVEL);
});

test("ottla dev raises the level of its own cluster", async () => {
  const directory = join(root, "dev");
  await (await startCluster({ brokers: 1, directory })).stop();
  const offset = `${await freeOffset()}`;
  const words = ["dev", "--brokers", "1", "--data", directory, "--port-offset", offset];
  const dev = new WatchedProcess(
    spawn(process.execPath, [join(next, "dist/cli/main.js"), ...words]),
  );
  onTestFinished(async () => void (await dev.stop()));
  await dev.untilPrinted(`metadata.version was raised from ${LEVEL} to ${NEXT_LEVEL}`);
});
