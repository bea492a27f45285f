/**
 * The figures, their targets, and the ratios between two clusters. The range of a ratio comes from
 * each round's pair of samples, because the machine drifts between rounds.
 */
import { type Summary, summarize } from "../report.ts";

/** A cluster in one configuration. */
export const SIDES = {
  ottla: "Ottla",
  sendfile: "Ottla with sendfile",
  baseline: "baseline",
  kafka: "Kafka",
  nats: "NATS",
  natsSync: "NATS with fsync",
} as const;
export type Side = keyof typeof SIDES;

interface FigureInfo {
  readonly title: string;
  readonly unit: string;
  /** Whether a higher value is better. */
  readonly more: boolean;
}

const higher = (title: string, unit: string): FigureInfo => ({ title, unit, more: true });
const lower = (title: string, unit: string): FigureInfo => ({ title, unit, more: false });

export const FIGURES = {
  batches: higher("writing 16 KiB batches", "MB/s"),
  batchesCpu: lower("writing 16 KiB batches, brokers' CPU", "s/GB"),
  batchesMemory: lower("writing 16 KiB batches, memory", "MB"),
  burst: higher("writing 16 KiB batches after a pause", "MB/s"),
  burstCpu: lower("after a pause, brokers' CPU", "s/GB"),
  burstP99: lower("after a pause, p99", "ms"),
  awakeCpu: lower("the next sample, brokers' CPU", "s/GB"),
  awakeP99: lower("the next sample, p99", "ms"),
  thousands16: higher("3,000 partitions, writing 16 KiB batches", "MB/s"),
  thousandsCpu16: lower("3,000 partitions, writing 16 KiB batches, brokers' CPU", "s/GB"),
  thousands1: higher("3,000 partitions, writing 1 KiB batches", "MB/s"),
  thousandsCpu1: lower("3,000 partitions, writing 1 KiB batches, brokers' CPU", "s/GB"),
  readThousands16: higher("3,000 partitions, reading 16 KiB batches", "MB/s"),
  readThousandsCpu16: lower("3,000 partitions, reading 16 KiB batches, brokers' CPU", "s/GB"),
  readThousands1: higher("3,000 partitions, reading 1 KiB batches", "MB/s"),
  readThousandsCpu1: lower("3,000 partitions, reading 1 KiB batches, brokers' CPU", "s/GB"),
  oneBroker100: higher("one broker, 100 partitions", "MB/s"),
  oneBrokerCpu100: lower("one broker, 100 partitions, CPU", "s/GB"),
  oneBrokerMemory100: lower("one broker, 100 partitions, memory", "MB"),
  oneBroker2000: higher("one broker, 2,000 partitions", "MB/s"),
  oneBrokerCpu2000: lower("one broker, 2,000 partitions, CPU", "s/GB"),
  oneBrokerMemory2000: lower("one broker, 2,000 partitions, memory", "MB"),
  oneBroker10000: higher("one broker, 10,000 partitions", "MB/s"),
  oneBrokerCpu10000: lower("one broker, 10,000 partitions, CPU", "s/GB"),
  oneBrokerMemory10000: lower("one broker, 10,000 partitions, memory", "MB"),
  live: higher("16 KiB batches with ten live groups", "MB/s"),
  liveCpu: lower("16 KiB batches with ten live groups, brokers' CPU", "s/GB"),
  singles: higher("writing single records", "records/s"),
  singlesCpu: lower("writing single records, brokers' CPU", "µs/record"),
  readBatches: higher("reading 16 KiB batches", "records/s"),
  readBatchesCpu: lower("reading 16 KiB batches, brokers' CPU", "µs/record"),
  readSingles: higher("reading single records", "records/s"),
  readSinglesCpu: lower("reading single records, brokers' CPU", "µs/record"),
  deviceBytes: lower("16 KiB batches, writes to the device", "bytes/byte"),
  kilo: higher("1 KiB bulk", "MB/s"),
  kiloCpu: lower("1 KiB bulk, brokers' CPU", "s/GB"),
  kiloLoop: lower("1 KiB bulk, event loops' CPU", "s/GB"),
  loadedMemory: lower("memory under load", "MB"),
  kiloFlush: higher("1 KiB bulk, fsync on both", "MB/s"),
  kiloNoFlush: higher("1 KiB bulk, fsync on neither", "MB/s"),
  javaKilo: higher("1 KiB bulk, Java", "MB/s"),
  javaKiloCpu: lower("1 KiB bulk, Java, brokers' CPU", "s/GB"),
  small: higher("100 B bulk", "records/s"),
  smallCpu: lower("100 B bulk, brokers' CPU", "s/GB"),
  backlog: higher("reading a backlog", "MB/s"),
  backlogCpu: lower("reading a backlog, brokers' CPU", "s/GB"),
  backlogLoop: lower("reading a backlog, event loops' CPU", "s/GB"),
  readers: higher("40 backlog readers", "MB/s"),
  readersWrite: lower("40 backlog readers, median write", "ms"),
  readersCpu: lower("40 backlog readers, brokers' CPU", "s/GB"),
  readersLoop: lower("40 backlog readers, event loops' CPU", "s/GB"),
  readersMemory: lower("40 backlog readers, memory", "MB"),
  sendfileReaders: higher("40 backlog readers with sendfile", "MB/s"),
  sendfileWrite: lower("40 backlog readers with sendfile, median write", "ms"),
  grpcReaders: higher("40 gRPC readers", "MB/s"),
  grpcReadersCpu: lower("40 gRPC readers, brokers' CPU", "s/GB"),
  grpcReadersMemory: lower("40 gRPC readers, memory", "MB"),
  tlsReaders: higher("40 TLS readers", "MB/s"),
  tlsReadersPerCpu: higher("40 TLS readers, per second of the brokers' CPU", "MB"),
  oldWide: higher("old data, 3,000 partitions at once", "MB/s"),
  oldNarrow: higher("old data, 300 partitions at a time", "MB/s"),
  writesWide: higher("64 KiB writes, 3,000 partitions", "MB/s"),
  writesNarrow: higher("64 KiB writes, 300 partitions", "MB/s"),
  longP50: lower("1,000 records/s, long sample, p50", "ms"),
  longP99: lower("1,000 records/s, long sample, p99", "ms"),
  longP999: lower("1,000 records/s, long sample, p99.9", "ms"),
  longMax: lower("1,000 records/s, long sample, maximum", "ms"),
  clusterStart: lower("startCluster with three brokers", "s"),
  slowP50: lower("200 records/s, p50", "ms"),
  slowP99: lower("200 records/s, p99", "ms"),
  slowCpu: lower("200 records/s, brokers' CPU", "ms/record"),
  steadyP50: lower("1,000 records/s, p50", "ms"),
  steadyP99: lower("1,000 records/s, p99", "ms"),
  steadyCpu: lower("1,000 records/s, brokers' CPU", "ms/record"),
  wideP50: lower("100 partitions, p50", "ms"),
  wideP99: lower("100 partitions, p99", "ms"),
  wideCpu: lower("100 partitions, brokers' CPU", "ms/record"),
  javaWideP50: lower("100 partitions, Java, p50", "ms"),
  javaWideP99: lower("100 partitions, Java, p99", "ms"),
  javaWideCpu: lower("100 partitions, Java, brokers' CPU", "ms/record"),
  commits1: higher("transactions, 1 producer", "commits/s"),
  commits8: higher("transactions, 8 producers", "commits/s"),
  transactionalKilo: higher("commit every 100 ms", "MB/s"),
  coordinatorGap: lower("kill -9 of the coordinator, next commit", "s"),
  gap: lower("kill -9 of a leader, longest gap", "s"),
  start: lower("start to first acknowledgement", "s"),
  idle: lower("memory after start", "MB"),
  first300: lower("300 partitions, first writes", "s"),
  round300: lower("300 partitions, round of writes", "s"),
  memory300: lower("300 partitions, peak memory", "MB"),
  restart300: lower("300 partitions, restart", "s"),
  after300: lower("300 partitions, writes after restart", "s"),
  first3000: lower("3,000 partitions, first writes", "s"),
  round3000: lower("3,000 partitions, round of writes", "s"),
  memory3000: lower("3,000 partitions, peak memory", "MB"),
  restart3000: lower("3,000 partitions, restart", "s"),
  after3000: lower("3,000 partitions, writes after restart", "s"),
  first10000: lower("10,000 partitions, first writes", "s"),
  round10000: lower("10,000 partitions, round of writes", "s"),
  memory10000: lower("10,000 partitions, peak memory", "MB"),
  httpStart: lower("unused HTTP APIs, added start time", "ms"),
  httpMemory: lower("unused HTTP APIs, added memory", "MB"),
  secureKilo: higher("1 KiB bulk, TLS and ACLs", "MB/s"),
  secureKiloCpu: lower("1 KiB bulk, TLS and ACLs, brokers' CPU", "s/GB"),
  secureKiloLoop: lower("1 KiB bulk, TLS and ACLs, event loops' CPU", "s/GB"),
  secureGap: lower("kill -9 of a leader, TLS and ACLs", "s"),
  joinSettle: lower("a member joins 50, time to settle", "s"),
  joinPause: lower("a member joins 50, longest delay of the partitions that stay", "ms"),
  shareRate: higher("8 share workers, Java", "records/s"),
  queueRate: higher("8 share workers, SDK in one process", "records/s"),
  assignmentStall: lower("10,000 partitions to 1,000 members, longest stall", "ms"),
} as const;
export type FigureName = keyof typeof FIGURES;

