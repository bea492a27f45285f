/** The sweep's records: orders of about 230 bytes as JSON, or with more items. */
import { Admin, Producer } from "../../src/client/index.ts";
import type { Cluster } from "../../src/testing/index.ts";

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly status: string;
  readonly total: number;
  readonly createdAt: number;
  readonly note: string | null;
  readonly items: readonly {
    readonly sku: string;
    readonly quantity: number;
    readonly price: number;
  }[];
}

export interface Backlog {
  readonly topic: string;
  readonly partitions: number;
  readonly count: number;
  readonly itemsCount?: number;
  /** Records in each call, and so at most in a batch, with `lanes` calls at a time. */
  readonly perSend?: number;
  readonly lanes?: number;
}

const STATUSES = ["new", "paid", "sent", "returned"] as const;

export function orderOf(index: number, itemsCount = 2): Order {
  const mixed = Math.imul(index + 1, 0x9e3779b1) >>> 0;
  return {
    id: `order-${mixed.toString(16)}`,
    customer: `customer-${mixed % 10_007}`,
    status: STATUSES[mixed % STATUSES.length] as string,
    total: (mixed % 100_000) / 100,
    createdAt: 1_800_000_000_000 + index,
    note: index % 3 === 0 ? "ring twice" : null,
    items: Array.from({ length: itemsCount }, (_, line) => ({
      sku: `sku-${(mixed + line) % 9_973}`,
      quantity: 1 + ((mixed + line) % 5),
      price: ((mixed + line) % 10_000) / 100,
    })),
  };
}

/** Creates the topic, and writes orders that are keyed by customer. Returns one replica's bytes. */
export async function writeBacklog(cluster: Cluster, backlog: Backlog): Promise<number> {
  const { topic, partitions, count, itemsCount, perSend = 1_000, lanes = 32 } = backlog;
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  await admin.createTopics([{ name: topic, partitions }]);
  await using producer = new Producer({ bootstrapServers });
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) {
      const from = next;
      next = Math.min(count, from + perSend);
      const orders = Array.from({ length: next - from }, (_, at) => orderOf(from + at, itemsCount));
      const records = orders.map((each) => ({ key: each.customer, value: JSON.stringify(each) }));
      await producer.sendBatch(topic, records);
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  const sizes = await Promise.all(cluster.brokerIds.map((id) => admin.describeReplicaSizes(id)));
  const replicas = sizes.flat().filter((replica) => replica.topic === topic);
  const allBytes = replicas.reduce((total, { sizeBytes }) => total + sizeBytes, 0);
  return (allBytes * partitions) / replicas.length;
}
