/** `ottla cluster salvage`, on the overlapping objects that backups leave of open transactions. */
import { mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";

test("it saves what the cluster does not serve, once and by outcome, and reports damage", async () => {
  const directory = await mkdtemp(join(tmpdir(), "ottla-salvage-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const store = join(directory, "store");
  await mkdir(store);
  const url = pathToFileURL(store).href;
  await using cluster = await startCluster({
    brokers: 1,
    properties: { "remote.log.storage.url": url },
  });
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await using producer = new Producer({ bootstrapServers, transactionalId: "shop" });
  await admin.createTopics([{ name: "orders", partitions: 1 }]);
  for (const value of ["committed", "aborted", "open"]) {
    const aborted = new Error("aborted on purpose");
    await producer
      .transaction(async (one) => {
        await one.send({ topic: "orders", value });
        await admin.createBackup();
        if (value !== "committed") throw aborted;
      })
      .catch((thrown) => expect(thrown).toBe(aborted));
  }
  const { clusterId } = await admin.describeCluster();
  const [{ id }] = await admin.describeTopics(["orders"]);
  // An unreadable note keeps its whole topic.
  await mkdir(join(store, clusterId, "kept"));
  await writeFile(join(store, clusterId, "kept", `${id}.note`), "");
  const salvage = (...words) =>
    ottla(["cluster", "salvage", ...words, "--save-to", directory, "-b", String(bootstrapServers)]);
  expect((await salvage(url, "--topic", "orders")).stdout).toMatch(/orders +0 +1 +orders.jsonl/);

  await admin.deleteTopics(["orders"]);
  const { savedTo } = JSON.parse((await salvage(url, "--output", "json")).stdout);
  const saved = async (outcome) =>
    jsonLines(await readFile(join(savedTo, outcome, `${id}.jsonl`), "utf8")).map(
      ({ value }) => value,
    );
  expect([await saved("committed"), await saved("undecided")]).toEqual([["committed"], ["open"]]);

  const folder = join(store, clusterId, "data", id, "0");
  const last = (await readdir(folder))
    .filter((name) => name.endsWith(".log"))
    .sort()
    .at(-1);
  await truncate(join(folder, last), 10);
  expect(await salvage(url)).toMatchObject({ code: 5, stderr: expect.stringContaining(last) });
  expect((await salvage(pathToFileURL(directory).href)).stderr).toContain(
    "has no folder of cluster",
  );
});
