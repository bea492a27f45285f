/** Three composed brokers are killed under load and lose their volumes. Only the backup is left. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { compose, docker, healthy, IMAGE, PREFIX, run } from "./docker.ts";

const project = `${PREFIX}-restore`;
const volume = `${project}-store`;
/** A volume inherits the owner of this directory, who is the image's user. */
const STORE = "/home/node";
const IDS = [1, 2, 3];
const directory = mkdtempSync(join(tmpdir(), "ottla-restore-"));
const overlay = join(directory, "store.json");
const environment: Record<string, string> = { OTTLA_IMAGE: IMAGE };
const composed = (...words: string[]) => compose(project, ["-f", overlay, ...words], environment);

async function configure(): Promise<string[]> {
  const ports = await freePorts(12);
  for (const [at, kind] of ["GRPC", "HTTP", "KAFKA", "API"].entries()) {
    for (const id of IDS) environment[`OTTLA_${kind}_PORT_${id}`] = String(ports[3 * at + id - 1]);
  }
  const service = {
    environment: {
      OTTLA_REMOTE_LOG_STORAGE_URL: `file://${STORE}`,
      OTTLA_OFFSETS_TOPIC_NUM_PARTITIONS: "1",
      OTTLA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: "1",
    },
    volumes: [`store:${STORE}`],
  };
  const services = Object.fromEntries(IDS.map((id) => [`broker-${id}`, service]));
  const volumes = { store: { external: true, name: volume } };
  writeFileSync(overlay, JSON.stringify({ services, volumes }));
  await docker("run", "--rm", "-v", `${volume}:${STORE}`, "--entrypoint", "true", IMAGE);
  return ports.slice(0, 3).map((port) => `localhost:${port}`);
}

async function up(): Promise<void> {
  await composed("up", "-d", "--no-build");
  for (const id of IDS) await healthy(await composed("ps", "-q", `broker-${id}`));
}

/** Writes 0, 1, 2, ... to every partition, in transactions that also commit a group's offset. */
async function count(producer: Producer, from: number, onCommit: (next: number) => boolean) {
  for (let next = from, goesOn = true; goesOn; goesOn = onCommit(++next)) {
    await producer.transaction(async (transaction) => {
      const value = String(next);
      await Promise.all(
        IDS.map((id) => transaction.send({ topic: "ledger", partition: id - 1, value })),
      );
      transaction.sendOffsets([{ topic: "ledger", partition: 0, offset: next + 1 }], {
        groupId: "counter",
      });
    });
  }
}

afterAll(async () => {
  await composed("down", "-v", "--timeout", "1");
  await run("docker", ["volume", "rm", "-f", volume]);
  rmSync(directory, { recursive: true, force: true });
});

it("a new cluster has whole transactions, and a counter continues at its offset", async () => {
  const bootstrapServers = await configure();
  const options = { bootstrapServers, transactionalId: "counter" };
  await up();
  let committedCount = 0;
  let isLost = false;
  const old = new Admin({ bootstrapServers });
  await old.createTopics([{ name: "ledger", partitions: 3, replicationFactor: 3 }]);
  const doomed = new Producer(options);
  const counting = count(doomed, 0, (next) => {
    committedCount = next;
    return !isLost;
  }).catch((thrown: unknown) => (isLost ? undefined : thrown));
  await eventually("transactions commit", () => committedCount >= 20, 120_000);
  const beforeCount = committedCount;
  await old.createBackup();
  await old.close();
  isLost = true;
  await composed("kill");
  await doomed.close({ timeoutMs: 1 }).catch(() => undefined);
  expect(await counting).toBeUndefined();
  await composed("down", "-v", "--timeout", "1");

  await up();
  await docker(
    ...["run", "--rm", "--network", `${project}_ottla`, "-v", `${volume}:${STORE}:ro`, IMAGE],
    ...["cluster", "restore", `file://${STORE}`, "--bootstrap-server", "broker-1:9192"],
  );
  await using admin = new Admin({ bootstrapServers });
  const [{ offset }] = await admin.listGroupOffsets("counter");
  expect(offset).toBeGreaterThanOrEqual(beforeCount);
  await using producer = new Producer(options);
  await count(producer, offset, () => false);
  const wanted = Array.from({ length: offset + 1 }, (_, index) => String(index));
  await using consumer = new Consumer({ bootstrapServers, isolationLevel: "read_committed" });
  await consumer.assign(
    IDS.map((id) => ({ topic: "ledger", partition: id - 1, offset: "beginning" })),
  );
  const found: string[][] = [[], [], []];
  for await (const { partition, value } of consumer) {
    found[partition].push(Buffer.from(value).toString());
    if (found.every((values) => values.includes(String(offset)))) break;
  }
  expect(found).toEqual([wanted, wanted, wanted]);
});