/** Values in each figure's unit. */
export type Readings = Partial<Record<FigureName, number>>;

export interface Sample {
  readonly side: Side;
  readonly figure: FigureName;
  /** Starts at 1. */
  readonly round: number;
  readonly value: number;
  /** The load generator's part of the CPU time that it and the brokers used. */
  readonly generatorShare?: number | undefined;
}

export type SampleSummary = Summary & Pick<Sample, "generatorShare">;

export function summaryOf(samples: readonly Sample[]): SampleSummary {
  const summary = summarize(samples.map(({ value }) => value));
  const shares = samples.flatMap(({ generatorShare }) => generatorShare ?? []);
  return shares.length === 0 ? summary : { ...summary, generatorShare: summarize(shares).median };
}

/** A figure of Ottla, and what it is divided by. */
export interface Comparison {
  readonly figure: FigureName;
  /** Undefined if the figure stands alone. */
  readonly theirs?: Side;
  /** Default: the same figure. */
  readonly theirFigure?: FigureName;
  /** For the ratio, or for the value of a figure that stands alone. */
  readonly target?: number;
}

/** The rows of the comparison table. */
export const COMPARISONS: readonly Comparison[] = [
  { figure: "batches", theirs: "kafka", target: 0.8 },
  { figure: "singles", theirs: "kafka", target: 1.3 },
  { figure: "readBatches", theirs: "kafka", target: 0.7 },
  { figure: "readSingles", theirs: "kafka", target: 0.7 },
  { figure: "thousands16", theirs: "kafka", target: 1 },
  { figure: "thousands1", theirs: "kafka", target: 1 },
  { figure: "readThousands16", theirs: "kafka", target: 0.8 },
  { figure: "readThousands1", theirs: "kafka", target: 0.8 },
  { figure: "oneBrokerCpu2000", theirs: "ottla", theirFigure: "oneBrokerCpu100", target: 2 },
  { figure: "oneBrokerCpu10000", theirs: "ottla", theirFigure: "oneBrokerCpu100" },
  { figure: "oneBrokerMemory2000" },
  { figure: "oneBrokerMemory10000" },
  { figure: "burst", theirs: "kafka" },
  { figure: "burstCpu", theirs: "ottla", theirFigure: "awakeCpu", target: 1.3 },
  { figure: "burstP99", theirs: "ottla", theirFigure: "awakeP99", target: 2 },
  { figure: "deviceBytes", target: 2.2 },
  { figure: "kilo", theirs: "kafka", target: 1.25 },
  { figure: "small", theirs: "kafka", target: 1.2 },
  { figure: "backlog", theirs: "kafka", target: 0.9 },
  { figure: "readers", theirs: "kafka", target: 0.5 },
  { figure: "readersWrite", theirs: "kafka", target: 1 },
  { figure: "sendfileReaders", theirs: "kafka", theirFigure: "readers", target: 0.7 },
  { figure: "sendfileWrite", theirs: "kafka", theirFigure: "readersWrite", target: 1 },
  { figure: "live", theirs: "kafka", target: 1 },
  { figure: "tlsReadersPerCpu", theirs: "kafka", target: 1 },
  { figure: "tlsReaders", theirs: "kafka" },
  { figure: "grpcReaders" },
  { figure: "kiloLoop" },
  { figure: "secureKiloLoop" },
  { figure: "oldWide", theirs: "ottla", theirFigure: "oldNarrow", target: 0.7 },
  { figure: "writesWide", theirs: "ottla", theirFigure: "writesNarrow" },
  { figure: "clusterStart" },
  { figure: "longP50", theirs: "natsSync" },
  { figure: "longP99", theirs: "natsSync", target: 1 },
  { figure: "longP999", theirs: "natsSync", target: 1 },
  { figure: "longMax", theirs: "natsSync" },
  { figure: "slowCpu", theirs: "kafka", target: 0.6 },
  { figure: "steadyP99", theirs: "natsSync", target: 1 },
  { figure: "wideP99", theirs: "ottla", theirFigure: "steadyP99", target: 1.5 },
  { figure: "round3000", theirs: "ottla", theirFigure: "round300", target: 8 },
  { figure: "restart3000", theirs: "ottla", theirFigure: "restart300", target: 3 },
  { figure: "loadedMemory", theirs: "kafka", target: 0.25 },
  { figure: "commits1", theirs: "kafka", target: 1 },
  { figure: "commits8", theirs: "kafka", target: 1 },
  { figure: "transactionalKilo", theirs: "ottla", theirFigure: "javaKilo", target: 0.9 },
  { figure: "coordinatorGap", target: 1.5 },
  { figure: "httpStart", target: 20 },
  { figure: "httpMemory", target: 2 },
  { figure: "secureKilo", theirs: "kafka", target: 1 },
  { figure: "secureGap", target: 1 },
  { figure: "joinSettle", theirs: "kafka", target: 0.5 },
  { figure: "shareRate", theirs: "kafka", target: 1 },
  { figure: "assignmentStall", target: 50 },
  { figure: "joinPause", theirs: "kafka" },
  { figure: "queueRate" },
  { figure: "secureKiloCpu", theirs: "kafka" },
  { figure: "first3000" },
  { figure: "first10000" },
  { figure: "round10000", theirs: "ottla", theirFigure: "round3000", target: 5 },
  { figure: "memory10000" },
  { figure: "javaKilo", theirs: "kafka" },
  { figure: "kiloFlush", theirs: "kafka" },
  { figure: "kiloNoFlush", theirs: "kafka" },
  { figure: "kilo", theirs: "nats" },
  { figure: "kilo", theirs: "natsSync" },
  { figure: "batchesCpu", theirs: "kafka" },
  { figure: "batchesMemory", theirs: "kafka" },
  { figure: "singlesCpu", theirs: "kafka" },
  { figure: "readBatchesCpu", theirs: "kafka" },
  { figure: "readSinglesCpu", theirs: "kafka" },
  { figure: "kiloCpu", theirs: "kafka" },
  { figure: "backlogCpu", theirs: "kafka" },
  { figure: "readersCpu", theirs: "kafka" },
  { figure: "grpcReadersCpu" },
  { figure: "liveCpu", theirs: "kafka" },
  { figure: "slowP50", theirs: "kafka" },
  { figure: "slowP99", theirs: "kafka" },
  { figure: "steadyP50", theirs: "kafka" },
  { figure: "steadyP99", theirs: "kafka" },
  { figure: "steadyP50", theirs: "natsSync" },
  { figure: "steadyP99", theirs: "nats" },
  { figure: "wideP99", theirs: "kafka" },
  { figure: "javaWideP50", theirs: "kafka" },
  { figure: "javaWideP99", theirs: "kafka" },
  { figure: "gap", theirs: "kafka" },
  { figure: "start", theirs: "kafka" },
  { figure: "idle", theirs: "kafka" },
  { figure: "kilo", theirs: "baseline", target: 1 },
  { figure: "slowP50", theirs: "baseline", target: 1 },
  { figure: "slowP99", theirs: "baseline", target: 1 },
  { figure: "loadedMemory", theirs: "baseline", target: 1 },
  { figure: "kiloCpu", theirs: "baseline" },
  { figure: "slowCpu", theirs: "baseline" },
  { figure: "small", theirs: "baseline" },
  { figure: "backlog", theirs: "baseline" },
  { figure: "batches", theirs: "baseline" },
  { figure: "batchesMemory", theirs: "baseline" },
  { figure: "singles", theirs: "baseline" },
  { figure: "readBatches", theirs: "baseline" },
  { figure: "readSingles", theirs: "baseline" },
];

