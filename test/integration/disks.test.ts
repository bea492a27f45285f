import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

const ORDERS = { topic: "orders", partition: 0 };
let root: string;
let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "ottla-disks-"));
  const brokerProperties = { 2: { "log.dirs": `${root}/one,${root}/two` } };
  cluster = await startCluster({ brokers: 2, topics: ["orders"], brokerProperties });
  admin = new Admin(cluster.clientOptions);
});
afterAll(async () => {
  await admin.close();
  await cluster.stop();
  await rm(root, { recursive: true, force: true });
});

async function sizes(id: number): Promise<Record<string, number>> {
  const found = (await admin.describeLogDirs(id)).flatMap(({ path, replicas }) =>
    replicas
      .filter(({ topic, partition }) => topic === ORDERS.topic && partition === 0)
      .map(({ sizeBytes }) => [path, sizeBytes]),
  );
  return Object.fromEntries(found);
}

async function expectCopyIn(name: string): Promise<void> {
  const [size] = Object.values(await sizes(1));
  await expect.poll(() => sizes(2)).toEqual({ [join(root, name)]: size });
}

test("a replica moves between directories while a producer writes", async () => {
  await using producer = new Producer(cluster.clientOptions);
  let count = 0;
  const send = async (): Promise<void> => {
    const { offset } = await producer.send({
      ...ORDERS,
      value: "x".repeat(count % 2 ? 10 : 100_000),
    });
    expect(offset).toBe(count++);
  };
  while (count < 20) await send();
  for (const name of ["two", "one"]) {
    const path = join(root, name);
    await admin.alterReplicaLogDirs(2, [{ ...ORDERS, path }]);
    while (Object.keys(await sizes(2)).join() !== path) await send();
    await send();
    await expectCopyIn(name);
  }
  await expect(admin.alterReplicaLogDirs(2, [{ ...ORDERS, path: root }])).rejects.toMatchObject({
    code: "LOG_DIR_NOT_FOUND",
  });
});

test("a broker starts with a dead drive and rebuilds its replica on the other", async () => {
  await cluster.killBroker(2);
  await rename(join(root, "one"), join(root, "gone"));
  // A file in the directory's place fails every access, also for root.
  await writeFile(join(root, "one"), "");
  await cluster.startBroker(2);
  await metadataApplied(cluster);
  await expectCopyIn("two");
  expect((await admin.describeLogDirs(2)).at(-1)).toMatchObject({ offline: true });
  const metrics = await (await fetch(`${cluster.httpUrlOf(2)}/metrics`)).text();
  expect(metrics).toMatch(/^kafka_log_logmanager_offlinelogdirectorycount 1$/m);
});
