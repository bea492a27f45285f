/**
 * The broker's CPU for ListOffsets by time, against a fetch of one batch at a known offset. The warm-up
 * has searched the same log for other times, so the broker knows a part of its time index.
 */

import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { readBatchHeader } from "../../../src/core/record/batch.ts";
import { startCluster } from "../../../src/testing/index.ts";
import type { RawKafkaClient } from "../../../tools/support/raw-kafka-client.ts";
import { connectionTo } from "../../peers/kafka-requests.ts";
import type { Figure } from "../../report.ts";
import { produceFrame, write } from "../../workloads/overload/clients.ts";
import { compare } from "../compare.ts";
import { clusterSeconds, microsPerUnit } from "../costs.ts";
import type { Sweep } from "../sweep.ts";
import { orderBatches, scattered } from "./batches.ts";

const REQUESTS_COUNT = 1_000;
const BURSTS_COUNT = 50;
const IN_FLIGHT_COUNT = 64;
const SHAPES = {
  "small log, small batches": { count: 10_000, perBatch: 10 },
  "small log, large batches": { count: 10_000, perBatch: 1_000 },
  "large log, small batches": { count: 300_000, perBatch: 10 },
  "large log, large batches": { count: 600_000, perBatch: 1_000 },
} as const;

export async function timeSearch({ runs, scale }: Sweep): Promise<Figure[]> {
  const topics = Object.keys(SHAPES).map((_, at) => ({ name: `log-${at}`, partitions: 1 }));
  await using cluster = await startCluster({ brokers: 1, topics });
  const client = connectionTo(cluster.kafkaBootstrapServers[0] as string);
  const figures: Figure[] = [];
  let asked = 0;
  for (const [at, [name, shape]] of Object.entries(SHAPES).entries()) {
    const topic = `log-${at}`;
    const count = Math.ceil(shape.count * scale);
    const times = burstyTimes(count);
    const timestampOf = (offset: number): number => times[offset] as number;
    await fill(client, topic, await orderBatches({ ...shape, count, timestampOf }));
    // No two samples ask for the same offsets.
    const cost = (request: (offset: number) => Promise<void>) => () =>
      microsPerUnit(
        () => clusterSeconds(cluster),
        async () => {
          const requestsCount = Math.ceil(REQUESTS_COUNT * scale);
          for (let left = requestsCount; left > 0; left--)
            await request(Math.floor(scattered(asked++) * count));
          return requestsCount;
        },
      );
    figures.push(
      ...(await compare({
        title: `broker's CPU per request, ${name}`,
        unit: "µs",
        target: "at most 2x",
        runs,
        ours: [
          "search by time",
          cost((offset) => find(client, topic, timestampOf(offset), offset)),
        ],
        theirs: ["fetch of one batch", cost((offset) => fetchOne(client, topic, offset))],
      })),
    );
  }
  client.close();
  return figures;
}

/** Rising times whose rate changes by up to a hundred times, so that a time does not give its offset away. */
function burstyTimes(count: number): Float64Array {
  const times = new Float64Array(count);
  let time = Date.now() - 100 * count;
  for (let offset = 0; offset < count; offset++) {
    time += Math.ceil(100 ** scattered(Math.floor((offset * BURSTS_COUNT) / count)));
    times[offset] = time;
  }
  return times;
}

async function fill(client: RawKafkaClient, topic: string, batches: Uint8Array[]): Promise<void> {
  const frames = batches.map((batch) => produceFrame(topic, 0, batch));
  for (let at = 0; at < frames.length; at += IN_FLIGHT_COUNT) {
    const some = frames.slice(at, at + IN_FLIGHT_COUNT);
    // The first call sends all frames, and each call takes one response.
    for (const [index] of some.entries()) {
      const sent = Buffer.concat(index === 0 ? some : []);
      if (!(await write(client, sent))) throw new Error(`a write to ${topic} failed`);
    }
  }
}

async function find(
  client: RawKafkaClient,
  name: string,
  timestamp: number,
  expected: number,
): Promise<void> {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }];
  const request = {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name, partitions }],
    timeoutMs: 0,
  };
  const { topics } = await client.ask("ListOffsets", 6, request);
  const offset = topics[0]?.partitions[0]?.offset;
  if (offset !== expected) throw new Error(`the search found ${offset}, not ${expected}`);
}

async function fetchOne(client: RawKafkaClient, topic: string, fetchOffset: number): Promise<void> {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }];
  const { responses } = await client.ask("Fetch", 11, {
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: 1,
    forgottenTopicsData: [],
    topics: [{ topic, topicId: ZERO_UUID, partitions }],
  });
  const records = responses[0]?.partitions[0]?.records as Uint8Array;
  const { baseOffset, lastOffsetDelta } = readBatchHeader(records);
  if (fetchOffset < baseOffset || fetchOffset > baseOffset + lastOffsetDelta)
    throw new Error(`the fetch of offset ${fetchOffset} returned the batch at ${baseOffset}`);
}
