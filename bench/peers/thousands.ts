/** Loads on thousands of busy partitions. Each connection writes to its share of them in turn. */

import { orderOf } from "../in-turn.ts";
import { type Build, startOttla } from "./clusters.ts";
import type { Readings } from "./comparison.ts";
import { createTopic, type Leader, leadersOf } from "./kafka-requests.ts";
import type { Transfer } from "./kload.ts";
import { processorSeconds, residentMegabytes, settle } from "./programs.ts";
import { type Repeated, type Repetition, repeatProduce } from "./repeater.ts";
import type { Measured, SampleOptions, Subject } from "./subject.ts";

export const RECORD_BYTES = 1_024;
const PARTITIONS = 3_000;
/** A producer's request has a batch for each partition that is ready. */
const REQUESTS = { connections: 30, inFlight: 2, requestBatches: 10 } as const;
/** The load of the row `batches`. */
const SINGLE_BATCHES = { connections: 100, inFlight: 2, requestBatches: 1 } as const;
/** Several times the largest journal, so that every log has left it before the first sample. */
const FILLING_BYTES = 1e9;

type Requests = typeof REQUESTS | typeof SINGLE_BATCHES;

/** By topic: the records that it has. */
const written = new Map<string, number>();

/** The topic is never replaced, because a new one would store its first batches only in the journal. */
export async function writeThousands(
  subject: Subject,
  batchRecords: number,
  options: SampleOptions,
): Promise<Measured<Repeated>> {
  const topic = await topicOf(subject, batchRecords, options);
  const load = await loadOf(subject.cluster.addresses, topic, REQUESTS);
  const until = { seconds: options.seconds };
  const measured = await subject.measure(() => repeatProduce({ ...load, batchRecords, until }));
  written.set(topic, (written.get(topic) ?? 0) + measured.result.records);
  return measured;
}

/** Reads all that the writes have left in their topic. */
export async function readThousands(
  subject: Subject,
  batchRecords: number,
  options: SampleOptions,
): Promise<Measured<Transfer>> {
  const topic = await topicOf(subject, batchRecords, options);
  if (!written.has(topic)) await writeThousands(subject, batchRecords, options);
  const records = written.get(topic) as number;
  const range = { first: 0, count: partitionsOf(options) };
  return subject.measure(async () => ({
    records,
    seconds: await subject.kload.wholeRead(topic, records, range),
  }));
}

/** One broker for each number of partitions takes 16 KiB batches. They are sampled in turns. */
export async function partitionsCpu(
  options: SampleOptions & { readonly build: Build; readonly rounds: number },
  report: (round: number, readings: Readings) => void,
): Promise<void> {
  const { build, rounds, scale, seconds } = options;
  const stops: (() => Promise<void>)[] = [];
  const samplers: (() => Promise<Readings>)[] = [];
  try {
    for (const count of [100, 2_000, 10_000] as const) {
      const { addresses, pids: byId, stop } = await startOttla(build, 1);
      stops.push(stop);
      const [topic, pids] = ["thousands", [...byId.values()]];
      const partitions = Math.ceil(count * scale);
      await createTopic(addresses, topic, { partitions, replicationFactor: 1 });
      const load = { ...(await loadOf(addresses, topic, SINGLE_BATCHES)), batchRecords: 16 };
      const passBytes = load.targets.length * load.batchRecords * RECORD_BYTES;
      const requests = Math.ceil((FILLING_BYTES * scale) / passBytes);
      await repeatProduce({ ...load, until: { requests } });
      samplers.push(async () => {
        await repeatProduce({ ...load, until: { seconds: seconds / 2 } });
        await settle();
        const before = processorSeconds(pids);
        const result = await repeatProduce({ ...load, until: { seconds } });
        const megabytes = (result.records * RECORD_BYTES) / 1e6;
        return {
          [`oneBroker${count}`]: megabytes / result.seconds,
          [`oneBrokerCpu${count}`]: (1e3 * (processorSeconds(pids) - before)) / megabytes,
          [`oneBrokerMemory${count}`]: residentMegabytes(pids),
        };
      });
    }
    for (let round = 1; round <= rounds; round++) {
      for (const sample of orderOf(samplers, round)) report(round, await sample());
    }
  } finally {
    await Promise.all(stops.map((stop) => stop()));
  }
}

function partitionsOf({ scale }: SampleOptions): number {
  return Math.ceil(PARTITIONS * scale);
}

function topicOf(subject: Subject, batchRecords: number, options: SampleOptions): Promise<string> {
  return subject.topic(`thousands-${batchRecords}`, { partitions: partitionsOf(options) });
}

async function loadOf(
  addresses: readonly string[],
  topic: string,
  { connections, ...requests }: Requests,
): Promise<Omit<Repetition, "batchRecords" | "until">> {
  const leaders = await leadersOf(addresses, topic);
  const targets = leaders.flatMap((leader) => divided(leader, connections / leaders.length));
  return { topic, targets, valueBytes: RECORD_BYTES, ...requests };
}

function divided({ address, partitions }: Leader, wantedCount: number): readonly Leader[] {
  const length = Math.min(partitions.length, Math.ceil(wantedCount));
  return Array.from({ length }, (_, share) => ({
    address,
    partitions: partitions.filter((_, at) => at % length === share),
  }));
}
