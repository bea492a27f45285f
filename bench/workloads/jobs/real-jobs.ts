/** Queues with jobs that take time: mixed lengths against BullMQ, traffic, and rolling restarts. */
import { randomBytes } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Admin,
  Producer,
  QueueAdmin,
  QueueConsumer,
  type QueueMessage,
} from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Figure } from "../../report.ts";
import { startBullMq } from "./bullmq.ts";
import { MIXED, type MixedJob, mixedJobs, mixedSeconds, type OpenMixed, ratios } from "./load.ts";

const TOPIC = "jobs";
const PARTITIONS = 6;
const CLUSTER = { brokers: 3, topics: [{ name: TOPIC, partitions: PARTITIONS }] };
const JOBS = 2_000;
const WAIT_MS = 120_000;

function worker({ bootstrapServers }: Cluster, topic = TOPIC): QueueConsumer {
  const group = { groupId: topic, topics: [topic], autoOffsetReset: "earliest" } as const;
  return new QueueConsumer({ bootstrapServers, ...group });
}

function recordOf(job: MixedJob): { readonly partition: number; readonly value: string } {
  return { partition: job.id % PARTITIONS, value: JSON.stringify(job) };
}

/** Returns a function that closes the worker with default options. */
function startWorker(
  cluster: Cluster,
  work: (job: MixedJob) => Promise<void>,
  onDone: () => void,
): () => Promise<unknown> {
  const { attempts, backoffMs, concurrency } = MIXED;
  const queue = worker(cluster);
  const eachMessage = async (message: QueueMessage): Promise<void> => {
    await work(JSON.parse(String(message.value)));
    await message.ack();
    onDone();
  };
  const run = queue.run({
    concurrency,
    retry: { attempts, backoff: () => backoffMs },
    eachMessage,
  });
  return () => Promise.all([queue.close(), run]);
}

const openOttla: OpenMixed = async (work, onDone) => {
  const cluster = await startCluster(CLUSTER);
  const producer = new Producer(cluster.clientOptions);
  const stops = Array.from({ length: MIXED.workers }, () => startWorker(cluster, work, onDone));
  return {
    add: (jobs) => producer.sendBatch(TOPIC, jobs.map(recordOf)),
    [Symbol.asyncDispose]: async () => {
      await Promise.all([producer.close(), ...stops.map((stop) => stop())]);
      await cluster.stop();
    },
  };
};

export async function mixedLengths(runs: number, scale: number): Promise<Figure[]> {
  const jobs = mixedJobs(Math.ceil(JOBS * scale));
  const ours: number[] = [];
  const theirs: number[] = [];
  for (let run = 0; run < runs; run++) {
    ours.push(await mixedSeconds(openOttla, jobs));
    await using peer = await startBullMq();
    theirs.push(await mixedSeconds(peer.openMixed, jobs));
  }
  const note = `${jobs.length} jobs, ${MIXED.workers} workers of ${MIXED.concurrency} handlers`;
  return [
    { name: "mixed jobs, BullMQ", unit: "s", values: theirs, note },
    { name: `mixed jobs, three brokers and ${PARTITIONS} partitions`, unit: "s", values: ours },
    { name: "mixed jobs, time of Ottla / BullMQ", unit: "x", values: ratios(ours, theirs) },
  ];
}

/** Counts all bytes that the sockets of a worker with default options receive. */
export async function bytesPerJob(): Promise<Figure[]> {
  const [length, jobBytes] = [900, 1_000];
  const codecs = ["none", "gzip"] as const;
  await using cluster = await startCluster({
    brokers: 1,
    topics: codecs.map((name) => ({ name, partitions: 1 })),
  });
  const figures: Figure[] = [];
  for (const codec of codecs) {
    const producer = new Producer({ ...cluster.clientOptions, compressionType: codec });
    const job = () => ({ value: randomBytes(jobBytes / 2).toString("hex") });
    await producer.sendBatch(codec, Array.from({ length }, job));
    await producer.close();
    const sockets: Socket[] = [];
    const onSocket = (event: unknown): void =>
      void sockets.push((event as { socket: Socket }).socket);
    subscribe("net.client.socket", onSocket);
    const queue = worker(cluster, codec);
    let leftCount = length;
    await queue.run({ eachMessage: () => void (--leftCount === 0 && queue.close()) });
    unsubscribe("net.client.socket", onSocket);
    const receivedBytes = sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0);
    figures.push({
      name: `bytes to a worker / bytes of the jobs, compression ${codec}`,
      unit: "x",
      values: [receivedBytes / (length * jobBytes)],
      note: `${length} jobs of ${jobBytes} bytes from one sendBatch`,
    });
  }
  return figures;
}

/** Restarts each broker and then replaces each worker, while all handlers are busy. */
export async function rollingRestarts(): Promise<Figure[]> {
  await using cluster = await startCluster(CLUSTER);
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  const started = new Set<number>();
  const repeated = new Set<number>();
  const work = async ({ durationMs, id }: MixedJob): Promise<void> => {
    (started.has(id) ? repeated : started).add(id);
    await sleep(durationMs);
  };
  const start = () => startWorker(cluster, work, () => undefined);
  const stops = Array.from({ length: MIXED.workers }, start);
  const round = mixedJobs(200);
  let [addedCount, isOver] = [0, false];
  const keepBacklog = async (): Promise<void> => {
    for (; !isOver; await sleep(100)) {
      if (addedCount - started.size >= round.length) continue;
      await producer.sendBatch(
        TOPIC,
        round.map((job) => recordOf({ ...job, id: addedCount++ })),
      );
    }
  };
  const restartAll = async (): Promise<void> => {
    const isInSync = async (): Promise<boolean> =>
      (await admin.describeTopics([TOPIC, "__consumer_offsets"]))
        .flatMap(({ partitions }) => partitions)
        .every(({ isr }) => isr.length === CLUSTER.brokers);
    await eventually("the workers are busy", () => started.size > round.length, WAIT_MS);
    for (const id of cluster.brokerIds) {
      await cluster.stopBroker(id);
      await cluster.startBroker(id);
      await eventually("all replicas are in sync", isInSync, WAIT_MS);
      await admin.electLeaders({ type: "preferred" });
    }
    for (const [index, stop] of stops.entries()) {
      stops[index] = start();
      await stop();
    }
    isOver = true;
  };
  await Promise.all([keepBacklog(), restartAll()]);
  await eventually("every job has run", () => started.size === addedCount, WAIT_MS);
  // A job whose outcome was lost comes back only when its lock expires.
  await using queues = new QueueAdmin(cluster.clientOptions);
  const isDrained = async (): Promise<boolean> =>
    (await queues.describe(TOPIC)).partitions.every(
      ({ active, delayed, waiting }) => active === 0 && delayed === 0 && waiting === 0,
    );
  await eventually("the queue is empty", isDrained, WAIT_MS);
  await Promise.all(stops.map((stop) => stop()));
  const name = "jobs that ran twice in rolling restarts of brokers and workers";
  return [{ name, unit: "jobs", values: [repeated.size], note: `of ${addedCount}` }];
}
