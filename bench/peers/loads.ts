/** The loads that run on a warm cluster. One call takes one sample. */

import { natsLoad } from "./clusters.ts";
import type { Readings, Side } from "./comparison.ts";
import { BATCHES, burstSamples, readSample, repeatRead, SINGLES, writeSample } from "./everyday.ts";
import { type Latency, latencyOf, type Transfer, transferOf } from "./kload.ts";
import { grpcReadersSample, readersSample, VALUE_BYTES } from "./readers/backlog-readers.ts";
import type { Measured, SampleOptions, Subject } from "./subject.ts";
import { RECORD_BYTES, readThousands, writeThousands } from "./thousands.ts";

export const KILO_BYTES = 1_024;
const SMALL_BYTES = 100;
const BACKLOG_RECORDS = 600_000;
const WIDE = { partitions: 100 } as const;
/** Rare pauses need longer samples than the other loads. */
const STALLS = { factor: 4, mostSeconds: 60 } as const;
const NEVER = "9223372036854775807";

export interface Load {
  readonly sides: readonly Side[];
  readonly needsJava?: true;
  /** No short run of the load precedes a sample. */
  readonly isUnprimed?: true;
  /** The first reading is the one that the warm-up watches. */
  sample(subject: Subject, options: SampleOptions): Promise<Readings>;
}

const OTTLA: readonly Side[] = ["ottla", "baseline"];
const KAFKA_PROTOCOL: readonly Side[] = [...OTTLA, "kafka"];
const ALL: readonly Side[] = [...KAFKA_PROTOCOL, "nats", "natsSync"];

