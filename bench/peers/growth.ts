/** How Ottla scales with partitions, connections, record size and brokers. */
import { numberText } from "../report.ts";
import { type RunningCluster, startOttla, THIS_BUILD } from "./clusters.ts";
import type { Journal } from "./journal.ts";
import { connectionTo, createTopic, type TopicOptions } from "./kafka-requests.ts";
import { Kload } from "./kload.ts";
import { KILO_BYTES } from "./loads.ts";
import { processorSeconds, residentMegabytes, settle, wait } from "./programs.ts";

export interface Curve {
  readonly title: string;
  /** What x counts. */
  readonly over: string;
  readonly unit: string;
  readonly points: readonly { readonly x: number; readonly values: readonly number[] }[];
}

export interface GrowthOptions {
  readonly kload: string;
  readonly journal: Journal;
  readonly rounds: number;
  readonly scale: number;
}

const PARTITIONS = [1, 10, 100, 1_000] as const;
const CONNECTIONS = [1, 10, 100, 1_000] as const;
const KIBIBYTES = [1, 4, 16, 64, 256, 1_024] as const;
const BROKERS = [1, 2, 3, 4, 5] as const;
const LOAD_BYTES = 300e6;
const WARM_UP_SHARE = 0.75;
const SETTLE_MS = 5_000;
const IDLE_MS = 10_000;
const SESSIONS_AT_ONCE = 50;
/** A record of 1 MiB and its batch header exceed the default limits. */
const LARGE_RECORDS = {
  topic: { configs: { "max.message.bytes": "4194304" } },
  producer: ["message.max.bytes=4194304"],
} as const;

type Point = readonly [curve: string, unit: string, x: number, value: number];

/** Each point of a curve has one value per round. */
export async function measureGrowth(options: GrowthOptions): Promise<readonly Curve[]> {
  const points: Point[] = [];
  const { journal, rounds } = options;
  for (let round = 1; round <= rounds; round++) {
    for (const [over, measure] of [
      ["partitions", overPartitions],
      ["connections", overConnections],
      ["record size, KiB", overSizes],
      ["brokers", overBrokers],
    ] as const) {
      journal.say(`round ${round} of ${rounds}: ${over}`);
      await journal.attempt(`growth, round ${round}, ${over}`, () =>
        measure(options, (title, unit, x, value) => {
          points.push([`${title}|${over}`, unit, x, value]);
          journal.say(`  ${over} ${x}: ${title} ${numberText(value)} ${unit}`);
        }),
      );
    }
  }
  return gathered(points);
}

type Report = (title: string, unit: string, x: number, value: number) => void;

async function overPartitions(options: GrowthOptions, report: Report): Promise<void> {
  for (const partitions of PARTITIONS) {
    await withCluster(3, async (cluster) => {
      const load = new Loader(cluster, options);
      await load.topic("many", { partitions });
      await wait(SETTLE_MS * options.scale);
      const pids = [...cluster.pids.values()];
      const before = processorSeconds(pids);
      const began = performance.now();
      await wait(IDLE_MS * options.scale);
      const seconds = (performance.now() - began) / 1000;
      const share = (processorSeconds(pids) - before) / seconds;
      report("idle, three brokers", "% of a core", partitions, share * 100);
      await load.run("many", { share: WARM_UP_SHARE });
      report("throughput", "MB/s", partitions, await load.run("many"));
    });
  }
}

async function overConnections(options: GrowthOptions, report: Report): Promise<void> {
  await withCluster(3, async (cluster) => {
    const load = new Loader(cluster, options);
    await load.topic("load");
    await load.run("load", { share: WARM_UP_SHARE });
    const open: ReturnType<typeof connectionTo>[] = [];
    try {
      for (const connections of CONNECTIONS) {
        while (open.length < connections) {
          const missing = Math.min(SESSIONS_AT_ONCE, connections - open.length);
          open.push(...(await opened(cluster.addresses, open.length, missing)));
        }
        report("throughput", "MB/s", connections, await load.run("load"));
        if (open.some(({ isOpen }) => !isOpen)) throw new Error("a connection was closed");
        const resident = residentMegabytes([...cluster.pids.values()]);
        report("RSS, three brokers", "MB", connections, resident);
      }
    } finally {
      for (const connection of open) connection.close();
    }
  });
}

