/** Kills a partition's leader while a producer writes, then reads every acknowledged record back. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { HttpError } from "../../../api/http/errors.ts";
import { Admin, Consumer, type PartitionDescription, Producer } from "../../../client/index.ts";
import type { BrokerId, Offset } from "../../../core/model/ids.ts";
import type { Failover } from "./contract.ts";

export interface FailoverOptions {
  readonly bootstrapServers: readonly string[];
  readonly topic: string;
  /** Returns the pid. */
  readonly kill: (id: BrokerId) => number;
  readonly signal: AbortSignal;
}

export interface Written {
  readonly offset: Offset;
  readonly value: string;
}

const PARTITION = 0;
/** With fewer, the kill would leave no quorum or too few replicas for acks=all. */
const REPLICAS_MIN = 3;
/** Records written before the kill, and again after it. */
const RECORDS_COUNT = 40;
const PAUSE_MS = 20;
const TIMEOUT_MS = 30_000;

export async function runFailover(options: FailoverOptions): Promise<Failover> {
  const { bootstrapServers, topic } = options;
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(TIMEOUT_MS)]);
  await using admin = new Admin({ bootstrapServers });
  const describe = async (): Promise<PartitionDescription> => {
    const [found] = await admin.describeTopics([topic], { signal });
    return found?.partitions[PARTITION] as PartitionDescription;
  };
  const { isr } = await describe();
  if (isr.length < REPLICAS_MIN) {
    const message = `${topic}-${PARTITION} has ${isr.length} in-sync replicas; killing its leader needs ${REPLICAS_MIN}`;
    throw new HttpError(409, "NOT_ENOUGH_REPLICAS", message);
  }
  const producer = new Producer({ bootstrapServers, clientId: "tour-producer", acks: "all" });
  const run = randomUUID().slice(0, 8);
  const acknowledged: (Written & { readonly atMs: number })[] = [];
  const write = async (): Promise<void> => {
    const value = `${run}-${acknowledged.length}`;
    const { offset } = await producer.send({ topic, partition: PARTITION, value }, { signal });
    acknowledged.push({ offset, value, atMs: performance.now() });
  };
  const writeMany = async (): Promise<void> => {
    for (let count = 0; count < RECORDS_COUNT; count++) {
      await sleep(PAUSE_MS);
      await write();
    }
  };
  try {
    await writeMany();
    const before = await describe();
    // One record is in flight when the leader dies.
    const inFlight = write();
    inFlight.catch(() => undefined);
    const pid = options.kill(before.leader);
    const killedMs = performance.now();
    await inFlight;
    await writeMany();
    const after = await describe();
    const times = acknowledged.map(({ atMs }) => atMs - killedMs);
    return {
      partition: PARTITION,
      killed: { broker: before.leader, pid, leaderEpoch: before.leaderEpoch },
      elected: { broker: after.leader, leaderEpoch: after.leaderEpoch },
      acknowledgedAtMs: times,
      gapMs: Math.max(...times.map((atMs, index) => atMs - (times[index - 1] ?? atMs))),
      ...compare(acknowledged, await readBack({ ...options, signal }, admin, acknowledged)),
    };
  } finally {
    await producer.close({ timeoutMs: 0 });
  }
}

/** Reads up to the partition's own end, so that a lost tail shows as missing records. */
async function readBack(
  { bootstrapServers, signal, topic }: FailoverOptions,
  admin: Admin,
  acknowledged: readonly Written[],
): Promise<readonly Written[]> {
  const target = { topic, partition: PARTITION };
  const first = Math.min(...acknowledged.map(({ offset }) => offset));
  const [end] = await admin.listOffsets([{ ...target, offset: "end" }], { signal });
  const read: Written[] = [];
  if (end === undefined || end.offset <= first) return read;
  await using consumer = new Consumer({ bootstrapServers, clientId: "tour-check" });
  await consumer.assign([{ ...target, offset: first }]);
  for await (const { offset, value } of consumer.messages({ signal })) {
    read.push({ offset, value: String(value) });
    if (offset >= end.offset - 1) break;
  }
  return read;
}

export function compare(
  acknowledged: readonly Written[],
  read: readonly Written[],
): Pick<Failover, "foundCount" | "missingCount" | "duplicatesCount"> {
  const valueAt = new Map(read.map(({ offset, value }) => [offset, value]));
  const foundCount = acknowledged.filter(
    ({ offset, value }) => valueAt.get(offset) === value,
  ).length;
  const own = new Set(acknowledged.map(({ value }) => value));
  const copies = read.map(({ value }) => value).filter((value) => own.has(value));
  return {
    foundCount,
    missingCount: acknowledged.length - foundCount,
    duplicatesCount: copies.length - new Set(copies).size,
  };
}
