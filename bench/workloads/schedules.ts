/** Scheduled records: how late they reach a consumer, and what pending ones cost in memory. */
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Consumer, headerText, Producer } from "../../src/client/index.ts";
import { DELIVERY_HEADERS } from "../../src/core/model/schedules.ts";
import { startCluster } from "../../src/testing/index.ts";
import { type Figure, quantile } from "../report.ts";
import { memoryOf } from "./footprint.ts";

const TOPIC = { name: "due", partitions: 3, replicationFactor: 3 };
const VALUE = new Uint8Array(100);
const RATE = 1_000;
const WARM_SECONDS = 5;
const SECONDS = 10;
const LEAD_MS = 3_000;
const CHUNK_COUNT = 5_000;
const DAY_MS = 86_400_000;

/** From the due time until a consumer has the record. One record is due each millisecond. */
export async function scheduleLateness(runs: number): Promise<Figure[]> {
  const samples: number[][] = [];
  for (let run = 0; run < runs; run++) {
    await using cluster = await startCluster({ brokers: 3, topics: [TOPIC] });
    await using producer = new Producer(cluster.clientOptions);
    await using consumer = new Consumer(cluster.clientOptions);
    await consumer.assign(
      [0, 1, 2].map((partition) => ({ topic: TOPIC.name, partition, offset: "beginning" })),
    );
    await producer.send({ topic: TOPIC.name, value: VALUE, delayMs: DAY_MS });
    const count = (WARM_SECONDS + SECONDS) * RATE;
    const firstMs = Date.now() + LEAD_MS;
    const records = Array.from({ length: count }, (_, at) => {
      return { key: `${at}`, value: VALUE, deliverAt: firstMs + (at * 1_000) / RATE };
    });
    await producer.sendBatch(TOPIC.name, records);
    const lateMs: number[] = [];
    let readCount = 0;
    for await (const message of consumer) {
      const dueMs = Number(headerText(message, DELIVERY_HEADERS.at));
      if (dueMs >= firstMs + WARM_SECONDS * 1_000) lateMs.push(Date.now() - dueMs);
      if (++readCount === count) break;
    }
    samples.push(lateMs.sort((left, right) => left - right));
  }
  return [0.5, 0.99].map((share) => ({
    name: `lateness at ${RATE} due records/s, p${share * 100}`,
    unit: "ms",
    values: samples.map((lateMs) => quantile(lateMs, share)),
  }));
}

/**
 * Anonymous resident memory of a broker, with a tenth of the records pending and with all. It has
 * every partition of `__scheduled`, as each of three brokers would. Each record is due after a day.
 */
export async function scheduleMemory(count: number): Promise<Figure[]> {
  await using cluster = await startCluster({
    topics: [{ ...TOPIC, replicationFactor: 1 }],
    brokers: 1,
  });
  await using producer = new Producer({ ...cluster.clientOptions, batchSize: 256 * 1024 });
  await using admin = new Admin({ ...cluster.clientOptions, requestTimeoutMs: 300_000 });
  let sent = 0;
  const memoryAt = async (pending: number): Promise<number> => {
    const load = async (): Promise<void> => {
      while (sent < pending) {
        const length = Math.min(CHUNK_COUNT, pending - sent);
        sent += length;
        const records = Array.from({ length }, () => ({ value: VALUE, delayMs: DAY_MS }));
        await producer.sendBatch(TOPIC.name, records);
      }
    };
    await Promise.all([load(), load()]);
    // A listing waits until the indexes have everything.
    const { total } = await admin.listSchedules({ limit: 1 });
    if (total !== pending) throw new Error(`${total} records are pending; expected ${pending}`);
    await sleep(5_000);
    return memoryOf(cluster, "RssAnon");
  };
  const tenth = Math.round(count / 10);
  const [small, large] = [await memoryAt(tenth), await memoryAt(count)];
  const note = `${small.toFixed(0)} and ${large.toFixed(0)} MB of anonymous RSS`;
  return [
    {
      name: `memory with ${count} pending records, against ${tenth}`,
      unit: "x",
      values: [large / small],
      note,
    },
  ];
}
