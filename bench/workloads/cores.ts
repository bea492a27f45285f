/** What more brokers on each machine cost and gain. bench/README.md has the method. */
import { startCluster } from "../../src/testing/index.ts";
import { type Build, startOttla, THIS_BUILD } from "../peers/clusters.ts";
import { createTopic, deleteTopic, leadersOf } from "../peers/kafka-requests.ts";
import { processorSeconds, settle, wait } from "../peers/programs.ts";
import { repeatProduce } from "../peers/repeater.ts";
import type { Figure } from "../report.ts";
import { eventLoopSeconds } from "./processor.ts";

export interface CoresOptions {
  readonly runs: number;
  readonly scale: number;
  /** For the brokers' `node` processes. */
  readonly nodeArguments?: readonly string[] | undefined;
}

interface Sample {
  readonly megabytesPerSecond: number;
  readonly cpuPerGigabyte: number;
  readonly loopPerGigabyte: number;
}

const BATCH = { batchRecords: 16, valueBytes: 1024, inFlight: 2 } as const;
/** A broker leads this many partitions, and each has one connection. */
const PARTITIONS_PER_BROKER = 16;
/** For each connection, so a broker takes 105 MB as a leader in one sample. */
const SAMPLE_REQUESTS = 400;
const WARM_SAMPLES = 3;
const REMOVAL_MS = 2_000;
const IDLE_PARTITIONS = 48;
const IDLE_MS = 30_000;

/** Brokers that wait for a core must keep their partitions, because the generator follows no leader. */
const PATIENT = { "broker.slow.threshold.ms": 0, "broker.session.timeout.ms": 30_000 } as const;

const COLUMNS = {
  megabytesPerSecond: { name: "rate", unit: "MB/s" },
  cpuPerGigabyte: { name: "CPU", unit: "s/GB" },
  loopPerGigabyte: { name: "busiest event loop", unit: "s/GB" },
} as const;

/** 3, 6 and 12 brokers on three machines, with three replicas. */
export async function cores(options: CoresOptions): Promise<Figure[]> {
  const three = await measure(3, 3, options);
  const six = await measure(6, 3, options);
  const twelve = await measure(12, 3, options);
  const name = "12 brokers against 3";
  return [
    ...figuresOf("3 brokers", three),
    ...figuresOf("6 brokers", six),
    ...figuresOf("12 brokers", twelve),
    { ...ratioOf(name, "cpuPerGigabyte", twelve, three), note: "target: at most 1.3" },
    { ...ratioOf(name, "loopPerGigabyte", twelve, three), note: "target: at most 0.35" },
  ];
}

/** One broker against two on one machine, without replication. */
export async function coresUnreplicated(options: CoresOptions): Promise<Figure[]> {
  const one = await measure(1, 1, options);
  const two = await measure(2, 1, options);
  return [
    ...figuresOf("1 broker, unreplicated", one),
    ...figuresOf("2 brokers, unreplicated", two),
    ratioOf("2 brokers against 1", "megabytesPerSecond", two, one),
    ratioOf("2 brokers against 1", "loopPerGigabyte", two, one),
  ];
}

/** The builds run at the same time, so that the machine's noise affects both alike. */
export async function idleCpu(options: CoresOptions, baseline?: string): Promise<Figure[]> {
  const [own, other] = await Promise.all([
    idlePercents({ ...THIS_BUILD, nodeArguments: options.nodeArguments }, options),
    baseline === undefined ? undefined : idlePercents({ directory: baseline }, options),
  ]);
  const [name, unit] = ["an idle broker's CPU", "% of a core"];
  if (other === undefined) return [{ name, unit, values: own }];
  return [
    { name, unit, values: own },
    { name: `${name}, baseline`, unit, values: other },
    {
      name: `${name}, against the baseline`,
      unit: "x",
      values: own.map((value, run) => value / (other[run] ?? Number.NaN)),
      note: "target: at most 0.5 against 0.5.0",
    },
  ];
}

