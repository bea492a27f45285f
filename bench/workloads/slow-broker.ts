/** Write latency a minute after one of three brokers began to pause, against a healthy cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { type Figure, quantile } from "../report.ts";

const SEND_PERIOD_MS = 5;
const MEASURE_MS = 8_000;
const SLOW_MS = 60_000;
const PAUSE_MS = 200;
const RUN_MS = 100;

export async function slowBroker(): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 3 });
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: "slow", partitions: 3, replicationFactor: 3 }]);
  await using producer = new Producer({ bootstrapServers, lingerMs: 0 });
  const slow = ((await admin.describeCluster()).controllerId % 3) + 1;
  await p99Of(producer, MEASURE_MS);
  const healthy = await p99Of(producer, MEASURE_MS);

  let isOver = false;
  const pausing = (async () => {
    while (!isOver) {
      cluster.freezeBroker(slow);
      await sleep(PAUSE_MS);
      cluster.thawBroker(slow);
      await sleep(RUN_MS);
    }
  })();
  try {
    const early = await p99Of(producer, SLOW_MS);
    const late = await p99Of(producer, MEASURE_MS);
    return [
      { name: "write p99, healthy cluster", unit: "ms", values: [healthy] },
      { name: "write p99, first minute with a slow broker", unit: "ms", values: [early] },
      { name: "write p99 after that minute", unit: "ms", values: [late] },
      { name: "the same, against healthy", unit: "x", values: [late / healthy], note: "target: 2" },
    ];
  } finally {
    isOver = true;
    await pausing;
  }
}

/** Sends do not wait for each other, so a stall counts for every record that it delays. */
async function p99Of(producer: Producer, durationMs: number): Promise<number> {
  const sends: Promise<number>[] = [];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    const sentMs = performance.now();
    const record = { topic: "slow", partition: sends.length % 3, value: new Uint8Array(100) };
    sends.push(
      producer.send(record).then(
        () => performance.now() - sentMs,
        () => Number.POSITIVE_INFINITY,
      ),
    );
    await sleep(SEND_PERIOD_MS);
  }
  const latencies = (await Promise.all(sends)).sort((left, right) => left - right);
  return quantile(latencies, 0.99);
}
