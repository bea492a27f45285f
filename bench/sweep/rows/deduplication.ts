/** The broker's CPU for a deduplicated send, against that of Redis for BullMQ's deduplicated `add`. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "../../../src/client/index.ts";
import { type Cluster, startCluster } from "../../../src/testing/index.ts";
import type { Figure } from "../../report.ts";
import { type BullMqPeer, startBullMq } from "../../workloads/jobs/bullmq.ts";
import { processSeconds } from "../../workloads/processor.ts";
import { compare } from "../compare.ts";
import { clusterSeconds, microsPerUnit } from "../costs.ts";
import { orderOf } from "../orders.ts";
import type { Rows, Sweep } from "../sweep.ts";

interface Shape {
  readonly count: number;
  readonly inFlight: number;
  readonly itemsCount?: number;
  /** Sends with each id. Default 1. */
  readonly repeats?: number;
  /** Default: the ids outlast the measurement. */
  readonly ttlMs?: number;
}

const HOUR_MS = 3_600_000;
const PARTITIONS = 6;
/** By then the broker has written its index. */
const IDLE_MS = 2_500;
const SHAPES: Readonly<Record<string, Shape>> = {
  "2,000 in flight": { count: 60_000, inFlight: 2_000 },
  "with their expiry": { count: 40_000, inFlight: 2_000, ttlMs: 3_000 },
  "9 of 10 duplicates": { count: 40_000, inFlight: 2_000, repeats: 10 },
  "4 KB values": { count: 6_000, inFlight: 500, itemsCount: 90 },
  "one at a time": { count: 500, inFlight: 1 },
};

export const ROWS: Rows = { deduplication };

async function deduplication({ runs, scale }: Sweep): Promise<Figure[]> {
  await using cluster = await startCluster({ brokers: 1 });
  await using peer = await startBullMq();
  const figures: Figure[] = [];
  for (const [name, full] of Object.entries(SHAPES)) {
    const shape = { ...full, count: Math.ceil(full.count * scale) };
    const compared = await compare({
      title: `server CPU per deduplicated send, ${name}`,
      unit: "µs",
      target: "at most 1x",
      runs,
      ours: ["Ottla", () => sendCost(cluster, shape)],
      // Redis has no compiler to warm up, and BullMQ's client is slow.
      theirs: ["Redis", () => addCost(peer, { ...shape, count: Math.ceil(shape.count / 3) })],
    });
    figures.push(...compared);
  }
  return figures;
}

async function sendCost(cluster: Cluster, shape: Shape): Promise<number> {
  const { itemsCount, ttlMs = HOUR_MS } = shape;
  const topic = crypto.randomUUID();
  await using admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  await admin.createTopics([{ name: topic, partitions: PARTITIONS }]);
  const micros = await costOf(
    shape,
    IDLE_MS,
    () => clusterSeconds(cluster),
    (index, id) => {
      const order = orderOf(index, itemsCount);
      const value = JSON.stringify(order);
      return producer.send({ topic, key: order.customer, value, deduplication: { id, ttlMs } });
    },
  );
  const metrics = await (await fetch(`${cluster.httpUrl}/metrics`)).text();
  const metricOf = (name: string): number =>
    Number(new RegExp(`^${name}\\{topic="${topic}"\\} (\\d+)`, "m").exec(metrics)?.[1] ?? 0);
  assert.equal(metricOf("kafka_server_brokertopicmetrics_messagesin_total"), idsCountOf(shape));
  assert.equal(metricOf("ottla_deduplication_ids"), ttlMs === HOUR_MS ? idsCountOf(shape) : 0);
  return micros;
}

async function addCost(peer: BullMqPeer, shape: Shape): Promise<number> {
  const { itemsCount, ttlMs: ttl = HOUR_MS } = shape;
  const queue = peer.openBare();
  const seconds = (): number => processSeconds(peer.redisPid);
  try {
    const micros = await costOf(shape, 0, seconds, (index, id) =>
      queue.add("job", orderOf(index, itemsCount), { deduplication: { id, ttl } }),
    );
    assert.equal(await queue.count(), idsCountOf(shape));
    return micros;
  } finally {
    await queue.close();
  }
}

function idsCountOf({ count, repeats = 1 }: Shape): number {
  return Math.ceil(count / repeats);
}

/** Includes the work that a server puts off until it is idle, and the expiry of short-lived ids. */
function costOf(
  shape: Shape,
  idleMs: number,
  seconds: () => number,
  send: (index: number, id: string) => Promise<unknown>,
): Promise<number> {
  const { count, inFlight, ttlMs = 0 } = shape;
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) {
      const index = next++;
      await send(index, orderOf(index % idsCountOf(shape), 0).id);
    }
  };
  return microsPerUnit(seconds, async () => {
    await Promise.all(Array.from({ length: inFlight }, lane));
    await sleep(ttlMs + idleMs);
    return count;
  });
}
