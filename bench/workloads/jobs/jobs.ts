/** Jobs per second against BullMQ, and what `orderBy: "key"` gains on one partition. */
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type * as Sdk from "../../../src/client/index.ts";
import { Admin, Consumer, Producer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { startBullMq } from "./bullmq.ts";
import { BATCH_JOBS, jobsPerSecond, type OpenQueue, PAYLOAD, pairedRatio, ratios } from "./load.ts";

/** Each queue is measured at both, and its better rate counts. */
const CONCURRENCIES = [100, 1_000];
const BATCHES = 50;
const KEYS = 1_000;
const HANDLER_MS = 10;
const KEY_CONCURRENCY = 64;
/** About five seconds of work for one handler. */
const RECORDS_PER_HANDLER = 500;

/** The SDK and the brokers of one build. */
type Build = Pick<typeof Sdk, "Admin" | "Producer" | "QueueConsumer"> & {
  readonly startCluster: typeof startCluster;
};

async function loadBuild(root: string): Promise<Build> {
  const load = (name: string) =>
    import(pathToFileURL(resolve(root, "dist", name, "index.js")).href);
  return { ...(await load("client")), ...(await load("testing")) };
}

/** `baseline` is the directory of another built Ottla. */
export async function jobs(runs: number, scale: number, baseline?: string): Promise<Figure[]> {
  const best = async (open: OpenQueue): Promise<number> => {
    const rates: number[] = [];
    for (const each of CONCURRENCIES) {
      rates.push(await jobsPerSecond(open, each, Math.ceil(BATCHES * scale)));
    }
    return Math.max(...rates);
  };
  const ottla = async (brokers: number): Promise<number> => {
    const build = await loadBuild(".");
    await using cluster = await build.startCluster({ brokers });
    return await best(ottlaQueue(build, cluster, brokers));
  };
  const theirs: number[] = [];
  const one: number[] = [];
  const three: number[] = [];
  let note = "";
  for (let run = 0; run < runs; run++) {
    one.push(await ottla(1));
    three.push(await ottla(3));
    await using peer = await startBullMq();
    theirs.push(await best(peer.open));
    note = peer.versions;
  }
  const unit = "jobs/s";
  const figures = [
    { name: "BullMQ, one Redis with appendfsync always", unit, values: theirs, note },
    { name: "QueueConsumer, one broker", unit, values: one },
    { name: "QueueConsumer, three brokers and replicas", unit, values: three },
    { name: "one broker / BullMQ", unit: "x", values: ratios(one, theirs) },
    { name: "three brokers / BullMQ", unit: "x", values: ratios(three, theirs) },
  ];
  if (baseline === undefined) return figures;
  const builds = [await loadBuild("."), await loadBuild(baseline)] as const;
  return [...figures, ...(await compare(builds, 1, scale)), ...(await compare(builds, 3, scale))];
}

async function compare(
  [own, other]: readonly [Build, Build],
  brokers: number,
  scale: number,
): Promise<Figure[]> {
  await using ours = await own.startCluster({ brokers });
  await using theirs = await other.startCluster({ brokers });
  const pair = [ottlaQueue(own, ours, brokers), ottlaQueue(other, theirs, brokers)] as const;
  const figures: Figure[] = [];
  for (const each of CONCURRENCIES) {
    const name = `${brokers === 1 ? "one broker" : "three brokers"} / baseline, concurrency ${each}`;
    const ratio = await pairedRatio(pair, each, Math.ceil(BATCHES * scale));
    figures.push({ name, unit: "x", values: [ratio] });
  }
  return figures;
}

function ottlaQueue(
  build: Build,
  { bootstrapServers }: Cluster,
  replicationFactor: number,
): OpenQueue {
  return async (concurrency, onDone) => {
    const topic = `jobs-${concurrency}`;
    await using admin = new build.Admin({ bootstrapServers });
    await admin.createTopics([{ name: topic, partitions: 1, replicationFactor }]);
    const producer = new build.Producer({ bootstrapServers });
    const worker = new build.QueueConsumer({
      bootstrapServers,
      groupId: topic,
      topics: [topic],
      autoOffsetReset: "earliest",
    });
    const run = worker.run({
      concurrency,
      // As in BullMQ, the payload is parsed, and a job keeps its place until its completion is durable.
      eachMessage: async (message) => {
        JSON.parse(String(message.value));
        await message.ack();
        onDone();
      },
    });
    const job = () => ({ value: JSON.stringify(PAYLOAD) });
    return {
      addBatch: () => producer.sendBatch(topic, Array.from({ length: BATCH_JOBS }, job)),
      [Symbol.asyncDispose]: async () => {
        await Promise.all([worker.close(), run, producer.close()]);
      },
    };
  };
}

export async function orderPerKey(runs: number, scale: number): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 3 });
  const { bootstrapServers } = cluster;
  const topic = "keyed";
  const perHandler = Math.ceil(RECORDS_PER_HANDLER * scale);
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3 }]);
  await using producer = new Producer({ bootstrapServers });
  const record = () => ({ key: `key-${Math.floor(Math.random() * KEYS)}`, value: PAYLOAD.text });
  await producer.sendBatch(topic, Array.from({ length: perHandler * KEY_CONCURRENCY }, record));

  const rate = async (groupId: string, concurrency: number): Promise<number> => {
    await using consumer = new Consumer({ bootstrapServers, groupId, autoOffsetReset: "earliest" });
    await consumer.subscribe({ topics: [topic] });
    const count = perHandler * concurrency;
    const lastOffsets = new Map<string, number>();
    let [startMs, endMs, doneCount, isOrdered] = [0, 0, 0, true];
    await consumer.run({
      concurrency,
      orderBy: "key",
      onError: ({ error }) => {
        throw error;
      },
      eachMessage: async ({ key, offset }) => {
        startMs ||= performance.now();
        await sleep(HANDLER_MS);
        isOrdered &&= offset > (lastOffsets.get(String(key)) ?? -1);
        lastOffsets.set(String(key), offset);
        if (++doneCount !== count) return;
        endMs = performance.now();
        void consumer.close();
      },
    });
    if (!isOrdered) throw new Error("the records of a key finished out of order");
    return (count * 1_000) / (endMs - startMs);
  };
  const one: number[] = [];
  const many: number[] = [];
  for (let run = 0; run < runs; run++) {
    one.push(await rate(`one-${run}`, 1));
    many.push(await rate(`many-${run}`, KEY_CONCURRENCY));
  }
  const note = `one partition, ${KEYS} random keys, a handler that waits ${HANDLER_MS} ms`;
  return [
    { name: "order per key, concurrency 1", unit: "records/s", values: one, note },
    { name: `order per key, concurrency ${KEY_CONCURRENCY}`, unit: "records/s", values: many },
    { name: `concurrency ${KEY_CONCURRENCY} / 1`, unit: "x", values: ratios(many, one) },
  ];
}
