/** One broker with much data against the same broker with a tenth: memory, restart and lookups. */
import { readdirSync, readFileSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { type Figure, summarize } from "../report.ts";
import { memoryOf } from "./footprint.ts";
import { produce } from "./throughput.ts";

const VALUE_BYTES = 1024;
const PARTITIONS = 6;
/** Small batches pass through the journal, and large ones do not. */
const TOPICS = [
  { name: "small-batches", share: 0.1, batchSize: 8192 },
  { name: "large-batches", share: 0.9, batchSize: undefined },
];
const ALL_PARTITIONS = TOPICS.flatMap(({ name }) =>
  Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: name, partition })),
);
/** Written just before each kill, so that every log has to be recovered. */
const GIGABYTES_PER_KILL = 0.1;
/** Free space for the batches' overhead, the journal and the broker's reserve. */
const SPARE_SHARE = 0.25;

export async function large(runs: number, gigabytes: number): Promise<Figure[]> {
  const beforeKills = runs * GIGABYTES_PER_KILL;
  const tenth = gigabytes / 10;
  if (!(tenth > beforeKills)) {
    throw new Error(`large has ${gigabytes} GB; with ${runs} runs it needs more than ${runs} GB`);
  }
  requireSpace(gigabytes * (1 + SPARE_SHARE));
  await using cluster = await startCluster({
    brokers: 1,
    topics: TOPICS.map(({ name }) => ({ name, partitions: PARTITIONS })),
  });
  const little = await measure(cluster, runs, tenth - beforeKills);
  const much = await measure(cluster, runs, gigabytes - tenth - beforeKills);
  return much.flatMap((figure, index) => {
    const base = little[index] as Figure;
    const ratio = summarize(figure.values).median / summarize(base.values).median;
    return [
      { ...base, name: `${tenth} GB: ${base.name}` },
      { ...figure, name: `${gigabytes} GB: ${figure.name}`, note: `${ratio.toFixed(2)}x` },
    ];
  });
}

function requireSpace(gigabytes: number): void {
  const { bavail, bsize } = statfsSync(tmpdir());
  const free = (bavail * bsize) / 1e9;
  if (free >= gigabytes) return;
  throw new Error(
    `large needs ${gigabytes} GB in ${tmpdir()}, which has ${free.toFixed(1)} GB free; set TMPDIR to a larger disk, or lower --scale`,
  );
}

/** Adds the data, and then kills and restarts the broker `runs` times. */
async function measure(cluster: Cluster, runs: number, gigabytes: number): Promise<Figure[]> {
  await write(cluster, gigabytes / 2);
  const middleMs = Date.now();
  await write(cluster, gigabytes / 2);
  const written = memoryOf(cluster, "VmRSS");
  const descriptors = readdirSync(`/proc/${cluster.pidOf(1)}/fd`).length;
  const restarts: number[] = [];
  const reads: number[] = [];
  const restarted: number[] = [];
  const lookups: number[] = [];
  for (let run = 0; run < runs; run++) {
    await write(cluster, GIGABYTES_PER_KILL);
    await cluster.killBroker(1);
    restarts.push(await millisecondsOf(() => restart(cluster)));
    reads.push(megabytesRead(cluster));
    restarted.push(memoryOf(cluster, "VmRSS"));
    await using admin = new Admin(cluster.clientOptions);
    const queries = ALL_PARTITIONS.map((each) => ({ ...each, offset: { timestampMs: middleMs } }));
    lookups.push(await millisecondsOf(() => admin.listOffsets(queries)));
  }
  return [
    { name: "RSS after writing", unit: "MB", values: [written] },
    { name: "open descriptors after writing", unit: "descriptors", values: [descriptors] },
    {
      name: "restart after kill -9, until every partition is written",
      unit: "ms",
      values: restarts,
    },
    { name: "read during the restart", unit: "MB", values: reads },
    { name: "RSS after the restart", unit: "MB", values: restarted },
    { name: "first lookup by time in every partition", unit: "ms", values: lookups },
  ];
}

async function write(cluster: Cluster, gigabytes: number): Promise<void> {
  for (const { name, share, batchSize } of TOPICS) {
    const load = { valueBytes: VALUE_BYTES, records: (gigabytes * share * 1e9) / VALUE_BYTES };
    await produce(cluster.bootstrapServers, name, load, batchSize);
  }
}

async function restart(cluster: Cluster): Promise<void> {
  await cluster.startBroker(1);
  await using producer = new Producer({ ...cluster.clientOptions, lingerMs: 0 });
  const value = new Uint8Array(1);
  await Promise.all(ALL_PARTITIONS.map((each) => producer.send({ ...each, value })));
}

function megabytesRead(cluster: Cluster): number {
  const counters = readFileSync(`/proc/${cluster.pidOf(1)}/io`, "utf8");
  return Number(counters.match(/rchar: (\d+)/)?.[1]) / 1e6;
}

async function millisecondsOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}
