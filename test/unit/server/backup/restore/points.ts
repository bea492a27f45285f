/** Restore points of topics with one partition. */
import { textOfRecords } from "../../../../../src/core/metadata/record-codec.ts";
import type { MetadataRecord } from "../../../../../src/core/metadata/records.ts";
import type { PointContents } from "../../../../../src/core/tier/restore-point.ts";

export interface TopicInPoint {
  readonly name: string;
  readonly id?: string;
  readonly start?: number;
  /** Null: not backed up. */
  readonly end?: number | null;
  readonly epoch?: number;
}

export function contentsOf(topics: readonly TopicInPoint[]): PointContents {
  const level = { type: "feature-level", name: "metadata.version", level: 9 } as const;
  const replicas = [1, 2, 3];
  const state = {
    replicas,
    isr: replicas,
    elr: [],
    lastKnownLeader: -1,
    adding: [],
    removing: [],
    directories: ["a", "b", "c"],
    leader: 1,
    partitionEpoch: 0,
  };
  const records = topics.flatMap(({ name, id: topicId = name, epoch = 0 }): MetadataRecord[] => [
    { type: "topic", topicId, name },
    { type: "partition", topicId, partition: 0, leaderEpoch: epoch, ...state },
  ]);
  const partitions = topics.flatMap(({ name, id: topicId = name, start = 0, end = 10 }) =>
    end === null
      ? []
      : [
          {
            topicId,
            partition: 0,
            startOffset: start,
            endOffset: end,
            manifest: null,
            tail: [],
            sizeBytes: 1,
          },
        ],
  );
  return { metadata: [...textOfRecords([level, ...records])].join(""), partitions };
}
