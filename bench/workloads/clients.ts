/**
 * The SDK beside other Node clients, and beside another build of itself. Within a run, all clients
 * use one cluster and take turns, and each ratio comes from that run alone.
 */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { installPlatformatic } from "../../tools/compat/platformatic.ts";
import { ClientProcess, type Load } from "../clients/client-process.ts";
import type { Result } from "../clients/worker.ts";
import type { Figure } from "../report.ts";

/** `records` is what each consumer reads. */
const SIZES = [
  { title: "1 KiB", valueBytes: 1024, records: 100_000 },
  { title: "100 B", valueBytes: 100, records: 400_000 },
] as const;
const PRODUCE_MS = 1_000;
const WARM_UP_MS = 1_000;
const WARM_UP = { valueBytes: 256, records: 60_000 } as const;
/** Small records show a cost per record best. */
const BASELINE_LOAD = { valueBytes: 100, records: 150_000 } as const;
const BASELINE_PAIRS = 4;

type Add = (name: string, unit: string, value: number) => void;

/** `baseline` is the directory of another built copy of Ottla. */
export async function clients(runs: number, baseline?: string): Promise<Figure[]> {
  if (baseline !== undefined && !existsSync(join(baseline, "dist", "client", "index.js"))) {
    throw new Error(`--baseline is ${baseline}; it must be a copy of Ottla after npm run build`);
  }
  const installed = await installPlatformatic();
  const figures = new Map<string, Figure>();
  const add: Add = (name, unit, value) => {
    figures.set(name, { name, unit, values: [...(figures.get(name)?.values ?? []), value] });
  };
  for (let run = 0; run < runs; run++) {
    await using cluster = await startCluster({
      brokers: 3,
      properties: { "group.initial.rebalance.delay.ms": "0" },
    });
    await compareClients(cluster, installed, add);
    if (baseline !== undefined) await compareBuilds(cluster, resolve(baseline), add);
  }
  return [...figures.values()];
}

/** `directory` is where `@platformatic/kafka` is installed. */
async function compareClients(cluster: Cluster, directory: string, add: Add): Promise<void> {
  using sdk = await ClientProcess.start(cluster, { driver: "sdk", directory: PACKAGE_ROOT });
  using kafkajs = await ClientProcess.start(cluster, { driver: "kafkajs", directory });
  using plt = await ClientProcess.start(cluster, { driver: "platformatic", directory });
  const named = Object.entries({ SDK: sdk, kafkajs, "@platformatic/kafka": plt });
  for (const [, client] of named) {
    await client.consume((await client.produce(WARM_UP)).topic, WARM_UP);
    // Without this, the client that goes first would meet cold brokers.
    await client.sampleProduce(timed(1024, WARM_UP_MS));
  }
  const compare = async (title: string, measure: (client: ClientProcess) => Promise<Result>) => {
    const rates = new Map<ClientProcess, number>();
    // Each client goes first once, because the brokers' speed drifts within a run.
    for (const first of named.keys()) {
      for (const [, client] of [...named.slice(first), ...named.slice(0, first)]) {
        const { recordsPerSecond } = await measure(client);
        rates.set(client, (rates.get(client) ?? 0) + recordsPerSecond / named.length);
      }
    }
    const rateOf = (client: ClientProcess) => rates.get(client) ?? Number.NaN;
    for (const [name, client] of named) add(`${title}: ${name}`, "records/s", rateOf(client));
    for (const [name, client] of named.slice(1)) {
      add(`${title}: SDK / ${name}`, "x", rateOf(sdk) / rateOf(client));
    }
  };
  for (const { title, valueBytes, records } of SIZES) {
    await compare(`produce ${title}`, (client) =>
      client.sampleProduce(timed(valueBytes, PRODUCE_MS)),
    );
    const filled = await sdk.produce({ valueBytes, records });
    const all = { valueBytes, records: filled.records };
    await compare(`consume ${title}`, (client) => client.consume(filled.topic, all));
  }
}

function timed(valueBytes: number, durationMs: number): Load {
  return { valueBytes, durationMs, records: Number.MAX_SAFE_INTEGER };
}

/**
 * The brokers set the pace of a producer, so CPU time per record shows a small cost better than the
 * rate does. A run's figure is the median of several short pairs.
 */
async function compareBuilds(cluster: Cluster, baseline: string, add: Add): Promise<void> {
  const start = (directory: string) => ClientProcess.start(cluster, { driver: "sdk", directory });
  using ours = await start(PACKAGE_ROOT);
  using theirs = await start(baseline);
  const { topic, records } = await ours.produce({ ...BASELINE_LOAD, records: 500_000 });
  const single: Load = { ...BASELINE_LOAD, single: true };
  const calls: Readonly<Record<string, (client: ClientProcess) => Promise<Result>>> = {
    sendBatch: (client) => client.produce(BASELINE_LOAD),
    send: (client) => client.produce({ ...single, records: single.records / 2 }),
    eachBatch: (client) => client.consume(topic, { ...BASELINE_LOAD, records }),
    eachMessage: (client) => client.consume(topic, { ...single, records }),
  };
  for (const [name, measure] of Object.entries(calls)) {
    // The first call of each is the warm-up.
    for (const client of [ours, theirs]) await measure(client);
    const pairs: (readonly [Result, Result])[] = [];
    for (let pair = 0; pair < BASELINE_PAIRS; pair++) {
      const oursFirst = pair % 2 === 0;
      const first = await measure(oursFirst ? ours : theirs);
      const second = await measure(oursFirst ? theirs : ours);
      pairs.push(oursFirst ? [first, second] : [second, first]);
    }
    const percent = (field: keyof Result) =>
      100 * middleOf(pairs.map(([our, their]) => our[field] / their[field]));
    add(`${name}, 100 B: rate`, "% of baseline", percent("recordsPerSecond"));
    add(`${name}, 100 B: CPU per record`, "% of baseline", percent("cpuMicrosPerRecord"));
  }
}

/** The median of an even number of values. Taking the nearest rank would favor the lower one. */
function middleOf(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  const [low = Number.NaN, high = Number.NaN] = sorted.slice(sorted.length / 2 - 1);
  return (low + high) / 2;
}
