/** Grows and shrinks a cluster of real processes with the `ottla` command, under load. */
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla, spawnCommand } from "../support/cli.ts";
import { textConsumer } from "../support/consume.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

const PARTITIONS = [0, 1, 2, 3].map((partition) => ({ topic: "orders", partition }));

test("a rebalance, a decommission and a disk replacement fail no send, and lose or repeat no record", async () => {
  await using cluster = await startCluster({ brokers: 5, voters: 3 });
  const { bootstrapServers } = cluster;
  const address = ["-b", bootstrapServers.join()];
  // A command plans from the metadata of any broker, and so does the check that follows it.
  const run = async (line: string, input = "") => {
    await metadataApplied(cluster);
    const result = await ottla([...line.split(" "), ...address], { input });
    await metadataApplied(cluster);
    return result;
  };
  await using admin = new Admin({ bootstrapServers });
  const layout = async () => (await admin.describeTopics(["orders"]))[0]?.partitions ?? [];
  const replicasOn = async (id: number) =>
    (await layout()).filter(({ replicas }) => replicas.includes(id)).length;
  const brokerIds = async () => (await admin.describeCluster()).brokers.map(({ id }) => id).sort();

  // The cluster starts without broker 5.
  await cluster.stopBroker(5);
  await eventually("broker 5 is unregistered", () =>
    admin.unregisterBroker(5).then(
      () => true,
      () => false,
    ),
  );
  await cluster.wipeBroker(5);
  await admin.createTopics([{ name: "orders", partitions: 4, replicationFactor: 3 }]);

  await using producer = new Producer({ bootstrapServers });
  const sent: number[][] = PARTITIONS.map(() => []);
  const sends: Promise<unknown>[] = [];
  const failures: unknown[] = [];
  const send = (bytes: number): void => {
    const number = sends.length;
    const partition = number % PARTITIONS.length;
    sent[partition]?.push(number);
    const record = { topic: "orders", partition, key: String(number), value: "x".repeat(bytes) };
    sends.push(producer.send(record).catch((thrown) => failures.push(thrown)));
  };
  for (let index = 0; index < 400; index++) send(50_000);
  await Promise.all(sends);
  const load = setInterval(() => send(100), 5);
  onTestFinished(() => clearInterval(load));
  await using consumer = textConsumer({ bootstrapServers });
  await consumer.assign(PARTITIONS.map((each) => ({ ...each, offset: "beginning" as const })));
  const received: number[][] = PARTITIONS.map(() => []);
  void (async () => {
    for await (const { key, partition } of consumer) received[partition]?.push(Number(key));
  })().catch((thrown) => failures.push(thrown));

  await cluster.startBroker(5);
  const [preview, refused] = await Promise.all([
    run("cluster rebalance"),
    run("partition reassign execute orders:0=1,2,9"),
  ]);
  expect(preview).toMatchObject({ code: 0, stderr: expect.stringContaining("Add --execute") });
  expect(preview.stdout).toMatch(/^5 +- +0 -> 2 /m);
  expect(refused).toMatchObject({ code: 3, stderr: expect.stringContaining("on broker 9") });
  expect(await admin.describeReassignment()).toBeNull();

  // The throttle keeps this job running until it is cancelled.
  const moved = { ...PARTITIONS[0], replicas: [5, 1, 2] };
  const file = `\ufeff${JSON.stringify({ version: 1, partitions: [moved] })}\r\n`;
  const started = await run("partition reassign execute --file - --throttle 1KiB --no-wait", file);
  expect(started).toMatchObject({ code: 0, stdout: expect.stringContaining("throttle 1.0KiB/s") });
  const cancelled = await run("partition reassign cancel --json");
  expect(jsonLines(cancelled.stdout).at(-1)).toMatchObject({ job: { state: "cancelled" } });
  expect(await replicasOn(5)).toBe(0);

  const child = spawnCommand(["cluster", "rebalance", "--execute", "--throttle=1KiB", ...address]);
  onTestFinished(() => void child.kill("SIGKILL"));
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on("data", (chunk) => {
      printed += chunk;
    });
  }
  const closed = once(child, "close");
  await eventually(
    "the progress",
    () => child.exitCode !== null || /rebalance: \d+%/.test(printed),
  );
  child.kill("SIGINT");
  expect((await closed)[0], printed).toBe(130);
  expect(printed).toContain("ottla partition reassign progress --watch");

  // The job also survives the loss of the controller, whose disk is then replaced.
  const { controllerId } = await admin.describeCluster();
  await cluster.killBroker(controllerId);
  await cluster.wipeBroker(controllerId);
  await cluster.startBroker(controllerId);
  expect(await run("cluster rebalance --execute --throttle 1GiB")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("already running"),
    stdout: expect.stringContaining("rebalance: completed"),
  });
  expect(await replicasOn(5)).toBe(2);

  expect(await run("cluster decommission --id 4 --execute")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("Broker 4 holds no replicas"),
  });
  expect(await replicasOn(4)).toBe(0);
  await cluster.stopBroker(4);
  await eventually(
    "broker 4 is unregistered",
    async () => (await brokerIds()).join() === "1,2,3,5",
  );
  await eventually("all replicas are in sync", async () =>
    (await layout()).every(({ isr, replicas }) => isr.length === 3 && replicas.length === 3),
  );

  clearInterval(load);
  await Promise.all(sends);
  await eventually(
    "all records",
    () => failures.length > 0 || received.flat().length >= sends.length,
  );
  expect(failures).toEqual([]);
  expect(received).toEqual(sent);

  // The live consumer read some records before they moved, so read the final replicas too.
  await using reader = textConsumer({ bootstrapServers });
  await reader.assign(PARTITIONS.map((each) => ({ ...each, offset: "beginning" as const })));
  let left = (await reader.endOffsets(PARTITIONS)).reduce((sum, { offset }) => sum + offset, 0);
  const stored: number[][] = PARTITIONS.map(() => []);
  for await (const { key, partition } of reader) {
    stored[partition]?.push(Number(key));
    if (--left === 0) break;
  }
  expect(stored).toEqual(sent);
});
