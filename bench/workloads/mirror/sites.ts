/** A Kafka and an Ottla cluster, and the programs that copy from one to the other. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Admin } from "../../../src/client/index.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { installJars } from "../../../tools/compat/jars.ts";
import { CACHE_DIRECTORY, LongRun } from "../../../tools/compat/programs.ts";
import { createTopic } from "../../peers/kafka-requests.ts";
import { Kload } from "../../peers/kload.ts";
import { atExit, residentMegabytes, settle, wait } from "../../peers/programs.ts";
import { kloadProgram, peersHome } from "../../peers/toolchain.ts";

const RECORD_BYTES = 1_024;
const COPY_MS = 600_000;

export interface Sites {
  readonly kafka: readonly string[];
  readonly ottla: Cluster;
  readonly admin: Admin;
}

export interface Backlog {
  readonly topic: string;
  readonly partitions: number;
  readonly records: number;
}

export interface Copy {
  /** Over the second half. The first half is the warm-up. */
  readonly megabytesPerSecond: number;
  readonly peakMegabytes: number;
}

/** Only the leaders are read, so one replica is enough. */
export async function fill({ kafka }: Sites, backlog: Backlog): Promise<Backlog> {
  const { partitions, records, topic } = backlog;
  const configs = { "min.insync.replicas": "1" };
  await createTopic(kafka, topic, { partitions, replicationFactor: 1, configs });
  await new Kload(kloadProgram(), kafka).throughput({ topic, records, bytes: RECORD_BYTES });
  return backlog;
}

export function mirrorCommand({ kafka, ottla }: Sites, verb: string, topic: string): string[] {
  const addresses = ["--source", kafka.join(), "-b", ottla.bootstrapServers.join()];
  return [process.execPath, "dist/cli/ottla.cjs", "mirror", verb, "--topics", topic, ...addresses];
}

/** The JVM's flags are those of connect-mirror-maker.sh. */
export async function mirrorMakerCommand(
  { kafka, ottla }: Sites,
  topic: string,
  batchBytes: number,
): Promise<string[]> {
  const file = join(peersHome(), "mm2.properties");
  // Each name has its own stored positions.
  const from = `kafka${batchBytes}`;
  const settings = [
    `clusters=${from},ottla`,
    `${from}.bootstrap.servers=${kafka.join()}`,
    `ottla.bootstrap.servers=${ottla.kafkaBootstrapServers.join()}`,
    `${from}->ottla.enabled=true`,
    `${from}->ottla.topics=${topic}`,
    `ottla.producer.batch.size=${batchBytes}`,
    "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "replication.factor=3",
    "sync.topic.acls.enabled=false",
    "tasks.max=2",
  ];
  writeFileSync(file, settings.join("\n"));
  return [
    ...["java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"],
    ...["-XX:InitiatingHeapOccupancyPercent=35", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"],
    ...["-cp", await installJars("mirror-maker", CACHE_DIRECTORY)],
    ...["org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "ottla"],
  ];
}

export async function whileRunning<Result>(
  command: readonly string[],
  use: (program: LongRun) => Promise<Result>,
): Promise<Result> {
  await settle();
  const program = new LongRun(command, () => undefined);
  const cancel = atExit(() => void program.kill());
  try {
    return await use(program);
  } catch (cause) {
    throw new Error(`${command.join(" ")} failed: ${program.stderr}`, { cause });
  } finally {
    cancel();
    await program.kill();
  }
}

/** Waits until the target has the backlog's number of records. */
export async function watchCopy(
  { admin }: Sites,
  backlog: Backlog,
  program: LongRun,
): Promise<Copy> {
  const { partitions: length, records, topic } = backlog;
  const queries = Array.from({ length }, (_, partition) => ({
    topic,
    partition,
    offset: "end" as const,
  }));
  let half = { count: 0, atMs: performance.now() };
  for (const lateMs = half.atMs + COPY_MS; performance.now() < lateMs; await wait(100 + length)) {
    const peakMegabytes = residentMegabytes([program.pid!], "VmHWM");
    // The topic does not exist at first.
    const ends = await admin.listOffsets(queries).catch(() => []);
    const [count, atMs] = [ends.reduce((sum, { offset }) => sum + offset, 0), performance.now()];
    if (count <= records / 2) half = { count, atMs };
    if (count < records) continue;
    const megabytesPerSecond = ((count - half.count) * RECORD_BYTES) / (atMs - half.atMs) / 1e3;
    return { megabytesPerSecond, peakMegabytes };
  }
  throw new Error(`${topic} was not copied in ${COPY_MS} ms`);
}
