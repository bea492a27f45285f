/** Logs committed ISR changes. Partitions with the same change and reason share one line. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { MetadataRecord } from "../../core/metadata/records.ts";
import { type BrokerId, partitionKey } from "../../core/model/ids.ts";
import type { Logger } from "../../ports/logger.ts";

/** Why a broker leaves the ISR of the partition with this key. */
export type LeaveReason = (broker: BrokerId, key: string) => string;

/** The partitions that one line names. The others are only counted. */
const NAMES_MAX = 10;

interface Line {
  readonly broker: BrokerId;
  readonly reason: string;
  readonly partitions: string[];
  count: number;
}

export function logIsrChanges(
  logger: Pick<Logger, "info">,
  before: MetadataImage,
  records: readonly MetadataRecord[],
  leaveReason: LeaveReason,
): void {
  const shrank = new Map<string, Line>();
  const expanded = new Map<string, Line>();
  const latest = new Map<string, readonly BrokerId[]>();
  for (const record of records) {
    if (record.type !== "partition-change" || record.isr === undefined) continue;
    const { isr, leader, partition, replicas, topicId } = record;
    const topic = before.topics.get(topicId);
    const key = partitionKey(topicId, partition);
    const old = latest.get(key) ?? topic?.partitions[partition]?.isr ?? [];
    latest.set(key, isr);
    const add = (lines: Map<string, Line>, broker: BrokerId, reason: string): void => {
      const line = lines.get(`${broker} ${reason}`) ?? { broker, reason, count: 0, partitions: [] };
      if (line.count === 0) lines.set(`${broker} ${reason}`, line);
      if (line.count++ < NAMES_MAX) line.partitions.push(`${topic?.name ?? topicId}-${partition}`);
    };
    for (const id of old) {
      if (isr.includes(id)) continue;
      const isMoved = replicas?.includes(id) === false;
      add(shrank, id, isMoved ? "its replica was reassigned" : leaveReason(id, key));
    }
    for (const id of isr) {
      if (!old.includes(id)) add(expanded, id, id === leader ? "it was elected" : "it caught up");
    }
  }
  for (const line of shrank.values()) logger.info("ISR shrank", { ...line });
  for (const line of expanded.values()) logger.info("ISR expanded", { ...line });
}
