/** Everyday loads: small batches from many connections on 100 partitions, and reading them back. */
import { tmpdir } from "node:os";
import { type Build, startOttla } from "./clusters.ts";
import { createTopic, type Leader, leadersOf } from "./kafka-requests.ts";
import type { Transfer } from "./kload.ts";
import { deviceBytes, settle, wait } from "./programs.ts";
import { followLive } from "./readers/live-readers.ts";
import { type Repeated, repeatProduce } from "./repeater.ts";
import type { Measured, SampleOptions, Subject } from "./subject.ts";

const PARTITIONS = 100;
/** A topic is replaced once its samples have written this much, which bounds the disk space. */
const TOPIC_BYTES = 600e6;
/** About 1 GB, so that the part that is still in the journal at either end matters little. */
const DEVICE_BATCHES = 600;
const QUIET_MS = 120_000;

export interface Shape {
  readonly name: string;
  readonly connections: number;
  readonly inFlight: number;
  readonly batchRecords: number;
  readonly valueBytes: number;
  /** Batches per partition before the first sample, so that no sample pays for a new topic. */
  readonly primingBatches: number;
  /** Batches per partition in the topic that is read. */
  readonly backlogBatches: number;
  /** See `followLive`. */
  readonly isFollowed?: boolean;
}

export const BATCHES: Shape = {
  name: "batches",
  connections: 100,
  inFlight: 2,
  batchRecords: 16,
  valueBytes: 1_024,
  primingBatches: 50,
  backlogBatches: 300,
};

export const SINGLES: Shape = {
  name: "singles",
  connections: 200,
  inFlight: 1,
  batchRecords: 1,
  valueBytes: 200,
  primingBatches: 50,
  backlogBatches: 4_000,
};

/**
 * Samples share a topic, so the work that a broker defers is not deleted with each sample. With
 * `isKept`, the next sample is sure to have the same one.
 */
export async function writeSample(
  subject: Subject,
  shape: Shape,
  { seconds, scale }: SampleOptions,
  isKept = false,
): Promise<Measured<Repeated>> {
  const { addresses } = subject.cluster;
  const topic = await subject.topic(shape.name, { partitions: PARTITIONS }, (name) =>
    fill(addresses, name, shape, Math.ceil(shape.primingBatches * scale)),
  );
  const leaders = await leadersOf(addresses, topic);
  const targets = spread(leaders, shape.connections);
  const write = () => repeatProduce({ ...shape, topic, targets, until: { seconds } });
  const measured = await subject.measure(() =>
    shape.isFollowed ? followLive(topic, leaders, write) : write(),
  );
  const mostBytes = isKept ? Number.POSITIVE_INFINITY : TOPIC_BYTES;
  await subject.countBytes(shape.name, measured.result.records * shape.valueBytes, mostBytes);
  return measured;
}

/** A sample of `BATCHES` after two minutes without writes, and the one that follows it. */
export async function burstSamples(
  subject: Subject,
  options: SampleOptions,
): Promise<readonly [first: Measured<Repeated>, next: Measured<Repeated>]> {
  await writeSample(subject, BATCHES, options, true);
  if (!subject.isWarmingUp) await wait(QUIET_MS * options.scale);
  const first = await writeSample(subject, BATCHES, options, true);
  return [first, await writeSample(subject, BATCHES, options)];
}

export async function readSample(
  subject: Subject,
  shape: Shape,
  { seconds, scale }: SampleOptions,
): Promise<Measured<Transfer>> {
  const batches = Math.ceil(shape.backlogBatches * scale);
  const topic = await subject.topic(`read-${shape.name}`, { partitions: PARTITIONS }, (name) =>
    fill(subject.cluster.addresses, name, shape, batches),
  );
  const read = () => subject.kload.readEvenly(topic, PARTITIONS * batches * shape.batchRecords);
  return subject.measure(() => repeatRead(read, seconds));
}

/** Adds up whole reads of a topic for about `seconds`. */
export async function repeatRead(
  read: () => Promise<Transfer>,
  seconds: number,
): Promise<Transfer> {
  const total = { records: 0, seconds: 0 };
  const end = performance.now() + (seconds - 1) * 1_000;
  do {
    const pass = await read();
    total.records += pass.records;
    total.seconds += pass.seconds;
  } while (performance.now() < end);
  return total;
}

/** The bytes that a single broker writes to its device for each byte of the records' values. */
export async function deviceBytesPerByte(build: Build, scale: number): Promise<number> {
  const cluster = await startOttla(build, 1);
  try {
    const topic = "device";
    await createTopic(cluster.addresses, topic, { partitions: PARTITIONS, replicationFactor: 1 });
    const targets = spread(await leadersOf(cluster.addresses, topic), BATCHES.connections);
    const write = async (batches: number) => {
      const until = { requests: Math.ceil(batches * scale) };
      const { records } = await repeatProduce({ ...BATCHES, topic, targets, until });
      await settle();
      return { records, written: deviceBytes(tmpdir()) };
    };
    // The first writes create the journal's files and the databases.
    const before = await write(DEVICE_BATCHES / 5);
    const { records, written } = await write(DEVICE_BATCHES);
    return (written - before.written) / (records * BATCHES.valueBytes);
  } finally {
    await cluster.stop();
  }
}

/** Gives each connection one partition, and each partition the same number of connections. */
export function spread(leaders: readonly Leader[], connections: number): readonly Leader[] {
  const all = leaders.flatMap(({ address, partitions }) =>
    partitions.map((partition) => ({ address, partitions: [partition] })),
  );
  return Array.from({ length: connections }, (_, index) => all[index % all.length] as Leader);
}

/** Stores the same batches as a sample, but sooner: a request has all partitions of its leader. */
async function fill(
  addresses: readonly string[],
  topic: string,
  shape: Shape,
  requests: number,
): Promise<void> {
  const targets = await leadersOf(addresses, topic);
  // Kafka handles one request of a connection at a time, so each leader gets several connections.
  const copies = [10, 5, 2].find((count) => requests % count === 0) ?? 1;
  await repeatProduce({
    ...shape,
    topic,
    targets: targets.flatMap((target) => new Array<Leader>(copies).fill(target)),
    inFlight: 1,
    until: { requests: requests / copies },
  });
}
