/**
 * What the log cleaner takes: a log cleaned at full speed by a process that does nothing else; and
 * how much longer a produce request takes while the brokers clean beside it, all three at once.
 */
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Admin, Producer } from "../../src/client/index.ts";
import { NODE_FLAGS } from "../../src/main/node-flags.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { type Figure, quantile } from "../report.ts";
import { type CleanerRun, KEYS_COUNT, VALUE_BYTES } from "./cleaner-run.ts";
import { until } from "./members.ts";

const MANY_KEYS_COUNT = 20_000_000;
const RECORDS_PER_SECOND = 1_000;
const WARM_UP_SECONDS = 15;
const ALONE_SECONDS = 10;
const PARTITIONS = 6;
const SEGMENT_BYTES = 4 * 1024 * 1024;
/** Of the records that are cleaned by a process alone: a machine at work cleans slowly. */
const BESIDE_SHARE = 0.25;
const IN_FLIGHT_COUNT = 20_000;
const POLL_MS = 250;

interface Beside {
  readonly aloneMs: number;
  readonly besideMs: number;
  readonly megabytesPerSecond: number;
}

export async function cleaner(runs: number, recordsCount: number): Promise<Figure[]> {
  const results: CleanerRun[] = [];
  for (let run = 0; run < runs; run++)
    results.push(await alone("cleaner-process.js", recordsCount));
  const beside: Beside[] = [];
  const besideCount = recordsCount * BESIDE_SHARE;
  for (let run = 0; run < runs; run++) beside.push(await besideProduce(besideCount));
  const note = `${recordsCount / 1e6} million records of ${VALUE_BYTES} bytes over ${KEYS_COUNT} keys`;
  return [
    {
      name: "log cleaned",
      unit: "MB/s",
      values: results.map(({ megabytesPerSecond }) => megabytesPerSecond),
      note,
    },
    {
      name: "log cleaned, per CPU time",
      unit: "MB/core-s",
      values: results.map(({ megabytesPerCpuSecond }) => megabytesPerCpuSecond),
    },
    {
      name: "log size after cleaning, relative to its live records",
      unit: "x",
      values: results.map(({ sizeRatio }) => sizeRatio),
    },
    {
      name: "produce at 1,000 records/s, p99",
      unit: "ms",
      values: beside.map(({ aloneMs }) => aloneMs),
    },
    {
      name: "produce p99 while three brokers clean",
      unit: "ms",
      values: beside.map(({ besideMs }) => besideMs),
    },
    {
      name: "ratio of produce p99 with cleaning to without",
      unit: "x",
      values: beside.map(({ aloneMs, besideMs }) => besideMs / aloneMs),
    },
    {
      name: "cleaning rate per broker under load",
      unit: "MB/s",
      values: beside.map(({ megabytesPerSecond }) => megabytesPerSecond),
    },
  ];
}

/** Compacts a tenth of the keys too, to show how the cost grows. */
export async function cleanerKeys(scale: number): Promise<Figure[]> {
  const run = (share: number): Promise<Figure[]> =>
    alone("cleaner-keys-process.js", MANY_KEYS_COUNT * share);
  return [...(await run(scale / 10)), ...(await run(scale))];
}

/** Runs a program, named relative to this file, with a broker's flags. Returns the JSON that it prints. */
export async function alone<Result>(file: string, ...numbers: number[]): Promise<Result> {
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...NODE_FLAGS,
    fileURLToPath(new URL(file, import.meta.url)),
    ...numbers.map(String),
  ]);
  return JSON.parse(stdout) as Result;
}

