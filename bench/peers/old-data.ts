/**
 * The row `old-data`: one broker has more segments than it keeps open. A consumer reads all 3,000
 * partitions at once, or the same data 300 partitions at a time. Each read follows a restart. Then a
 * producer writes the same amount to all partitions, or to 300.
 */

import { orderOf } from "../in-turn.ts";
import { type Build, startBuild } from "./clusters.ts";
import type { Readings } from "./comparison.ts";
import { createTopic } from "./kafka-requests.ts";
import { Kload } from "./kload.ts";
import { KILO_BYTES } from "./loads.ts";
import { settle } from "./programs.ts";
import { kloadProgram } from "./toolchain.ts";

const TOPIC = "old";
const GROUPS_COUNT = 10;
const GROUP_PARTITIONS = 300;
const BATCH_RECORDS = 64;
/** Six batches, and one fetch for each. */
const RECORDS_PER_PARTITION = 6 * BATCH_RECORDS;
const WRITER = [`batch.num.messages=${BATCH_RECORDS}`, "linger.ms=1000"];
const READER = ["max.partition.fetch.bytes=70000"];

export async function oldData(
  {
    build,
    scale,
    rounds,
  }: { readonly build: Build; readonly scale: number; readonly rounds: number },
  report: (round: number, readings: Readings) => void,
): Promise<void> {
  const partitions = GROUPS_COUNT * Math.ceil(GROUP_PARTITIONS * scale);
  const records = partitions * RECORDS_PER_PARTITION;
  await using cluster = await startBuild(build, 1);
  const addresses = cluster.kafkaBootstrapServers;
  await createTopic(addresses, TOPIC, { partitions, replicationFactor: 1 });
  const kload = new Kload(kloadProgram(), addresses, READER);
  const narrow = partitions / GROUPS_COUNT;
  for (let first = 0; first < partitions; first += narrow) {
    const load = { topic: TOPIC, records: records / GROUPS_COUNT, bytes: KILO_BYTES };
    await kload.throughput({ ...load, range: { first, count: narrow } }, WRITER);
  }
  const reads = [
    ["oldWide", partitions],
    ["oldNarrow", narrow],
  ] as const;
  for (let round = 1; round <= rounds; round++) {
    for (const [figure, count] of orderOf(reads, round)) {
      await cluster.stopBroker(1);
      await cluster.startBroker(1);
      await settle();
      let seconds = 0;
      for (let first = 0; first < partitions; first += count) {
        seconds += await kload.wholeRead(TOPIC, count * RECORDS_PER_PARTITION, { first, count });
      }
      report(round, { [figure]: (records * KILO_BYTES) / 1e6 / seconds });
    }
  }
  // The last partitions are those whose databases stay open.
  const write = (count: number, all = records): Promise<number> =>
    kload.throughput(
      {
        topic: TOPIC,
        records: all,
        bytes: KILO_BYTES,
        range: { first: partitions - count, count },
      },
      WRITER,
    );
  // The first write after a restart opens every segment once.
  await write(partitions, partitions * BATCH_RECORDS);
  const writes = [
    ["writesWide", partitions],
    ["writesNarrow", narrow],
  ] as const;
  for (let round = 1; round <= rounds; round++) {
    for (const [figure, count] of orderOf(writes, round)) {
      await settle();
      report(round, { [figure]: ((await write(count)) * KILO_BYTES) / 1e6 });
    }
  }
}
