/** `ottla mirror` from three Kafka brokers to three Ottla brokers, against MirrorMaker 2. */
import kafkajs from "kafkajs";
import { Admin, Consumer } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/testing/index.ts";
import { startKafka } from "../../peers/clusters.ts";
import { firstAcknowledgement } from "../../peers/kafka-requests.ts";
import { endOnSignals, outputOf, wait } from "../../peers/programs.ts";
import { launcherOf } from "../../peers/toolchain.ts";
import { type Figure, numberText, quantile } from "../../report.ts";
import { startRelay } from "./relay.ts";
import {
  type Backlog,
  type Copy,
  fill,
  mirrorCommand,
  mirrorMakerCommand,
  type Sites,
  watchCopy,
  whileRunning,
} from "./sites.ts";

const RECORDS = 2_000_000;
const LAG_SECONDS = 15;
const ROUND_TRIP_MS = 50;
/** The launcher's second listener, and the port that it advertises, as distances from the first. */
const [RELAYED_PORTS, RELAY_PORTS] = [10, 20];

export async function mirror(scale: number): Promise<Figure[]> {
  endOnSignals();
  process.env["KAFKA_RELAYED"] = "1";
  const kafka = await startKafka(launcherOf("kafka"));
  try {
    await using ottla = await startCluster({ brokers: 3 });
    await using admin = new Admin({ bootstrapServers: ottla.bootstrapServers });
    await firstAcknowledgement(kafka.addresses);
    return await measure(
      { kafka: kafka.addresses, ottla, admin },
      Math.ceil((RECORDS * scale) / 10) * 10,
    );
  } finally {
    await kafka.stop();
  }
}

async function measure(sites: Sites, records: number): Promise<Figure[]> {
  const tenth = (partitions: number) =>
    fill(sites, { topic: `tenth-${partitions}`, partitions, records: records / 10 });
  const large = await fill(sites, { topic: "large", partitions: 6, records });
  const small = await copy(sites, await tenth(6));
  const ours = await copy(sites, large);
  const usual = await copy(sites, large, await mirrorMakerCommand(sites, "large", 16_384));
  const tuned = await copy(sites, large, await mirrorMakerCommand(sites, "large", 524_288));
  const [near, far] = await overRelays(sites, { ...large, records: records / 2 });
  const hundred = await tenth(100);
  const live = await whileRunning(mirrorCommand(sites, "run", hundred.topic), async (program) => {
    const copied = await watchCopy(sites, hundred, program);
    const lagsMs = await lags(sites, hundred);
    const startMs = performance.now();
    await outputOf(mirrorCommand(sites, "promote", hundred.topic), { timeoutMs: 120_000 });
    return { copied, lagsMs, promoteSeconds: (performance.now() - startMs) / 1e3 };
  });
  const thousand = await copy(sites, await tenth(1_000));
  const ratio = (name: string, field: keyof Copy, one: Copy, other: Copy): Figure => ({
    name: `mirror: ${name}`,
    unit: "x",
    values: [one[field] / other[field]],
    note: `${numberText(one[field])} against ${numberText(other[field])} ${field === "peakMegabytes" ? "MB" : "MB/s"}`,
  });
  return [
    ratio("rate against MirrorMaker 2", "megabytesPerSecond", ours, usual),
    ratio("rate against MirrorMaker 2 with 512 KiB batches", "megabytesPerSecond", ours, tuned),
    ratio("memory against MirrorMaker 2", "peakMegabytes", ours, usual),
    ratio("memory with ten times the data", "peakMegabytes", ours, small),
    ratio("memory with 1,000 partitions against 100", "peakMegabytes", thousand, live.copied),
    ratio(
      `rate with a ${ROUND_TRIP_MS} ms round trip against none`,
      "megabytesPerSecond",
      far,
      near,
    ),
    {
      name: "mirror: lag at 1,000 records/s, p99",
      unit: "ms",
      values: [quantile(live.lagsMs, 0.99)],
    },
    { name: "mirror: promote of 100 partitions", unit: "s", values: [live.promoteSeconds] },
  ];
}

async function copy(
  sites: Sites,
  backlog: Backlog,
  command = mirrorCommand(sites, "run", backlog.topic),
): Promise<Copy> {
  const copied = await whileRunning(command, (program) => watchCopy(sites, backlog, program));
  await sites.admin.deleteTopics([backlog.topic]);
  process.stderr.write(
    `  ${backlog.topic}: ${numberText(copied.megabytesPerSecond)} MB/s, ${numberText(copied.peakMegabytes)} MB\n`,
  );
  return copied;
}

/** All copies pay for the relays' CPU. The first may find cold caches, so the faster of two is the baseline. */
async function overRelays(sites: Sites, backlog: Backlog): Promise<[Copy, Copy]> {
  let delayMs = 0;
  const ports = sites.kafka.map((address) => Number(address.split(":")[1]));
  const relays = await Promise.all(
    ports.map((port) => startRelay(port + RELAY_PORTS, port + RELAYED_PORTS, () => delayMs)),
  );
  const relayed = { ...sites, kafka: ports.map((port) => `127.0.0.1:${port + RELAY_PORTS}`) };
  try {
    const before = await copy(relayed, backlog);
    delayMs = ROUND_TRIP_MS;
    const far = await copy(relayed, backlog);
    delayMs = 0;
    const after = await copy(relayed, backlog);
    return [before.megabytesPerSecond > after.megabytesPerSecond ? before : after, far];
  } finally {
    for (const relay of relays) relay.close();
  }
}

/** Sorted times from when a record is due at Kafka until a consumer has it from Ottla. */
async function lags(
  { kafka, ottla }: Sites,
  { partitions: length, topic }: Backlog,
): Promise<number[]> {
  const client = new kafkajs.Kafka({ brokers: [...kafka], logLevel: kafkajs.logLevel.NOTHING });
  const producer = client.producer();
  await producer.connect();
  await using consumer = new Consumer({ bootstrapServers: ottla.bootstrapServers });
  await consumer.assign(
    Array.from({ length }, (_, partition) => ({ topic, partition, offset: "end" as const })),
  );
  const warmUpCount = 5_000;
  const total = warmUpCount + LAG_SECONDS * 1_000;
  const startMs = performance.now();
  const write = async (): Promise<void> => {
    for (let sent = 0; sent < total; await wait(10)) {
      const due = Math.min(total, Math.ceil(performance.now() - startMs));
      const messages = Array.from({ length: due - sent }, (_, at) => ({
        value: `${sent + at}`.padEnd(100),
      }));
      await producer.send({ topic, messages });
      sent = due;
    }
    await producer.disconnect();
  };
  const lagsMs: number[] = [];
  const read = async (): Promise<void> => {
    for await (const { value } of consumer) {
      const dueMs = Number(Buffer.from(value as Uint8Array).toString());
      if (dueMs >= warmUpCount) lagsMs.push(performance.now() - startMs - dueMs);
      if (lagsMs.length === total - warmUpCount) return;
    }
  };
  await Promise.all([write(), read()]);
  return lagsMs.sort((left, right) => left - right);
}
