/** A real broker uploads to a directory that goes away for a while, and its metrics follow. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";

const TOPIC = "orders";
const KAFKA = "kafka_server_brokertopicmetrics_remote";

it("reports uploads, an outage of the store, and the sweep of a deleted topic", async () => {
  const root = mkdtempSync(join(tmpdir(), "ottla-uploads-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const [store, away] = [join(root, "store"), join(root, "away")];
  mkdirSync(store);
  await using cluster = await startCluster({
    brokers: 1,
    topics: [{ name: TOPIC, partitions: 1, configs: { "remote.storage.enable": "true" } }],
    properties: {
      "remote.log.storage.url": pathToFileURL(store).href,
      "remote.log.object.bytes": 1_000,
      "remote.log.manager.task.interval.ms": 50,
    },
  });
  const { bootstrapServers } = cluster;
  await using producer = new Producer({ bootstrapServers });
  await using admin = new Admin({ bootstrapServers });
  const send = () =>
    producer.send({ topic: TOPIC, value: crypto.getRandomValues(new Uint8Array(50_000)) });
  const metric = async (name: string): Promise<number> => {
    const text = await (await fetch(`${cluster.httpUrl}/metrics`)).text();
    return Number(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, "m").exec(text)?.[1]);
  };
  const untilAbove = (name: string, least: number) =>
    eventually(`${name} is above ${least}`, async () => (await metric(name)) > least);
  const untilZero = (name: string) =>
    eventually(`${name} is 0`, async () => (await metric(name)) === 0);

  await send();
  await untilAbove("ottla_remote_log_size_bytes", 50_000);
  expect(await metric(`${KAFKA}copybytes_total`)).toBeGreaterThan(50_000);

  renameSync(store, away);
  await send();
  await untilAbove(`${KAFKA}copyerrors_total`, 0);
  await untilAbove("ottla_remote_upload_pending_seconds", 0);
  expect(await metric(`${KAFKA}copylagbytes`)).toBeGreaterThan(40_000);

  renameSync(away, store);
  await untilAbove(`${KAFKA}logsizebytes`, 100_000);
  await untilZero("ottla_remote_upload_pending_seconds");
  expect(await metric(`${KAFKA}copylagbytes`)).toBe(0);

  const [clusterId] = readdirSync(store).filter((name) => !name.startsWith("."));
  // The directory store removes a folder with its last object.
  const hasObjects = (): boolean => existsSync(join(store, clusterId!, "data"));
  expect(hasObjects()).toBe(true);
  await admin.deleteTopics([TOPIC]);
  await untilAbove(`${KAFKA}deleterequests_total`, 3);
  await eventually("the topic's objects are deleted", () => !hasObjects());
  expect(await metric("ottla_remote_deletion_stopped")).toBe(0);
});
