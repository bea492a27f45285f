/**
 * A restore from SeaweedFS into three brokers, against producing the same records with the SDK. Both
 * run in this process, so neither pays for a start. CPU is that of this process and the brokers.
 */
import { randomBytes } from "node:crypto";
import { openObjectStore } from "../../../src/adapters/object-store/open-object-store.ts";
import { grpcTarget } from "../../../src/cli/cluster/restore/grpc-target.ts";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import { Admin, Producer } from "../../../src/client/index.ts";
import type { ObjectStore } from "../../../src/ports/object-store.ts";
import { prepareRestore } from "../../../src/server/backup/restore/restore.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { withS3Server } from "../../workloads/remote/setup.ts";
import { compare } from "../compare.ts";
import { clusterSeconds } from "../costs.ts";
import type { Sweep } from "../sweep.ts";

const VALUE_BYTES = 1_000;
const LANES_COUNT = 16;
const TIMEOUT_MS = 60_000;

interface Shape {
  readonly partitions: number;
  readonly sendsCount: number;
  readonly perSend: number;
  readonly backupsCount: number;
}

const SHAPES: Readonly<Record<string, Shape>> = {
  "100 MB in 6 partitions": { partitions: 6, sendsCount: 100, perSend: 1_000, backupsCount: 1 },
  "10 MB in 60 partitions": { partitions: 60, sendsCount: 10, perSend: 1_000, backupsCount: 1 },
  "10 MB in 100 backups": { partitions: 1, sendsCount: 1_000, perSend: 10, backupsCount: 100 },
};

interface Site {
  readonly cluster: Cluster;
  readonly admin: Admin;
  readonly store: ObjectStore;
}

export function restore({ runs, scale }: Sweep): Promise<Figure[]> {
  return withS3Server(async (url) => {
    const store = await openObjectStore(url);
    await using cluster = await startCluster({ properties: { "remote.log.storage.url": url } });
    await using admin = new Admin(cluster.clientOptions);
    const figures: Figure[] = [];
    for (const [name, full] of Object.entries(SHAPES)) {
      const backupsCount = Math.ceil(full.backupsCount * scale);
      const sendsCount = backupsCount * Math.ceil((full.sendsCount * scale) / backupsCount);
      const shape = { ...full, backupsCount, sendsCount };
      figures.push(...(await measure({ cluster, admin, store }, name, shape, runs)));
    }
    return figures;
  });
}

async function measure(site: Site, name: string, shape: Shape, runs: number): Promise<Figure[]> {
  const { admin, cluster } = site;
  const { backupsCount, partitions, perSend, sendsCount } = shape;
  const records = Array.from({ length: perSend }, (_, at) => ({
    partition: at % partitions,
    value: randomBytes(VALUE_BYTES),
  }));
  await using producer = new Producer(cluster.clientOptions);
  const produce = async (topic: string, count: number): Promise<void> => {
    let left = count;
    const lane = async (): Promise<void> => {
      while (left-- > 0) await producer.sendBatch(topic, records);
    };
    await Promise.all(Array.from({ length: LANES_COUNT }, lane));
  };
  await admin.createTopics([{ name: "saved", partitions }]);
  for (let left = backupsCount; left > 0; left--) {
    await produce("saved", sendsCount / backupsCount);
    await admin.createBackup();
  }
  await admin.deleteTopics(["saved"]);

  const seconds = (): number => ownSeconds() + clusterSeconds(cluster);
  /** The CPU of each sample, which is reported beside its time. */
  const cpu = { restore: [] as number[], produce: [] as number[] };
  const timed = (samples: number[], fill: (topic: string) => Promise<void>) => async () => {
    const topic = `copy-${crypto.randomUUID()}`;
    const [beganMs, before] = [performance.now(), seconds()];
    await fill(topic);
    const ms = performance.now() - beganMs;
    samples.push(seconds() - before);
    const ends = await admin.listOffsets(
      Array.from({ length: partitions }, (_, partition) => ({ topic, partition, offset: "end" })),
    );
    const count = ends.reduce((sum, { offset = 0 }) => sum + offset, 0);
    if (count !== sendsCount * perSend) throw new Error(`${topic} has ${count} records`);
    await admin.deleteTopics([topic]);
    return ms;
  };
  const target = "at most 2x";
  const times = await compare({
    title: `time for ${name}`,
    unit: "ms",
    target,
    runs,
    ours: ["restore", timed(cpu.restore, (topic) => restoreAs(site, topic))],
    theirs: [
      "producing",
      timed(cpu.produce, async (topic) => {
        await admin.createTopics([{ name: topic, partitions }]);
        await produce(topic, sendsCount);
      }),
    ],
  });
  const ratios = cpu.restore.map((value, run) => value / (cpu.produce[run] as number));
  const title = `CPU for ${name}: restore / producing`;
  // The first sample was the warm-up.
  return [...times, { name: title, unit: "x", values: ratios.slice(1), note: `target: ${target}` }];
}

async function restoreAs({ cluster, store }: Site, as: string): Promise<void> {
  const client = new ClusterClient({ bootstrapServers: cluster.bootstrapServers });
  try {
    const context = { ports: client.environment, store, target: grpcTarget(client, TIMEOUT_MS) };
    await (await prepareRestore(context, { topic: "saved", as })).run();
  } finally {
    client.close();
  }
}
