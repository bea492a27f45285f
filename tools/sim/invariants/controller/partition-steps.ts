/** What each record of one committed entry did to a partition, in order. */
import type { PartitionImage } from "../../../../src/core/metadata/image.ts";
import type {
  PartitionChangeRecord,
  PartitionRecord,
} from "../../../../src/core/metadata/records.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import { type MetadataStep, partitionByKey } from "../../observers/run-context.ts";

export interface PartitionStep {
  readonly key: string;
  readonly record: PartitionRecord | PartitionChangeRecord;
  readonly before: PartitionImage | undefined;
  readonly after: PartitionImage;
}

/** The simulator's own reading of the records: it is compared with the image that they led to. */
export function partitionSteps({ records, before, after }: MetadataStep): readonly PartitionStep[] {
  const states = new Map<string, PartitionImage>();
  const steps: PartitionStep[] = [];
  const apply = (record: PartitionRecord | PartitionChangeRecord, lowestEpoch = 0): void => {
    const key = partitionKey(record.topicId, record.partition);
    const old = states.get(key) ?? partitionByKey(before, key);
    const next =
      old === undefined || record.type === "partition"
        ? whole(record)
        : changed(old, record, lowestEpoch);
    states.set(key, next);
    steps.push({ key, record, before: old, after: next });
  };
  /** New epochs under the same leaders: for all partitions, or for those below `lowestEpoch`. */
  const renew = (topicId: string, lowestEpoch?: number): void => {
    for (const [partition, old] of before.topics.get(topicId)?.partitions.entries() ?? []) {
      const { leader, leaderEpoch } = states.get(partitionKey(topicId, partition)) ?? old;
      if (lowestEpoch !== undefined && leaderEpoch >= lowestEpoch) continue;
      apply({ type: "partition-change", topicId, partition, leader }, lowestEpoch);
    }
  };
  for (const record of records) {
    if (record.type === "partition" || record.type === "partition-change") apply(record);
    if (record.type === "topic-mirror") renew(record.topicId, record.mark.ownEpoch);
    if (record.type === "mirrors-switched") for (const id of record.topicIds) renew(id);
    for (const [id] of record.type === "mirror-cuts" ? record.topics : [])
      if (before.topics.get(id)?.mirror?.cut === undefined) renew(id);
    if (record.type !== "restore-finished") continue;
    for (const { id: topicId, restoring } of before.topics.values()) {
      if (restoring === undefined || after.topics.get(topicId)?.restoring !== undefined) continue;
      renew(topicId);
    }
  }
  return steps;
}

function whole(record: PartitionRecord | PartitionChangeRecord): PartitionImage {
  const {
    type: _type,
    topicId: _topicId,
    partition: _partition,
    ...state
  } = record as PartitionRecord;
  return state;
}

function changed(
  old: PartitionImage,
  record: PartitionChangeRecord,
  lowestEpoch: number,
): PartitionImage {
  const {
    type: _type,
    topicId: _topicId,
    partition: _partition,
    unclean: _unclean,
    ...fields
  } = record;
  return {
    ...old,
    ...fields,
    leaderEpoch: Math.max(lowestEpoch, old.leaderEpoch + (fields.leader === undefined ? 0 : 1)),
    partitionEpoch: old.partitionEpoch + 1,
  };
}