async function idlePercents(build: Build, { runs, scale }: CoresOptions): Promise<number[]> {
  const cluster = await startOttla(build);
  try {
    const pids = [...cluster.pids.values()];
    await openTopic(cluster.addresses, "idle", IDLE_PARTITIONS, 3);
    await wait(IDLE_MS * scale);
    const percents: number[] = [];
    while (percents.length < runs) {
      const [before, beganMs] = [processorSeconds(pids), performance.now()];
      await wait(IDLE_MS * scale);
      const seconds = (performance.now() - beganMs) / 1_000;
      percents.push((100 * (processorSeconds(pids) - before)) / seconds / pids.length);
    }
    return percents;
  } finally {
    await cluster.stop();
  }
}

/** Each partition has one replica on each machine. */
async function measure(
  brokers: number,
  machines: number,
  options: CoresOptions,
): Promise<Sample[]> {
  const { nodeArguments, runs, scale } = options;
  const brokerProperties = Object.fromEntries(
    Array.from({ length: brokers }, (_, at) => [at + 1, { "broker.machine": `m${at % machines}` }]),
  );
  await using cluster = await startCluster({
    brokers,
    properties: PATIENT,
    brokerProperties,
    nodeArguments,
  });
  const addresses = cluster.kafkaBootstrapServers;
  const pids = cluster.brokerIds.map((id) => cluster.pidOf(id) as number);
  const loops = (): number[] => pids.map((pid) => eventLoopSeconds([pid]));
  const samples: Sample[] = [];
  while (samples.length < WARM_SAMPLES + runs) {
    const topic = `cores-${samples.length}`;
    const write = await openTopic(addresses, topic, brokers * PARTITIONS_PER_BROKER, machines);
    await settle();
    const [cpuBefore, loopsBefore] = [processorSeconds(pids), loops()];
    const { records, seconds } = await write(Math.ceil(SAMPLE_REQUESTS * scale));
    const gigabytes = (records * BATCH.valueBytes) / 1e9;
    const busiest = Math.max(...loops().map((after, at) => after - (loopsBefore[at] ?? 0)));
    samples.push({
      megabytesPerSecond: (1_000 * gigabytes) / seconds,
      cpuPerGigabyte: (processorSeconds(pids) - cpuBefore) / gigabytes,
      loopPerGigabyte: busiest / gigabytes,
    });
    await deleteTopic(addresses, topic);
    await wait(REMOVAL_MS * scale);
  }
  // Node writes a profile only when it exits normally.
  await cluster.stop({ graceful: nodeArguments !== undefined });
  return samples.slice(WARM_SAMPLES);
}

/** Creates a topic and opens its logs with a first write. Returns a function that writes more. */
async function openTopic(
  addresses: readonly string[],
  topic: string,
  partitions: number,
  replicationFactor: number,
) {
  await createTopic(addresses, topic, { partitions, replicationFactor });
  const targets = (await leadersOf(addresses, topic)).flatMap((leader) =>
    leader.partitions.map((partition) => ({ address: leader.address, partitions: [partition] })),
  );
  const write = (requests: number) =>
    repeatProduce({ ...BATCH, topic, targets, until: { requests } });
  await write(1);
  return write;
}

function figuresOf(cluster: string, samples: readonly Sample[]): Figure[] {
  return Object.entries(COLUMNS).map(([key, { name, unit }]) => ({
    name: `${cluster}: ${name}`,
    unit,
    values: samples.map((sample) => sample[key as keyof Sample]),
  }));
}

function ratioOf(
  name: string,
  key: keyof Sample,
  more: readonly Sample[],
  fewer: readonly Sample[],
): Figure {
  const values = more.map((sample, run) => sample[key] / (fewer[run]?.[key] ?? Number.NaN));
  return { name: `${name}: ${COLUMNS[key].name}`, unit: "x", values };
}
