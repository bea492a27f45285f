/** A topic that moves its records to the object store every few seconds, during all faults. */
import { Admin, type ReplicaSize } from "../../src/client/index.ts";
import type { ChaosCluster } from "./cluster.ts";
import { STORE } from "./compose-overlay.ts";
import { RECOVERY_MS } from "./recovery.ts";
import { until } from "./waiting.ts";

const SEGMENT_BYTES = 128 * 1024;
/** Local retention keeps one segment, and the newer ones that await their upload. */
const LOCAL_BYTES_MAX = 4 * SEGMENT_BYTES;

export const TIERED_TOPIC = {
  name: "tiered",
  partitions: 3,
  configs: {
    "remote.storage.enable": "true",
    "internal.segment.bytes": SEGMENT_BYTES,
    "local.retention.bytes": SEGMENT_BYTES,
  },
} as const;

/** Fills a segment of each partition in five seconds. */
export const TIERED_LOAD = {
  name: "tiered-p",
  topic: TIERED_TOPIC.name,
  partitionsCount: TIERED_TOPIC.partitions,
  producersCount: 1,
  recordsPerSecond: 20,
  valueBytes: 4_000,
} as const;

export const TIERING_SETTINGS: Readonly<Record<string, string>> = {
  "remote.log.storage.url": `file://${STORE}`,
  // The controller then sweeps the store once a minute.
  "remote.log.manager.task.interval.ms": "1000",
  "log.retention.check.interval.ms": "2000",
  // No record may expire when a fault moves a clock.
  "log.retention.ms": "-1",
};

/** What shows that a broker's replicas did not upload or delete. Empty if they did. */
export function tieringProblems(replicas: readonly ReplicaSize[]): readonly string[] {
  return Array.from({ length: TIERED_TOPIC.partitions }, (_, index) => {
    const name = `${TIERED_TOPIC.name}-${index}`;
    const replica = replicas.find(({ topic, partition }) => `${topic}-${partition}` === name);
    if (replica === undefined) return [`${name} is missing`];
    const { sizeBytes, remoteSizeBytes = 0 } = replica;
    if (sizeBytes <= LOCAL_BYTES_MAX && remoteSizeBytes > LOCAL_BYTES_MAX) return [];
    return [`${name} has ${sizeBytes} bytes on disk and ${remoteSizeBytes} in the store`];
  }).flat();
}

/** Waits until only the store has the older records. Returns the problems that remain. */
export async function untilTiered(cluster: ChaosCluster): Promise<readonly string[]> {
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  const problemsOf = async (id: number): Promise<readonly string[]> => {
    const found = await admin.describeLogDirs(id).then(
      (directories) => tieringProblems(directories.flatMap(({ replicas }) => replicas)),
      (thrown: unknown) => [String(thrown)],
    );
    return found.map((problem) => `tiering has stalled on broker ${id}: ${problem}`);
  };
  let problems: readonly string[] = [];
  const isTiered = async (): Promise<boolean> => {
    problems = (await Promise.all(cluster.ids.map(problemsOf))).flat();
    return problems.length === 0;
  };
  await until(isTiered, { timeoutMs: RECOVERY_MS, periodMs: 500 });
  return problems;
}