/** Opens connections that send ApiVersions and then stay idle. */
function opened(addresses: readonly string[], from: number, count: number) {
  return Promise.all(
    Array.from({ length: count }, async (_, index) => {
      const connection = connectionTo(addresses[(from + index) % addresses.length] as string);
      await connection.ask("ApiVersions", 3, {
        clientSoftwareName: "bench",
        clientSoftwareVersion: "1",
      });
      return connection;
    }),
  );
}

async function overSizes(options: GrowthOptions, report: Report): Promise<void> {
  await withCluster(3, async (cluster) => {
    const load = new Loader(cluster, options);
    await load.topic("warm");
    await load.run("warm", { share: WARM_UP_SHARE });
    for (const kibibytes of KIBIBYTES) {
      const topic = `size-${kibibytes}`;
      await load.topic(topic, LARGE_RECORDS.topic);
      const bytes = kibibytes * 1_024;
      report("throughput", "MB/s", kibibytes, await load.run(topic, { bytes }));
    }
  });
}

async function overBrokers(options: GrowthOptions, report: Report): Promise<void> {
  for (const brokers of BROKERS) {
    await withCluster(brokers, async (cluster) => {
      const load = new Loader(cluster, options);
      const topic = {
        replicationFactor: Math.min(3, brokers),
        configs: { "min.insync.replicas": String(Math.min(2, brokers)) },
      };
      await load.topic("load", topic);
      await load.run("load", { share: WARM_UP_SHARE });
      report("throughput", "MB/s", brokers, await load.run("load"));
    });
  }
}

async function withCluster(
  brokers: number,
  action: (cluster: RunningCluster) => Promise<void>,
): Promise<void> {
  const cluster = await startOttla(THIS_BUILD, brokers);
  try {
    await action(cluster);
  } finally {
    await cluster.stop();
  }
}

class Loader {
  readonly #cluster: RunningCluster;
  readonly #kload: Kload;
  readonly #bytes: number;

  constructor(cluster: RunningCluster, { kload, scale }: GrowthOptions) {
    this.#cluster = cluster;
    this.#kload = new Kload(kload, cluster.addresses);
    this.#bytes = LOAD_BYTES * scale;
  }

  topic(name: string, options: TopicOptions = {}): Promise<void> {
    return createTopic(this.#cluster.addresses, name, options);
  }

  /** MB/s, with `share` of the load. */
  async run(
    topic: string,
    { share = 1, bytes = KILO_BYTES }: { readonly share?: number; readonly bytes?: number } = {},
  ): Promise<number> {
    await settle();
    const records = Math.max(6, Math.round((this.#bytes * share) / bytes));
    const load = { topic, records, bytes };
    return ((await this.#kload.throughput(load, LARGE_RECORDS.producer)) * bytes) / 1e6;
  }
}

function gathered(points: readonly Point[]): readonly Curve[] {
  const curves = new Map<string, { unit: string; values: Map<number, number[]> }>();
  for (const [name, unit, x, value] of points) {
    const curve = curves.get(name) ?? { unit, values: new Map<number, number[]>() };
    curves.set(name, curve);
    curve.values.set(x, [...(curve.values.get(x) ?? []), value]);
  }
  return [...curves].map(([name, { unit, values }]) => {
    const [title = "", over = ""] = name.split("|");
    const sorted = [...values].sort(([left], [right]) => left - right);
    return { title, over, unit, points: sorted.map(([x, each]) => ({ x, values: each })) };
  });
}
