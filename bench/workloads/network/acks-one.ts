/** What acks=1 pays for waiting like acks=all: a topic with the defaults against one with `leader.acks.enable`. */
import { Admin, Producer } from "../../../src/client/index.ts";
import { type Figure, quantile } from "../../report.ts";
import { type Site, startOttla } from "./site.ts";

const ROUND_TRIPS_MS = [0, 20] as const;
const SAMPLE_MS = 3_000;
const VALUE = new Uint8Array(1_024);
const BULK_RECORDS_COUNT = 8_192;
const TOPICS = { default: {}, "leader.acks.enable": { "leader.acks.enable": true } } as const;

export async function acksOne(site: Site): Promise<Figure[]> {
  const { bootstrapServers, hosts } = await startOttla(site);
  const options = { bootstrapServers: [...bootstrapServers] };
  await using admin = new Admin(options);
  await admin.createTopics(
    Object.entries(TOPICS).map(([name, configs]) => ({ name, partitions: 6, configs })),
  );
  await using single = new Producer({ ...options, acks: 1, lingerMs: 0 });
  await using bulk = new Producer({ ...options, acks: 1 });
  const sampleMs = SAMPLE_MS * site.scale;
  const figures: Figure[] = [];
  for (const roundTripMs of ROUND_TRIPS_MS) {
    if (roundTripMs > 0) await site.network.between(hosts, hosts, { roundTripMs });
    // The first round warms up.
    for (let run = -1; run < site.runs; run++) {
      const topics = run % 2 === 0 ? Object.keys(TOPICS) : Object.keys(TOPICS).reverse();
      for (const topic of topics) {
        const title = `acks=1 at ${roundTripMs} ms, ${topic}`;
        const waitMs = await medianWaitMs(single, topic, sampleMs);
        const rate = await bulkRate(bulk, topic, sampleMs);
        if (run < 0) continue;
        figures.push(
          { name: `${title}: one send, p50`, unit: "ms", values: [waitMs] },
          { name: `${title}: bulk`, unit: "MB/s", values: [rate] },
        );
      }
    }
  }
  return figures;
}

async function medianWaitMs(producer: Producer, topic: string, forMs: number): Promise<number> {
  const waitsMs: number[] = [];
  for (const untilMs = performance.now() + forMs; performance.now() < untilMs;) {
    const sentMs = performance.now();
    await producer.send({ topic, value: VALUE });
    waitsMs.push(performance.now() - sentMs);
  }
  waitsMs.sort((left, right) => left - right);
  return quantile(waitsMs, 0.5);
}

/** Returns MB/s, with a fixed number of records in flight. */
async function bulkRate(producer: Producer, topic: string, forMs: number): Promise<number> {
  const beganMs = performance.now();
  let count = 0;
  const lane = async (): Promise<void> => {
    for (; performance.now() < beganMs + forMs; count++)
      await producer.send({ topic, value: VALUE });
  };
  await Promise.all(Array.from({ length: BULK_RECORDS_COUNT }, lane));
  return (count * VALUE.length) / (performance.now() - beganMs) / 1e3;
}
