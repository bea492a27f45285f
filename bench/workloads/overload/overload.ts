/** One leader with the clients that saturate it, and with ten times as many. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import {
  type Build,
  type RunningCluster,
  startBuild,
  startKafka,
  startOttla,
  THIS_BUILD,
} from "../../peers/clusters.ts";
import {
  batchOf,
  connectionTo,
  createTopic,
  deleteTopic,
  describe,
  type Leader,
  leadersOf,
} from "../../peers/kafka-requests.ts";
import { residentMegabytes } from "../../peers/programs.ts";
import { launcherOf } from "../../peers/toolchain.ts";
import { type Figure, summarize } from "../../report.ts";
import { type Backlog, produceFrame, startProducer, startReader, write } from "./clients.ts";

const SATURATING = { producersCount: 16, readersCount: 8 } as const;
/** Records of 1,000 bytes in a request. */
const SIZES = { "16 KiB": 16, "256 KiB": 256, "1 MB": 1_000 } as const;
/** The overload outlasts Ottla's `replica.lag.time.max.ms`. The ramp is not measured. */
const STEP_MS = { warmUp: 10_000, ramp: 2_000, saturated: 6_000, overloaded: 12_000 } as const;
/** Longer than the clients' request timeout. */
const MIXED_SECONDS = 35;
const POLL_MS = 250;

interface Step {
  readonly writtenRate: number;
  readonly readRate: number;
  readonly failuresCount: number;
  readonly disconnectsCount: number;
  readonly changesCount: number;
  readonly smallWriteMs: number;
}

export async function overload(scale: number, withKafka: boolean): Promise<Figure[]> {
  const ottla = await measure(await startOttla(THIS_BUILD), scale);
  if (!withKafka) return figuresOf("Ottla", ottla);
  const kafka = await measure(await startKafka(launcherOf("kafka")), scale);
  const ratios = ottla.map(({ overloaded, size }, at) => ({
    name: `overload, ${size}: a small client's median write, Ottla against Kafka`,
    unit: "x",
    values: [overloaded.smallWriteMs / (kafka[at]?.overloaded.smallWriteMs ?? Number.NaN)],
  }));
  return [...figuresOf("Ottla", ottla), ...figuresOf("Kafka", kafka), ...ratios];
}

/** Runs `bench/overload.ts` with the SDK's default request size, and with 8 MB. */
export async function mixedOverload(
  scale: number,
  flags: readonly string[],
  baseline?: string,
): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const bytes of [1_048_576, 8_000_000]) {
    const title = `maxRequestSize ${bytes}`;
    const load = [
      ...flags,
      `--seconds=${Math.ceil(MIXED_SECONDS * scale)}`,
      `--max-request-size=${bytes}`,
    ];
    figures.push(...(await fillMemory(THIS_BUILD, title, load)));
    if (baseline === undefined) continue;
    figures.push(...(await fillMemory({ directory: baseline }, `${title}, baseline`, load)));
  }
  return figures;
}

/** The peak memory of the overloaded broker, and the outcomes of the requests. */
async function fillMemory(
  build: Build,
  title: string,
  flags: readonly string[],
): Promise<Figure[]> {
  const cluster = await startBuild(build);
  try {
    const portOf = ([address]: readonly string[]): string => new URL(`tcp://${address}`).port;
    const { stdout } = await promisify(execFile)(process.execPath, [
      fileURLToPath(new URL("../../overload.js", import.meta.url)),
      "--json",
      ...flags,
      `--kafka-port=${portOf(cluster.kafkaBootstrapServers)}`,
      `--grpc-port=${portOf(cluster.bootstrapServers)}`,
    ]);
    const peak = residentMegabytes([cluster.pidOf(1) as number], "VmHWM");
    const outcomes = Object.entries<number>(JSON.parse(stdout));
    return [
      { name: `${title}: peak memory`, unit: "MB", values: [peak] },
      ...outcomes.map(([name, count]) => ({
        name: `${title}: ${name}`,
        unit: "",
        values: [count],
      })),
    ];
  } finally {
    await cluster.stop({ graceful: false });
  }
}

interface Result {
  readonly size: string;
  readonly saturated: Step;
  readonly overloaded: Step;
}

function figuresOf(side: string, results: readonly Result[]): Figure[] {
  return results.flatMap(({ overloaded, saturated, size }) =>
    (
      [
        ["ISR and leader changes", "", overloaded.changesCount],
        ["failed requests", "", overloaded.failuresCount],
        ["lost connections", "", overloaded.disconnectsCount],
        ["acknowledged", "MB/s", overloaded.writtenRate],
        ["acknowledged, against saturation", "x", overloaded.writtenRate / saturated.writtenRate],
        ["read", "MB/s", overloaded.readRate],
        ["a small client's median write", "ms", overloaded.smallWriteMs],
      ] as const
    ).map(([name, unit, value]) => ({
      name: `overload, ${side}, ${size}: ${name}`,
      unit,
      values: [value],
    })),
  );
}