/** In the order of a round. Figures that are compared with each other are neighbors. */
export const LOADS = {
  "latency-200": {
    sides: KAFKA_PROTOCOL,
    async sample(subject, { seconds }) {
      const [slowP50, slowP99, slowCpu] = await latency(subject, 200, seconds);
      return { slowP50, slowP99, slowCpu };
    },
  },
  "latency-1000": {
    sides: ALL,
    async sample(subject, { seconds }) {
      const [steadyP50, steadyP99, steadyCpu] = await latency(subject, 1_000, seconds);
      return { steadyP50, steadyP99, steadyCpu };
    },
  },
  stalls: {
    sides: [...OTTLA, "natsSync"],
    async sample(subject, { seconds }) {
      const [longP50, longP99, , longP999, longMax] = await latency(
        subject,
        1_000,
        subject.isWarmingUp ? seconds : Math.min(STALLS.factor * seconds, STALLS.mostSeconds),
      );
      return { longP50, longP99, longP999, longMax };
    },
  },
  wide: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, { seconds }) {
      const topic = await subject.topic("wide", WIDE);
      const measured = await subject.measure(() => subject.kload.latency(topic, 1_000, seconds));
      const [wideP50, wideP99, wideCpu] = latencyFigures(measured);
      return { wideP50, wideP99, wideCpu };
    },
  },
  "wide-java": {
    sides: KAFKA_PROTOCOL,
    needsJava: true,
    async sample(subject, { seconds }) {
      const topic = await subject.topic("wide", WIDE);
      const load = () => subject.java("keyed", topic, seconds, 1_000).then(latencyOf);
      const [javaWideP50, javaWideP99, javaWideCpu] = latencyFigures(await subject.measure(load));
      return { javaWideP50, javaWideP99, javaWideCpu };
    },
  },
  "transactions-1": {
    sides: KAFKA_PROTOCOL,
    needsJava: true,
    sample: async (subject, { seconds }) => ({ commits1: await commits(subject, 1, seconds) }),
  },
  "transactions-8": {
    sides: KAFKA_PROTOCOL,
    needsJava: true,
    sample: async (subject, { seconds }) => ({ commits8: await commits(subject, 8, seconds) }),
  },
  batches: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const measured = await writeSample(subject, BATCHES, options);
      const [batches, batchesCpu] = transferFigures(measured, BATCHES.valueBytes);
      return {
        batches,
        batchesCpu,
        batchesMemory: measured.peakMegabytes,
      };
    },
  },
  burst: {
    sides: KAFKA_PROTOCOL,
    isUnprimed: true,
    async sample(subject, options) {
      const [first, next] = await burstSamples(subject, options);
      const [burst, burstCpu] = transferFigures(first, BATCHES.valueBytes);
      const [, awakeCpu] = transferFigures(next, BATCHES.valueBytes);
      const [burstP99, awakeP99] = [first.result.p99Ms, next.result.p99Ms];
      return { burst, burstCpu, burstP99, awakeCpu, awakeP99 };
    },
  },
  live: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const measured = await writeSample(subject, { ...BATCHES, isFollowed: true }, options);
      const [live, liveCpu] = transferFigures(measured, BATCHES.valueBytes);
      return { live, liveCpu };
    },
  },
  singles: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const measured = await writeSample(subject, SINGLES, options);
      const [singles, singlesCpu] = recordFigures(measured);
      return { singles, singlesCpu };
    },
  },
  "read-batches": {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const [readBatches, readBatchesCpu] = recordFigures(
        await readSample(subject, BATCHES, options),
      );
      return { readBatches, readBatchesCpu };
    },
  },
  "read-singles": {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const [readSingles, readSinglesCpu] = recordFigures(
        await readSample(subject, SINGLES, options),
      );
      return { readSingles, readSinglesCpu };
    },
  },
  "thousands-16k": thousandsWrite(16),
  "thousands-1k": thousandsWrite(1),
  "read-thousands-16k": thousandsRead(16),
  "read-thousands-1k": thousandsRead(1),
  backlog: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, { seconds, scale }) {
      const records = Math.ceil(BACKLOG_RECORDS * scale);
      const topic = await subject.topic("backlog", {}, (name) =>
        subject.kload.throughput({ topic: name, records, bytes: KILO_BYTES }),
      );
      const read = () => subject.kload.consume(topic, records);
      const measured = await subject.measure(() => repeatRead(read, seconds));
      const [backlog, backlogCpu, backlogLoop] = transferFigures(measured, KILO_BYTES);
      return { backlog, backlogCpu, backlogLoop };
    },
  },
  readers: {
    sides: [...KAFKA_PROTOCOL, "sendfile"],
    async sample(subject, options) {
      const measured = await readersSample(subject, options);
      const [readers, readersCpu, readersLoop] = transferFigures(measured, VALUE_BYTES);
      const { peakMegabytes: readersMemory, result } = measured;
      if (subject.side === "sendfile")
        return { sendfileReaders: readers, sendfileWrite: result.writeMs };
      return { readers, readersWrite: result.writeMs, readersCpu, readersLoop, readersMemory };
    },
  },
  "readers-grpc": {
    sides: OTTLA,
    async sample(subject, options) {
      const measured = await grpcReadersSample(subject, options);
      const [grpcReaders, grpcReadersCpu] = transferFigures(measured, VALUE_BYTES);
      return { grpcReaders, grpcReadersCpu, grpcReadersMemory: measured.peakMegabytes };
    },
  },
  small: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, { seconds }) {
      const measured = await bulk(subject, SMALL_BYTES, seconds);
      const [, smallCpu] = transferFigures(measured, SMALL_BYTES);
      return { small: measured.result.records / measured.result.seconds, smallCpu };
    },
  },
  bulk: {
    sides: ALL,
    async sample(subject, { seconds }) {
      const measured = await bulk(subject, KILO_BYTES, seconds);
      const [kilo, kiloCpu, kiloLoop] = transferFigures(measured, KILO_BYTES);
      return { kilo, kiloCpu, kiloLoop, loadedMemory: measured.peakMegabytes };
    },
  },
  "bulk-java": {
    sides: KAFKA_PROTOCOL,
    needsJava: true,
    async sample(subject, { seconds }) {
      const [javaKilo, javaKiloCpu] = await javaBulk(subject, seconds, 0);
      return { javaKilo, javaKiloCpu };
    },
  },
  "bulk-transactions": {
    sides: OTTLA,
    needsJava: true,
    async sample(subject, { seconds }) {
      const [transactionalKilo] = await javaBulk(subject, seconds, 100);
      return { transactionalKilo };
    },
  },
  flush: {
    sides: KAFKA_PROTOCOL,
    async sample(subject, { seconds }) {
      const rateWith = async (messages: string) => {
        const measured = await bulk(subject, KILO_BYTES, seconds, { "flush.messages": messages });
        return transferFigures(measured, KILO_BYTES)[0];
      };
      return { kiloFlush: await rateWith("1"), kiloNoFlush: await rateWith(NEVER) };
    },
  },
} satisfies Readonly<Record<string, Load>>;
export type LoadName = keyof typeof LOADS;

