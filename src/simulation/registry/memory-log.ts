/** Stands in for the topic `_schemas`. */
import type { PartitionImage, TopicImage } from "../../core/metadata/image.ts";
import { type LogPage, SCHEMAS_TOPIC, type SchemaLog } from "../../server/operations/schema-log.ts";

export function memoryLog(leader: number): Omit<SchemaLog, "produce" | "onLeaderStarted"> {
  const partition = { leader, leaderEpoch: 0 } as PartitionImage;
  const topic: TopicImage = { id: SCHEMAS_TOPIC, name: SCHEMAS_TOPIC, partitions: [partition] };
  const records: LogPage["records"][number][] = [];
  return {
    isLeader: true,
    readOnlyReason: undefined,
    topic: async () => topic,
    create: async () => topic,
    read: async ({ from }) => ({
      records: records.slice(from?.offset),
      isFirst: from === undefined,
      next: { topicId: topic.id, offset: records.length, lastEpoch: 0 },
      highWatermark: records.length,
      isWritable: true,
    }),
    async append(end, added) {
      if (end.offset !== records.length) return false;
      records.push(...added);
      return true;
    },
  };
}