async function measure({ addresses, stop }: RunningCluster, scale: number): Promise<Result[]> {
  try {
    const backlog = await fillBacklog(addresses);
    const run = (recordsCount: number, times: number, ms: number): Promise<Step> =>
      step(addresses, backlog, { recordsCount, times, ms: ms * scale });
    await run(SIZES["16 KiB"], 1, STEP_MS.warmUp);
    const results: Result[] = [];
    for (const [size, recordsCount] of Object.entries(SIZES)) {
      const saturated = await run(recordsCount, 1, STEP_MS.saturated);
      results.push({
        size,
        saturated,
        overloaded: await run(recordsCount, 10, STEP_MS.overloaded),
      });
    }
    return results;
  } finally {
    await stop();
  }
}

/** Creates a topic of which the first broker leads `count` partitions. */
async function createLed(
  addresses: readonly string[],
  topic: string,
  count: number,
): Promise<Leader> {
  const configs = { "min.insync.replicas": "2" };
  await createTopic(addresses, topic, { partitions: count * addresses.length, configs });
  const leaders = await leadersOf(addresses, topic);
  return leaders.toSorted((left, right) => left.address.localeCompare(right.address))[0] as Leader;
}

async function fillBacklog(addresses: readonly string[]): Promise<Backlog> {
  const shape = { topic: "backlog", batchesCount: 24, recordsPerBatch: SIZES["1 MB"] };
  const leader = await createLed(addresses, shape.topic, 8);
  const client = connectionTo(leader.address);
  for (const partition of leader.partitions) {
    const frame = produceFrame(shape.topic, partition, batchOf(shape.recordsPerBatch, 1_000));
    for (let count = 0; count < shape.batchesCount; count++) {
      if (!(await write(client, frame))) throw new Error("a write of the backlog failed");
    }
  }
  client.close();
  return { ...shape, ...leader };
}

async function step(
  addresses: readonly string[],
  backlog: Backlog,
  {
    ms,
    recordsCount,
    times,
  }: { readonly recordsCount: number; readonly times: number; readonly ms: number },
): Promise<Step> {
  const topic = `overload-${Date.now().toString(36)}`;
  const {
    address,
    partitions: [own = 0, ...loaded],
  } = await createLed(addresses, topic, 9);
  const workerData = { address, frame: produceFrame(topic, own, batchOf(1, 100)) };
  const writer = new Worker(new URL("small-writer.js", import.meta.url), { workerData });
  await once(writer, "message");
  const frames = loaded.map((index) => produceFrame(topic, index, batchOf(recordsCount, 1_000)));
  const totals = { writtenBytes: 0, readBytes: 0, failuresCount: 0, disconnectsCount: 0 };
  const other = addresses.find((each) => each !== address) as string;
  const changes = countChanges(other, topic, STEP_MS.ramp + ms);
  const stops = [
    ...Array.from({ length: times * SATURATING.producersCount }, (_, at) =>
      startProducer(address, frames[at % frames.length] as Buffer, totals),
    ),
    ...Array.from({ length: times * SATURATING.readersCount }, () => startReader(backlog, totals)),
  ];
  await sleep(STEP_MS.ramp);
  const writesMs: number[] = [];
  writer.on("message", (tookMs: number) => writesMs.push(tookMs));
  const before = { atMs: performance.now(), ...totals };
  const changesCount = await changes;
  const rateOf = (bytes: number): number => bytes / (performance.now() - before.atMs) / 1_000;
  const result = {
    writtenRate: rateOf(totals.writtenBytes - before.writtenBytes),
    readRate: rateOf(totals.readBytes - before.readBytes),
    failuresCount: totals.failuresCount,
    disconnectsCount: totals.disconnectsCount,
    changesCount,
    smallWriteMs: summarize(writesMs).median,
  };
  for (const stop of stops) stop();
  await writer.terminate();
  await deleteTopic(addresses, topic);
  return result;
}

/** How often the topic's leaders or ISRs differ from those of the previous poll. */
async function countChanges(address: string, topic: string, forMs: number): Promise<number> {
  const states: string[] = [];
  for (const endMs = performance.now() + forMs; performance.now() < endMs; await sleep(POLL_MS)) {
    const state = (await describe(address, topic)).topics
      .flatMap(({ partitions }) => partitions)
      .map((each) => `${each.partitionIndex}:${each.leaderId}:${each.isrNodes.toSorted()}`)
      .sort()
      .join(" ");
    if (state !== states.at(-1)) states.push(state);
  }
  return states.length - 1;
}
