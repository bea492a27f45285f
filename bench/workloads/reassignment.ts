/**
 * A throttled move: its rate against the throttle, and its effect on a producer's latency. The
 * producer writes to another topic on the same brokers, so only the moved bytes count towards the rate.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "../../src/client/index.ts";
import { startCluster } from "../../src/testing/index.ts";
import { type Figure, quantile } from "../report.ts";

const MIB = 2 ** 20;
const THROTTLE_MIB = 10;
const MOVED_MIB = 150;
const RECORD_BYTES = 64 * 1024;
const PROBE_PERIOD_MS = 2;
const WARM_MS = 6_000;
const QUIET_MS = 7_000;
const POLL_MS = 1_000;

export async function reassignment(runs: number): Promise<Figure[]> {
  const samples: Awaited<ReturnType<typeof run>>[] = [];
  for (let index = 0; index < runs; index++) samples.push(await run());
  const figure = (name: string, unit: string, of: (sample: (typeof samples)[0]) => number) => ({
    name,
    unit,
    values: samples.map(of),
  });
  return [
    figure(`move throttled to ${THROTTLE_MIB} MiB/s`, "MiB/s", ({ rate }) => rate),
    figure("producer p99 before and after the move", "ms", ({ quiet }) => quiet),
    figure("producer p99 during the move", "ms", ({ moving }) => moving),
    figure("the ratio of the two", "x", ({ moving, quiet }) => moving / quiet),
  ];
}

async function run(): Promise<{ rate: number; quiet: number; moving: number }> {
  await using cluster = await startCluster({ brokers: 3 });
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  const partitions = [0, 1, 2];
  await admin.createTopics([
    { name: "moved", assignment: partitions.map(() => [1, 2]) },
    {
      name: "probe",
      assignment: partitions.map((at) => partitions.map((n) => ((at + n) % 3) + 1)),
    },
  ]);
  await using producer = new Producer({ bootstrapServers, lingerMs: 0 });
  const filler = randomBytes(RECORD_BYTES);
  for (let mib = 0; mib < MOVED_MIB; mib++) {
    const record = { topic: "moved", partition: mib % partitions.length, value: filler };
    await Promise.all(Array.from({ length: MIB / RECORD_BYTES }, () => producer.send(record)));
  }

  let latencies: number[] = [];
  let sentCount = 0;
  let failure: unknown;
  const value = new Uint8Array(100);
  const probe = setInterval(() => {
    const [began, phase] = [performance.now(), latencies];
    producer.send({ topic: "probe", partition: sentCount++ % partitions.length, value }).then(
      () => phase.push(performance.now() - began),
      (thrown: unknown) => {
        failure = thrown;
      },
    );
  }, PROBE_PERIOD_MS);
  const quiet: number[] = [];
  const moving: number[] = [];
  try {
    await sleep(WARM_MS);
    latencies = quiet;
    await sleep(QUIET_MS);
    latencies = moving;
    const plan = await admin.planReassignment(
      partitions.map((partition) => ({ topic: "moved", partition, replicas: [1, 2, 3] })),
    );
    let job = await admin.executeReassignment(plan, { throttleBytesPerSecond: THROTTLE_MIB * MIB });
    while (job.state === "running") {
      await sleep(POLL_MS);
      job = (await admin.describeReassignment()) ?? job;
    }
    latencies = quiet;
    await sleep(QUIET_MS);
    if (failure !== undefined) throw failure;
    if (job.state !== "completed") throw new Error(`the move is ${job.state}`);
    const rate = job.bytesMoved / MIB / (job.elapsedMs / 1000);
    return { rate, quiet: p99(quiet), moving: p99(moving) };
  } finally {
    clearInterval(probe);
  }
}

function p99(latencies: readonly number[]): number {
  const sorted = latencies.toSorted((left, right) => left - right);
  return quantile(sorted, 0.99);
}
