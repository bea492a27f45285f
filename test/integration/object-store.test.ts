/** What a broker does with its store before it uses it. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";

const root = await mkdtemp(join(tmpdir(), "ottla-store-"));
afterAll(() => rm(root, { recursive: true, force: true }));

test("objectStore gives a test cluster a directory, which its brokers verify", async () => {
  await using cluster = await startCluster({ brokers: 1, objectStore: true });
  await expect.poll(() => cluster.logOf(1), { timeout: 60_000 }).toContain("store is in use");
  const names = await readdir(fileURLToPath(cluster.objectStoreUrl), { recursive: true });
  expect(names).toContainEqual(expect.stringMatching(/\/nodes\/1$/));
});

test("a broker refuses a directory that does not exist, before it stores anything", async () => {
  const directory = join(root, "refused");
  const properties = { "remote.log.storage.url": pathToFileURL(join(root, "unmounted")).href };
  await expect(startCluster({ brokers: 1, directory, properties })).rejects.toMatchObject({
    code: "INVALID_CONFIG",
    message: expect.stringMatching(/remote.log.storage.url cannot be used: .*does not exist/),
  });
  expect(await readdir(join(directory, "broker-1"))).not.toContain("data");
});

test("cluster upgrade names the topics whose tiering has no effect", async () => {
  await using cluster = await startCluster({ brokers: 1 });
  await using admin = new Admin(cluster.clientOptions);
  const configs = { "remote.storage.enable": "true", "local.retention.ms": "1000" };
  await admin.createTopics([{ name: "asked", configs }, { name: "plain" }]);
  expect((await admin.upgradeCluster()).dormantTieringTopics).toEqual(["asked"]);
  const { stdout } = await ottla(["cluster", "upgrade", "-b", cluster.bootstrapServers.join()]);
  expect(stdout).toContain("keep their local data:\n  asked\nTo tier one");
});
