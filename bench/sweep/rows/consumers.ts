/** The bytes that a consumer with concurrent handlers fetches, against its backlog. */
import { Consumer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { bytesOut } from "../costs.ts";
import { type Backlog, writeBacklog } from "../orders.ts";
import type { Rows, Sweep } from "../sweep.ts";

const MODES = {
  "64 handlers in key order": { orderBy: "key", concurrency: 64 },
  "8 partitions at a time": { partitionsConsumedConcurrently: 8 },
} as const;

export const ROWS: Rows = { "consumer-bytes": consumerBytes };

async function consumerBytes({ scale }: Sweep): Promise<Figure[]> {
  const properties = { "group.initial.rebalance.delay.ms": "0" };
  await using cluster = await startCluster({ brokers: 3, properties });
  const backlogs: readonly Backlog[] = [
    { topic: "narrow", partitions: 6, count: 300_000 * scale },
    { topic: "wide", partitions: 48, count: 30_000 * scale, itemsCount: 60 },
  ];
  const figures: Figure[] = [];
  for (const backlog of backlogs) {
    const storedBytes = await writeBacklog(cluster, backlog);
    for (const [name, mode] of Object.entries(MODES)) {
      const before = await bytesOut(cluster, backlog.topic);
      await consume(cluster, backlog, mode);
      figures.push({
        name: `bytes fetched / backlog: ${name}, ${backlog.partitions} partitions`,
        unit: "x",
        values: [((await bytesOut(cluster, backlog.topic)) - before) / storedBytes],
        note: "target: at most 1.1x",
      });
    }
  }
  return figures;
}

async function consume(
  { bootstrapServers }: Cluster,
  { topic, count }: Backlog,
  mode: (typeof MODES)[keyof typeof MODES],
): Promise<void> {
  await using consumer = new Consumer({ bootstrapServers, groupId: crypto.randomUUID() });
  await consumer.subscribe({ topics: [topic] });
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let left = count;
  const eachMessage = async (): Promise<void> => {
    if (--left === 0) resolve();
  };
  consumer.run({ ...mode, eachMessage }).catch(reject);
  await promise;
}
