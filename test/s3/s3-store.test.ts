/** The S3 adapter and a broker against a real server. One file, because each start costs 15 s. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { openObjectStore } from "../../src/adapters/object-store/open-object-store.ts";
import { PAGE_COUNT } from "../../src/adapters/object-store/store-calls.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { startS3Server } from "../../tools/s3/s3-server.ts";
import { objectStoreSuite } from "../conformance/object-store.suite.ts";
import { spawnCommand } from "../support/cli.ts";
import { WatchedProcess } from "../support/watched-process.ts";

const server = await startS3Server();
afterAll(() => server.stop());

const { environment } = server;
for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
let stores = 0;

objectStoreSuite("SeaweedFS", async () => ({
  store: await openObjectStore(server.urlOf(`suite/a=${stores++}`), { environment }),
  pageCount: PAGE_COUNT,
}));

it.each([
  ["AWS_ACCESS_KEY_ID", "the access key id is wrong"],
  ["AWS_SECRET_ACCESS_KEY", "the secret access key is wrong"],
])("names a wrong %s", async (name, advice) => {
  const wrong = { environment: { ...environment, [name]: "wrong" } };
  const store = await openObjectStore(server.urlOf("keys"), wrong);
  const refusal = { code: "INVALID_CONFIG", message: expect.stringContaining(advice) };
  await expect(store.put("a", [Uint8Array.of(1)])).rejects.toMatchObject(refusal);
  await expect(store.get("a")).rejects.toMatchObject(refusal);
});

it("does not take a missing bucket for an empty one", async () => {
  const store = await openObjectStore(server.urlOf("x", "missing"), { environment });
  const refusal = { code: "INVALID_CONFIG", message: expect.stringContaining("create the bucket") };
  await expect(store.get("a")).rejects.toMatchObject(refusal);
  await expect(store.list("")).rejects.toMatchObject(refusal);
});

it("stores an object of 64 MiB", async () => {
  const store = await openObjectStore(server.urlOf("large"), { environment });
  const parts = Array.from({ length: 64 }, (_, index) => new Uint8Array(2 ** 20).fill(index));
  await store.put("a", parts);
  expect(Buffer.concat(parts).equals((await store.get("a")) as Uint8Array)).toBe(true);
});

const start = (url: string) =>
  startCluster({ brokers: 1, topics: ["orders"], properties: { "remote.log.storage.url": url } });

it("a broker backs up to a bucket, and verifies the backup", async () => {
  await using cluster = await start(server.urlOf("cluster"));
  await using producer = new Producer(cluster.clientOptions);
  await producer.send({ topic: "orders", value: "one" });
  await using admin = new Admin(cluster.clientOptions);
  const { id } = await admin.createBackup();
  expect(await admin.verifyBackup()).toMatchObject({ point: id, objectsCount: 1, damaged: [] });
});

it("a broker refuses a bucket that does not exist", async () => {
  await expect(start(server.urlOf("cluster", "missing"))).rejects.toMatchObject({
    code: "INVALID_CONFIG",
    message: expect.stringContaining("create the bucket"),
  });
});

it("a sink continues in a bucket where it has stopped", async () => {
  await using cluster = await startCluster({ brokers: 1, topics: ["orders"] });
  await using producer = new Producer(cluster.clientOptions);
  const directory = mkdtempSync(join(tmpdir(), "ottla-sink-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [file, url] = [join(directory, "connect.yaml"), server.urlOf("lake")];
  const sink = { name: "lake", url, topics: ["orders"], format: "jsonl" };
  writeFileSync(file, JSON.stringify({ toFiles: [sink] }));
  const store = await openObjectStore(url, { environment });
  const stored = async () => {
    const keys = (await store.list("orders/")).objects.map(({ key }) => key);
    const files = keys.filter((key) => key.endsWith(".jsonl")).map((key) => store.get(key));
    return (
      Buffer.concat((await Promise.all(files)) as Uint8Array[])
        .toString()
        .match(/"n":\d/g) ?? []
    );
  };
  for (const n of [1, 2]) {
    await producer.send({ topic: "orders", key: "k", value: `{"n":${n}}` });
    const words = ["connect", file, "-b", cluster.bootstrapServers.join()];
    const running = new WatchedProcess(spawnCommand(words, { environment }));
    onTestFinished(async () => void (await running.stop("SIGKILL")));
    await running.until("it is stored", async () => (await stored()).includes(`"n":${n}`));
    await running.stop();
  }
  expect((await stored()).toSorted()).toEqual(['"n":1', '"n":2']);
});
