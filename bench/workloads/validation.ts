/**
 * What validating compressed batches costs: the same batches go to a broker with
 * `compressed.batch.validation.enable` on and to one with it off, in alternating turns of one run.
 * The batches are compressed beforehand, so the client takes little CPU.
 */
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import { clientEnvironment } from "../../src/client/environment.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { COMPRESSIONS, type Compression } from "../../src/core/model/compression.ts";
import { BatchBuilder } from "../../src/core/record/records.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import type { Figure } from "../report.ts";
import { brokersSeconds } from "./processor.ts";

const TOPIC = "validation";
/** About 60 KiB before compression. */
const RECORDS_PER_BATCH = 500;
const IN_FLIGHT_BATCHES = 16;
const TURN_MS = 2_000;

interface Turn {
  readonly batchesPerSecond: number;
  readonly cpuSecondsPerBatch: number;
}

export async function validation(runs: number): Promise<Figure[]> {
  await using validating = await startBroker(true);
  await using trusting = await startBroker(false);
  const figures: Figure[] = [];
  for (const codec of COMPRESSIONS.filter((each) => each !== "none")) {
    const batch = await sampleBatch(codec);
    const pairs: { readonly on: Turn; readonly off: Turn }[] = [];
    for (let run = 0; run <= runs; run++) {
      const pair = { on: await turn(validating, batch), off: await turn(trusting, batch) };
      // The first pair warms up the JIT.
      if (run > 0) pairs.push(pair);
    }
    figures.push(
      {
        name: `${codec}: throughput with validation / without`,
        unit: "x",
        values: pairs.map(({ on, off }) => on.batchesPerSecond / off.batchesPerSecond),
      },
      {
        name: `${codec}: broker CPU per batch with validation / without`,
        unit: "x",
        values: pairs.map(({ on, off }) => on.cpuSecondsPerBatch / off.cpuSecondsPerBatch),
      },
      {
        name: `${codec}: throughput with validation`,
        unit: "records/s",
        values: pairs.map(({ on }) => on.batchesPerSecond * RECORDS_PER_BATCH),
      },
    );
  }
  return figures;
}

async function startBroker(validates: boolean): Promise<Cluster> {
  const cluster = await startCluster({
    brokers: 1,
    properties: { "compressed.batch.validation.enable": String(validates) },
  });
  try {
    const { bootstrapServers } = cluster;
    await using admin = new Admin({ bootstrapServers });
    await admin.createTopics([{ name: TOPIC, partitions: 1, replicationFactor: 1 }]);
    // The producer retries until the partition has its leader.
    await using producer = new Producer({ bootstrapServers });
    await producer.send({ topic: TOPIC, value: "first" });
    return cluster;
  } catch (thrown) {
    await cluster.stop();
    throw thrown;
  }
}

async function sampleBatch(codec: Compression): Promise<Uint8Array> {
  const builder = new BatchBuilder(128 * 1024);
  const nowMs = Date.now();
  for (let index = 0; index < RECORDS_PER_BATCH; index++) {
    const hash = Math.imul(index + 1, 0x9e37_79b1) >>> 0;
    const order = { id: hash.toString(16), user: hash % 9_973, cents: hash % 100_003 };
    const value = JSON.stringify({ type: "order.created", ...order, currency: "EUR", at: nowMs });
    builder.appendFields(nowMs, `user-${order.user}`, value, []);
  }
  const compressed = await nativeCodecs.compress(codec, builder.section());
  const producer = { producerId: -1, producerEpoch: -1, baseSequence: -1 };
  return builder.seal({ codec, compressed, crc32c: nativeCodecs.crc32c, ...producer });
}

/** Keeps a fixed number of batches in flight for `TURN_MS`. */
async function turn(cluster: Cluster, batch: Uint8Array): Promise<Turn> {
  const port = cluster.portsOf(cluster.brokerIds[0] as number).grpcPort;
  const connection = clientEnvironment().transport.connect({ host: "127.0.0.1", port });
  const cpuSeconds = brokersSeconds(cluster);
  const beganMs = performance.now();
  let sent = 0;
  let acknowledged = 0;
  try {
    await new Promise<void>((resolve, reject) => {
      const stream = connection.openProduce({
        onMessage: ({ partitions }) => {
          const error = partitions[0]?.error;
          if (error) return reject(new Error(`${error.code}: ${error.message}`));
          acknowledged++;
          if (performance.now() - beganMs < TURN_MS) send();
          else if (acknowledged === sent) resolve();
        },
        onEnd: reject,
      });
      const send = (): void => {
        const partitions = [{ topic: TOPIC, partition: 0, batch }];
        stream.send({ correlationId: ++sent, acks: -1, timeoutMs: 30_000, partitions });
      };
      while (sent < IN_FLIGHT_BATCHES) send();
    });
    return {
      batchesPerSecond: (acknowledged * 1_000) / (performance.now() - beganMs),
      cpuSecondsPerBatch: (brokersSeconds(cluster) - cpuSeconds) / acknowledged,
    };
  } finally {
    connection.close();
  }
}