export interface Ratio {
  readonly ofMedians: number;
  /** One for each round that measured both sides. */
  readonly pairwise: readonly number[];
  readonly min: number;
  readonly max: number;
}

export interface Row {
  readonly comparison: Comparison;
  readonly ours: SampleSummary;
  /** Undefined if the other side was not measured. */
  readonly theirs: SampleSummary | undefined;
  readonly ratio: Ratio | undefined;
  /** Undefined without a target, or if its ratio was not measured. */
  readonly isMet: boolean | undefined;
}

/** One row for each comparison whose figure was measured on Ottla. */
export function rowsOf(
  samples: readonly Sample[],
  comparisons: readonly Comparison[] = COMPARISONS,
): Row[] {
  const of = (side: Side | undefined, figure: FigureName) =>
    samples.filter((sample) => sample.side === side && sample.figure === figure);
  return comparisons.flatMap((comparison) => {
    const { figure, theirFigure = figure } = comparison;
    const ourSamples = of("ottla", figure);
    const theirSamples = of(comparison.theirs, theirFigure);
    if (ourSamples.length === 0) return [];
    const ours = summaryOf(ourSamples);
    const theirs = theirSamples.length === 0 ? undefined : summaryOf(theirSamples);
    const ratio = theirs && ratioOf(ourSamples, theirSamples, ours.median / theirs.median);
    const judged = comparison.theirs === undefined ? ours.median : ratio?.ofMedians;
    return [{ comparison, ours, theirs, ratio, isMet: meets(comparison, judged) }];
  });
}

/** What the figure is divided by, such as "Kafka" or "300 partitions, restart". */
export function againstText({ theirs, theirFigure }: Comparison): string | undefined {
  if (theirFigure !== undefined && theirs === "ottla") return FIGURES[theirFigure].title;
  return theirs === undefined ? undefined : SIDES[theirs];
}

function meets({ figure, target }: Comparison, value: number | undefined): boolean | undefined {
  if (target === undefined || value === undefined) return undefined;
  return FIGURES[figure].more ? value >= target : value <= target;
}

function ratioOf(ours: readonly Sample[], theirs: readonly Sample[], ofMedians: number): Ratio {
  const pairwise = ours.flatMap(({ round, value }) => {
    const other = theirs.find((sample) => sample.round === round);
    return other === undefined ? [] : [value / other.value];
  });
  const known = pairwise.length === 0 ? [ofMedians] : pairwise;
  return { ofMedians, pairwise, min: Math.min(...known), max: Math.max(...known) };
}