function thousandsWrite(kibibytes: 1 | 16): Load {
  return {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const measured = await writeThousands(subject, kibibytes, options);
      const [rate, cpu] = transferFigures(measured, RECORD_BYTES);
      return { [`thousands${kibibytes}`]: rate, [`thousandsCpu${kibibytes}`]: cpu };
    },
  };
}

function thousandsRead(kibibytes: 1 | 16): Load {
  return {
    sides: KAFKA_PROTOCOL,
    async sample(subject, options) {
      const measured = await readThousands(subject, kibibytes, options);
      const [rate, cpu] = transferFigures(measured, RECORD_BYTES);
      return { [`readThousands${kibibytes}`]: rate, [`readThousandsCpu${kibibytes}`]: cpu };
    },
  };
}

function bulk(
  subject: Subject,
  bytes: number,
  seconds: number,
  configs: Readonly<Record<string, string>> = {},
): Promise<Measured<Transfer>> {
  if (isNats(subject)) return onNats(subject, ["throughput", seconds, bytes], transferOf);
  return subject.withTopic({ configs }, (topic) =>
    subject.measure(() => subject.kload.bulk(topic, bytes, seconds)),
  );
}

/** With `commitMs` 0 the producer is idempotent, without transactions. */
function javaBulk(subject: Subject, seconds: number, commitMs: number) {
  return subject.withTopic({}, async (topic) => {
    const load = () => subject.java("bulk", topic, seconds, commitMs).then(transferOf);
    return transferFigures(await subject.measure(load), KILO_BYTES);
  });
}

async function latency(subject: Subject, rate: number, seconds: number) {
  if (isNats(subject)) {
    return latencyFigures(
      await onNats(subject, ["latency", seconds, SMALL_BYTES, rate], latencyOf),
    );
  }
  const topic = await subject.topic("latency", {});
  return latencyFigures(await subject.measure(() => subject.kload.latency(topic, rate, seconds)));
}

async function commits(subject: Subject, producers: number, seconds: number): Promise<number> {
  const topic = await subject.topic("transactions", { partitions: 3 });
  const load = () => subject.java("transactions", topic, seconds, producers).then(transferOf);
  const { result } = await subject.measure(load);
  return result.records / result.seconds;
}

function isNats({ side }: Subject): boolean {
  return side === "nats" || side === "natsSync";
}

function onNats<Result>(
  subject: Subject,
  command: readonly (string | number)[],
  parse: (output: string) => Result,
): Promise<Measured<Result>> {
  const launcher = subject.generators.nats as string;
  return subject.measure(() =>
    natsLoad(launcher, subject.side === "natsSync", command).then(parse),
  );
}

export function transferFigures(
  { result, cpuSeconds, loopSeconds }: Measured<Transfer>,
  bytes: number,
): readonly [megabytesPerSecond: number, cpuSecondsPerGigabyte: number, onEventLoops: number] {
  const megabytes = (result.records * bytes) / 1e6;
  return [
    megabytes / result.seconds,
    cpuSeconds / (megabytes / 1e3),
    loopSeconds / (megabytes / 1e3),
  ];
}

function recordFigures({
  result,
  cpuSeconds,
}: Measured<Transfer>): readonly [recordsPerSecond: number, cpuMicrosecondsPerRecord: number] {
  return [result.records / result.seconds, (cpuSeconds * 1e6) / result.records];
}

function latencyFigures({
  result,
  cpuSeconds,
}: Measured<Latency>): readonly [
  p50: number,
  p99: number,
  cpuMsPerRecord: number,
  p999: number,
  max: number,
] {
  return [result.p50, result.p99, (cpuSeconds * 1e3) / result.records, result.p999, result.max];
}