async function besideProduce(recordsCount: number): Promise<Beside> {
  await using cluster = await startCluster({
    brokers: 3,
    properties: { "log.cleaner.backoff.ms": "100" },
  });
  const { bootstrapServers } = cluster;
  await using admin = new Admin({ bootstrapServers });
  const configs = {
    "cleanup.policy": "compact",
    "min.cleanable.dirty.ratio": 1,
    "segment.bytes": SEGMENT_BYTES,
  };
  await admin.createTopics([
    { name: "dirty", partitions: 1, replicationFactor: 3, configs },
    { name: "beside", partitions: PARTITIONS, replicationFactor: 3 },
  ]);
  const megabytes = await fill(cluster, recordsCount);
  await using producer = new Producer({ bootstrapServers, lingerMs: 0 });
  await produceWhile(producer, sleep(WARM_UP_SECONDS * 1_000));
  const before = await produceWhile(producer, sleep(ALONE_SECONDS * 1_000));
  const began = performance.now();
  const changes = [{ key: "min.cleanable.dirty.ratio", operation: "set", value: 0.01 }] as const;
  await admin.alterConfigs([{ type: "topic", name: "dirty", changes }], { confirm: true });
  // Until the first of the three is done: the others are not at it much longer.
  const meanwhile = await produceWhile(producer, aBrokerHasCleaned(cluster));
  const seconds = (performance.now() - began) / 1_000;
  return {
    aloneMs: quantile(before, 0.99),
    besideMs: quantile(meanwhile, 0.99),
    megabytesPerSecond: megabytes / seconds,
  };
}

/** Returns the megabytes of one replica. */
async function fill(cluster: Cluster, recordsCount: number): Promise<number> {
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  const value = new Uint8Array(VALUE_BYTES).fill(120);
  const pending = new Set<Promise<unknown>>();
  for (let number = 0; number < recordsCount; number++) {
    const key = `key-${(Math.imul(number, 2_654_435_761) >>> 0) % KEYS_COUNT}`;
    const sent = producer.send({ topic: "dirty", key, value }).finally(() => pending.delete(sent));
    pending.add(sent);
    if (pending.size >= IN_FLIGHT_COUNT) await Promise.race(pending);
  }
  await Promise.all(pending);
  const [bytes] = await metric(cluster, /^kafka_log_log_size\{[^}]*topic="dirty"[^}]*\} (\S+)/m);
  return (bytes ?? Number.NaN) / 1e6;
}

/** By their logs: a scrape of all metrics costs a broker more than the cleaning does meanwhile. */
async function aBrokerHasCleaned(cluster: Cluster): Promise<void> {
  await until("a broker has cleaned", async () => {
    await sleep(POLL_MS);
    return cluster.brokerIds.some((id) => cluster.logOf(id).includes('"message":"log cleaned"'));
  });
}

/** Of each broker. */
function metric(cluster: Cluster, line: RegExp): Promise<readonly number[]> {
  return Promise.all(
    cluster.brokerIds.map(async (id) => {
      const url = `http://127.0.0.1:${cluster.portsOf(id).httpPort}/metrics`;
      return Number(line.exec(await (await fetch(url)).text())?.[1]);
    }),
  );
}

/** Sorted milliseconds from when each record was due to its acknowledgement. */
async function produceWhile(producer: Producer, other: Promise<void>): Promise<readonly number[]> {
  let isOver = false;
  const over = other.finally(() => {
    isOver = true;
  });
  const latencies: number[] = [];
  const failures: unknown[] = [];
  const began = performance.now();
  let sent = 0;
  for (; !isOver; await sleep(1)) {
    const dueCount = (performance.now() - began) * (RECORDS_PER_SECOND / 1_000);
    for (; sent < dueCount; sent++) {
      const dueMs = began + sent * (1_000 / RECORDS_PER_SECOND);
      const value = new Uint8Array(VALUE_BYTES);
      producer.send({ topic: "beside", partition: sent % PARTITIONS, value }).then(
        () => latencies.push(performance.now() - dueMs),
        (error: unknown) => failures.push(error),
      );
    }
  }
  await over;
  await until("all is acknowledged", () => latencies.length + failures.length === sent);
  if (failures.length > 0) throw failures[0];
  return latencies.sort((left, right) => left - right);
}
