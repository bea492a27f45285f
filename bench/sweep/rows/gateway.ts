/** What pages, searches and writes cost through the gateway. */
import type { ProduceResponse } from "../../../src/api/http/v1/produce-contract.ts";
import { Admin, Consumer, Producer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { compare } from "../compare.ts";
import { bytesOut, clusterSeconds, microsPerUnit } from "../costs.ts";
import { postJson } from "../gateway/post.ts";
import { readGrpc, readPages, readRestProxy } from "../gateway/readers.ts";
import { type Backlog, type Order, orderOf, writeBacklog } from "../orders.ts";
import type { Rows, Sweep } from "../sweep.ts";

const CPU_UNIT = "µs of CPU/record";
const WRITE_LANES = 12;

export const ROWS: Rows = {
  "page-bytes": pageBytes,
  search,
  "http-writes": async (sweep) => [
    ...(await httpWrites(sweep, 1)),
    ...(await httpWrites(sweep, 3)),
  ],
};

async function pageBytes({ scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 3 });
  const backlogs: readonly Backlog[] = [
    { topic: "large-batches", partitions: 6, count: Math.ceil(40_000 * scale) },
    { topic: "small-batches", partitions: 48, count: Math.ceil(10_000 * scale), perSend: 10 },
  ];
  const figures: Figure[] = [];
  for (const backlog of backlogs) {
    const { count, partitions, topic } = backlog;
    const storedBytes = await writeBacklog(cluster, backlog);
    const pages = (query: Record<string, string>) => async () =>
      (await readPages(cluster, topic, query)).returned;
    const readers = {
      "HTTP pages of 100": pages({}),
      "HTTP pages of 100, newest first": pages({ order: "newest" }),
      "HTTP pages of 10,000": pages({ limit: "10000" }),
      "REST Proxy pages of 30 KB": () => readRestProxy(cluster, backlog, 30_000),
      "gRPC Read": () => readGrpc(cluster, topic),
    };
    for (const [name, read] of Object.entries(readers)) {
      const before = await bytesOut(cluster, topic);
      expectCount(await read(), count);
      figures.push({
        name: `bytes fetched / returned: ${name}, ${topic} in ${partitions} partitions`,
        unit: "x",
        values: [((await bytesOut(cluster, topic)) - before) / storedBytes],
        note: "target: at most 2x",
      });
    }
  }
  return figures;
}

/** The client's CPU counts on both sides. */
async function search({ runs, scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 1 });
  const seconds = () => clusterSeconds(cluster) + ownSeconds();
  const backlogs: readonly Backlog[] = [
    { topic: "narrow", partitions: 6, count: Math.ceil(400_000 * scale) },
    { topic: "wide", partitions: 48, count: Math.ceil(40_000 * scale), itemsCount: 60 },
  ];
  const figures: Figure[] = [];
  for (const backlog of backlogs) {
    const { count, itemsCount = 2, partitions, topic } = backlog;
    await writeBacklog(cluster, backlog);
    const filter = 'value.total > 999 && value.status == "paid"';
    const isWanted = ({ status, total }: Order) => total > 999 && status === "paid";
    let wantedCount = 0;
    for (let index = 0; index < count; index++) if (isWanted(orderOf(index, 0))) wantedCount++;
    const overHttp = async (): Promise<number> => {
      const { returned, scanned } = await readPages(cluster, topic, { filter });
      expectCount(returned, wantedCount);
      return expectCount(scanned, count);
    };
    const withSdk = async (): Promise<number> => {
      expectCount(await countMatches(cluster, backlog, isWanted), wantedCount);
      return count;
    };
    const comparison = compare({
      title: `search of ${partitions} partitions, orders of ${itemsCount} items`,
      unit: CPU_UNIT,
      target: "at most 1x",
      runs,
      ours: ["filter", () => microsPerUnit(seconds, overHttp)],
      theirs: ["SDK with JSON.parse", () => microsPerUnit(seconds, withSdk)],
    });
    figures.push(...(await comparison));
  }
  return figures;
}

async function countMatches(
  { bootstrapServers }: Cluster,
  { count, partitions, topic }: Backlog,
  isWanted: (order: Order) => boolean,
): Promise<number> {
  await using consumer = new Consumer({ bootstrapServers });
  await consumer.assign(
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition, offset: 0 })),
  );
  let [leftCount, matchesCount] = [count, 0];
  for await (const { messages } of consumer.batches()) {
    for (const { value } of messages) if (isWanted(JSON.parse(String(value)))) matchesCount++;
    leftCount -= messages.length;
    if (leftCount === 0) break;
  }
  return matchesCount;
}

/** Both clients start from objects, and learn each record's offset. HTTP requests are spread over the brokers. */
async function httpWrites({ runs, scale }: Sweep, brokers: number): Promise<Figure[]> {
  const topic = "writes";
  await using cluster = await startCluster({
    brokers,
    topics: [{ name: topic, partitions: 6 }],
  });
  const { bootstrapServers } = cluster;
  await using producer = new Producer({ bootstrapServers });
  const seconds = () => clusterSeconds(cluster) + ownSeconds();
  const shapes = [
    { perSend: 500, itemsCount: 2, sendsCount: Math.ceil(400 * scale) },
    { perSend: 100, itemsCount: 60, sendsCount: Math.ceil(150 * scale) },
  ];
  const figures: Figure[] = [];
  let sentCount = 0;
  for (const { itemsCount, perSend, sendsCount } of shapes) {
    const orders = Array.from({ length: perSend }, (_, index) => orderOf(index, itemsCount));
    const post = async (lane: number): Promise<unknown> => {
      const origin = cluster.httpUrlOf((lane % cluster.brokerIds.length) + 1);
      const body = JSON.stringify(orders.map((value) => ({ key: value.customer, value })));
      const { failed } = await postJson<ProduceResponse>(
        `${origin}/api/v1/topics/${topic}/records`,
        body,
      );
      return expectCount(failed, 0);
    };
    const send = (): Promise<unknown> =>
      producer.sendBatch(
        topic,
        orders.map((value) => ({ key: value.customer, value: JSON.stringify(value) })),
      );
    const measure = (write: (lane: number) => Promise<unknown>) => () =>
      microsPerUnit(seconds, async () => {
        let leftCount = sendsCount;
        const lanes = Array.from({ length: WRITE_LANES }, async (_, lane) => {
          while (leftCount-- > 0) await write(lane);
        });
        await Promise.all(lanes);
        sentCount += sendsCount * perSend;
        return sendsCount * perSend;
      });
    const comparison = compare({
      title: `writes of ${perSend} orders of ${itemsCount} items, cluster of ${brokers}`,
      unit: CPU_UNIT,
      target: "at most 2x",
      runs,
      ours: ["HTTP", measure(post)],
      theirs: ["SDK", measure(send)],
    });
    figures.push(...(await comparison));
  }
  await using admin = new Admin({ bootstrapServers });
  const ends = await admin.listOffsets(
    Array.from({ length: 6 }, (_, partition) => ({ topic, partition, offset: "end" as const })),
  );
  const storedCount = ends.reduce((sum, { offset }) => sum + offset, 0);
  expectCount(storedCount, sentCount);
  return figures;
}

function expectCount(found: number, expected: number): number {
  if (found !== expected) throw new Error(`found ${found} records; expected ${expected}`);
  return found;
}
