/** Writes with acks=all to brokers that are far from each other, but close to the producers. */

import { constants, setPriority } from "node:os";
import { inTurn, type Side } from "../../in-turn.ts";
import { createTopic } from "../../peers/kafka-requests.ts";
import { Kload } from "../../peers/kload.ts";
import { kloadProgram } from "../../peers/toolchain.ts";
import type { Figure } from "../../report.ts";
import { type Brokers, ROUND_TRIPS_MS, type Site, startKafka, startOttla } from "./site.ts";

const VALUE_BYTES = 1_024;
const SAMPLE_SECONDS = 4;
const WARM_UP_SECONDS = { ottla: 10, kafka: 60 } as const;
const WARM_UP_BATCH_BYTES = 16_384;
/** Kafka handles one request of a connection at a time, so only many producers fill its fetches. */
const SHAPES = [
  { title: "one producer and partition", producers: 1, partitions: 1 },
  { title: "12 producers, six partitions", producers: 12, partitions: 6 },
] as const;
/** Enough for five batches of 1 MB in flight, and little to drain at the end of a sample. */
const PRODUCER_BUFFER = "queue.buffering.max.kbytes=8192";
/** With -1 the kernel sizes the socket buffers, as it does for Ottla. */
const KAFKA_PROPERTIES = [
  "socket.send.buffer.bytes=-1",
  "socket.receive.buffer.bytes=-1",
  "replica.socket.receive.buffer.bytes=-1",
  "replica.fetch.max.bytes=16777216",
  "replica.fetch.response.max.bytes=67108864",
];

type Shape = (typeof SHAPES)[number];

export async function distantReplicas(site: Site): Promise<Figure[]> {
  const { network, runs, scale } = site;
  const kafka = await startKafka(site, KAFKA_PROPERTIES);
  const ottla = await startOttla(site);
  // librdkafka spins while it waits for an acknowledgement. Twelve producers would take most of the
  // CPU, and leave more to the system with more threads. They inherit this priority.
  setPriority(constants.priority.PRIORITY_LOW);
  await warmUp(kafka, WARM_UP_SECONDS.kafka * scale);
  await warmUp(ottla, WARM_UP_SECONDS.ottla * scale);
  const figures: Figure[] = [];
  for (const roundTripMs of ROUND_TRIPS_MS) {
    for (const { hosts } of [ottla, kafka]) await network.between(hosts, hosts, { roundTripMs });
    for (const shape of SHAPES) {
      const title = `replication at ${roundTripMs} ms, ${shape.title}`;
      const sideOf = (brokers: Brokers): Side => [
        brokers.name,
        () => write(brokers, shape, SAMPLE_SECONDS * scale),
      ];
      for (let run = 0; run < runs; run++)
        figures.push(...(await inTurn(title, run, sideOf(ottla), sideOf(kafka))));
    }
  }
  return figures;
}

/** Small batches make many requests, which the JIT compilers need. */
async function warmUp(brokers: Brokers, seconds: number): Promise<void> {
  for (const shape of SHAPES) {
    // A leader that dropped a slow follower would otherwise look faster.
    const options = { partitions: shape.partitions, configs: { "min.insync.replicas": "3" } };
    await createTopic(brokers.kafkaBootstrapServers, topicOf(shape), options);
  }
  await write(brokers, SHAPES[1], seconds * 0.75, [
    `batch.size=${WARM_UP_BATCH_BYTES}`,
    "queue.buffering.max.kbytes=256",
  ]);
  await write(brokers, SHAPES[1], seconds * 0.25);
}

/** Returns MB/s. Each producer writes to one partition. */
async function write(
  { kafkaBootstrapServers }: Brokers,
  shape: Shape,
  seconds: number,
  properties: readonly string[] = [PRODUCER_BUFFER],
): Promise<number> {
  const kload = new Kload(kloadProgram(), kafkaBootstrapServers, properties);
  const transfers = await Promise.all(
    Array.from({ length: shape.producers }, (_, at) =>
      kload.bulk(topicOf(shape), VALUE_BYTES, Math.ceil(seconds), {
        first: at % shape.partitions,
        count: 1,
      }),
    ),
  );
  const records = transfers.reduce((sum, each) => sum + each.records, 0);
  return (records * VALUE_BYTES) / Math.max(...transfers.map((each) => each.seconds)) / 1e6;
}

function topicOf({ partitions }: Shape): string {
  return `replicated-${partitions}`;
}
