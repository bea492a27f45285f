/** A group's consumer reads a backlog from three brokers over one thin link, and keeps committing. */
import { randomBytes } from "node:crypto";
import { Consumer, Producer } from "../../../src/client/index.ts";
import { createTopic } from "../../peers/kafka-requests.ts";
import { wait } from "../../peers/programs.ts";
import type { Figure } from "../../report.ts";
import { type Ottla, type Site, startOttla } from "./site.ts";

const TOPIC = "backlog";
const PARTITIONS = 6;
const LINK = { megabitsPerSecond: 5, roundTripMs: 100, queueMs: 200, pipe: "thin" } as const;
const LINK_BYTES_PER_MS = LINK.megabitsPerSecond * 125;
const VALUE_BYTES = 1_024;
const BACKLOG_RECORDS = 24_000;
const COMMIT_PERIOD_MS = 1_000;
/** A read is given up after this multiple of the time that the link needs. */
const PATIENCE = 2;

export async function thinLink(site: Site): Promise<Figure[]> {
  const ottla = await startOttla(site);
  await createTopic(ottla.kafkaBootstrapServers, TOPIC, { partitions: PARTITIONS });
  const length = Math.ceil(BACKLOG_RECORDS * site.scale);
  const value = randomBytes(VALUE_BYTES);
  const producer = new Producer({ bootstrapServers: ottla.bootstrapServers });
  await producer.sendBatch(
    TOPIC,
    Array.from({ length }, (_, at) => ({ partition: at % PARTITIONS, value })),
  );
  await producer.close();
  await site.network.between(site.network.client, ottla.hosts, LINK);
  const figures: Figure[] = [];
  for (let run = 0; run < site.runs; run++)
    figures.push(...(await read(ottla, `thin-${run}`, length)));
  return figures;
}

/** Timed from the join to the last record. A record that is delivered again counts once. */
async function read(
  { bootstrapServers }: Ottla,
  groupId: string,
  records: number,
): Promise<Figure[]> {
  await using consumer = new Consumer({ bootstrapServers, groupId, autoOffsetReset: "earliest" });
  const seen = new Set<string>();
  const times = { joinedMs: 0, lastMs: 0 };
  let failedCount = 0;
  let slowestMs = 0;
  consumer.on("error", ({ operation }) => {
    if (operation === "commit") failedCount++;
  });
  const onAssigned = (): void => {
    times.joinedMs ||= performance.now();
  };
  await consumer.subscribe({ topics: [TOPIC], onAssigned });
  void consumer.run({
    onError: console.error,
    eachMessage: ({ partition, offset }) => {
      seen.add(`${partition} ${offset}`);
      times.lastMs = performance.now();
    },
  });
  const lateMs =
    performance.now() + 10_000 + (PATIENCE * records * VALUE_BYTES) / LINK_BYTES_PER_MS;
  while (seen.size < records && performance.now() < lateMs) {
    await wait(COMMIT_PERIOD_MS);
    const beganMs = performance.now();
    await consumer.commit().catch(() => failedCount++);
    slowestMs = Math.max(slowestMs, performance.now() - beganMs);
  }
  const tookMs = (seen.size === records ? times.lastMs : performance.now()) - times.joinedMs;
  const share = (seen.size * VALUE_BYTES) / (tookMs * LINK_BYTES_PER_MS);
  const title = `${LINK.megabitsPerSecond} Mbit/s`;
  return [
    { name: `${title}: share that reaches the handler`, unit: "%", values: [100 * share] },
    { name: `${title}: failed commits`, unit: "", values: [failedCount] },
    { name: `${title}: slowest commit`, unit: "s", values: [slowestMs / 1_000] },
  ];
}
