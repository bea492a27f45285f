/** Offsets, record counts and sizes of topics, as far as the brokers report them in time. */

import { keyOf, logOffsets, type MetadataOf } from "../../../client/admin/log-offsets.ts";
import type {
  Admin,
  PartitionDescription,
  RetentionHold,
  TopicDescription,
} from "../../../client/index.ts";

/** Null means unknown: the leader did not answer, or its release does not report sizes. */
export interface Usage {
  /** The number of offsets in the log. A compacted topic may hold fewer records. */
  readonly recordsCount: number | null;
  /** The size of the leader's copy. */
  readonly sizeBytes: number | null;
}

export interface ReplicaUsage {
  readonly brokerId: number;
  readonly sizeBytes: number;
  readonly offsetLag: number;
}

export interface PartitionUsage extends Usage {
  readonly logStartOffset: number | null;
  readonly highWatermark: number | null;
  /** In the object store, for tiered storage or backups. */
  readonly remoteSizeBytes: number | null;
  /** The replicas on the brokers that answered. */
  readonly replicas: readonly ReplicaUsage[];
}

export type UsageOf = (topic: string, partition: number) => PartitionUsage;

/** Operators list topics during an outage, so a dead or frozen broker may cost only this long. */
const PATIENCE_MS = 1_500;

/**
 * Never rejects: the topics are worth showing without their figures. It asks the leaders, and with
 * `followers` every replica that is online.
 */
export async function fetchUsage(
  admin: Admin,
  topics: readonly TopicDescription[],
  { followers = false } = {},
): Promise<UsageOf> {
  // A description may hold only some of its topic's partitions.
  const described = new Map(
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((each) => [keyOf({ topic, partition: each.partition }), each] as const),
    ),
  );
  const metadataOf: MetadataOf = (partition) => described.get(keyOf(partition));
  const asked = [...described.values()].flatMap(({ leader, offlineReplicas, replicas }) =>
    replicas.filter((id) => (followers ? !offlineReplicas.includes(id) : id === leader)),
  );
  const led = topics.flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ leader }) => leader >= 0)
      .map(({ leader, partition }) => ({ topic, partition, leader })),
  );
  const sizes = new Map<string, readonly ReplicaUsage[]>();
  const remoteSizes = new Map<string, number>();
  const sizesCall = { topics: topics.map(({ name }) => name), timeoutMs: PATIENCE_MS };
  const fetchSizes = async (brokerId: number): Promise<void> => {
    for (const replica of await admin.describeReplicaSizes(brokerId, sizesCall)) {
      const { offsetLag, sizeBytes } = replica;
      const key = keyOf(replica);
      remoteSizes.set(key, replica.remoteSizeBytes ?? 0);
      if (described.has(key))
        sizes.set(key, [...(sizes.get(key) ?? []), { brokerId, sizeBytes, offsetLag }]);
    }
  };
  const [offsets] = await Promise.all([
    logOffsets(admin, led, metadataOf, PATIENCE_MS).catch(() => undefined),
    Promise.allSettled([...new Set(asked)].map(fetchSizes)),
  ]);
  return (topic, partition) => {
    const key = keyOf({ topic, partition });
    const log = offsets?.get(key);
    const replicas = (sizes.get(key) ?? []).toSorted(
      (left, right) => left.brokerId - right.brokerId,
    );
    const leader = described.get(key)?.leader;
    return {
      replicas,
      logStartOffset: log?.start ?? null,
      highWatermark: log?.end ?? null,
      remoteSizeBytes: remoteSizes.get(key) ?? null,
      recordsCount: log === undefined ? null : Math.max(0, log.end - log.start),
      sizeBytes: replicas.find(({ brokerId }) => brokerId === leader)?.sizeBytes ?? null,
    };
  };
}

/** A total is unknown if any part is, because a partial sum would look like lost records. */
export function totalUsage({ name, partitions }: TopicDescription, usageOf: UsageOf): Usage {
  const parts = partitions.map(({ partition }) => usageOf(name, partition));
  const sum = (key: keyof Usage): number | null =>
    parts.some((part) => part[key] === null)
      ? null
      : parts.reduce((total, part) => total + (part[key] ?? 0), 0);
  return { recordsCount: sum("recordsCount"), sizeBytes: sum("sizeBytes") };
}

export interface HoldUsage extends Pick<RetentionHold, "groupId" | "holdMs" | "isUnlimited"> {
  /** The offsets from the oldest unfinished job on. Null if a leader did not answer. */
  readonly records: number | null;
}

export function holdUsage(hold: RetentionHold, usageOf: UsageOf): HoldUsage {
  const { groupId, holdMs, isUnlimited, startOffsets, topic } = hold;
  let records = 0;
  for (const [partition, offset] of startOffsets.entries()) {
    const { highWatermark, logStartOffset } = usageOf(topic, partition);
    if (highWatermark === null) return { groupId, holdMs, isUnlimited, records: null };
    records += Math.max(0, highWatermark - Math.max(offset, logStartOffset ?? 0));
  }
  return { groupId, holdMs, isUnlimited, records };
}

/** Without a controller, the metadata keeps dead brokers in the ISR. `usage` must come from the followers too. */
export function unansweredReplicas(
  { isr, leader }: Pick<PartitionDescription, "isr" | "leader">,
  { highWatermark, replicas }: PartitionUsage,
): number[] {
  if (leader < 0) return [];
  return isr.filter((id) =>
    id === leader ? highWatermark === null : !replicas.some(({ brokerId }) => brokerId === id),
  );
}
