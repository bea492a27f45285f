/**
 * Many real broker processes on one machine: creates partitions, writes to each, kills a broker and
 * then the controller, and checks every offset. See docs/capacity.md.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import { integer } from "../src/cli/arguments.ts";
import { Admin, Producer } from "../src/client/index.ts";
import { startCluster } from "../src/testing/index.ts";
import { residentMegabytes } from "./peers/programs.ts";

const TOPIC = "many";
const POLL_MS = 250;
const WAIT_MAX_MS = 120_000;

const { brokers, partitions } = new Command("many-brokers")
  .description("Measure how a cluster of many broker processes recovers from failures.")
  .option("--brokers <n>", "number of broker processes", integer(4, 100), 20)
  .option("--partitions <n>", "partitions, each with three replicas", integer(1, 10_000), 2_000)
  .parse()
  .opts<{ readonly brokers: number; readonly partitions: number }>();

async function timed<Value>(step: string, run: () => Promise<Value>): Promise<Value> {
  const beganMs = performance.now();
  const value = await run();
  console.log(`${step.padEnd(48)}${((performance.now() - beganMs) / 1_000).toFixed(1)} s`);
  return value;
}

async function run(): Promise<void> {
  await using cluster = await timed(`start ${brokers} brokers`, () => startCluster({ brokers }));
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  const value = new Uint8Array(100);
  let roundsCount = 0;

  /** Each offset must equal the number of earlier rounds, or a record was lost or repeated. */
  const writeRound = async (): Promise<void> => {
    const expected = roundsCount++;
    const sends = Array.from({ length: partitions }, async (_, partition) => {
      const { offset } = await producer.send({ topic: TOPIC, partition, value });
      if (offset !== expected) {
        throw new Error(`partition ${partition} has offset ${offset}, expected ${expected}`);
      }
    });
    await Promise.all(sends);
  };
  const inSync = async (): Promise<void> => {
    for (const endMs = performance.now() + WAIT_MAX_MS; performance.now() < endMs;) {
      const [topic] = await admin.describeTopics([TOPIC]);
      if (topic?.partitions.every(({ isr, replicas }) => isr.length === replicas.length)) return;
      await sleep(POLL_MS);
    }
    throw new Error(`the replicas were not in sync within ${WAIT_MAX_MS} ms`);
  };
  const killAndRestart = async (name: string, id: number): Promise<void> => {
    await timed(`kill ${name}, write to every partition`, async () => {
      await cluster.killBroker(id);
      await writeRound();
    });
    await timed("restart it, until every replica is in sync", async () => {
      await cluster.startBroker(id);
      await inSync();
    });
  };

  await timed(`create ${partitions} partitions, write to each`, async () => {
    await admin.createTopics([{ name: TOPIC, partitions, replicationFactor: 3 }]);
    await writeRound();
  });
  await inSync();
  await timed("write to every partition", writeRound);
  await killAndRestart("a broker", brokers);
  await killAndRestart("the controller", (await admin.describeCluster()).controllerId);
  await timed("write to every partition", writeRound);
  const pids = cluster.brokerIds.map((id) => cluster.pidOf(id) as number);
  const peaks = pids.map((pid) => residentMegabytes([pid], "VmHWM"));
  const range = `${Math.min(...peaks).toFixed(0)} to ${Math.max(...peaks).toFixed(0)} MB`;
  console.log(`${"peak memory of a broker".padEnd(48)}${range}`);
  await cluster.stop({ graceful: false });
}

await run();
