/** DescribeLogDirs: the replicas and the free space in each log directory. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { settled } from "../common/admin-requests.ts";

export async function describeLogDirs(
  { topics }: Requests["DescribeLogDirs"],
  { broker }: RequestContext,
): Promise<ResponseInputs["DescribeLogDirs"]> {
  const reply = await settled(broker.describeLogDirectories());
  if ("error" in reply) return { errorCode: errorNumber(reply.error), results: [] };
  const wanted =
    topics === null
      ? undefined
      : new Set(
          topics.flatMap(({ topic, partitions }) => partitions.map((index) => `${topic} ${index}`)),
        );
  return {
    errorCode: 0,
    results: reply.value.map(({ offline, path, replicas, totalBytes, usableBytes }) => {
      const byTopic = new Map<
        string,
        ResponseInputs["DescribeLogDirs"]["results"][number]["topics"][number]["partitions"][number][]
      >();
      for (const { topic, partition, sizeBytes, offsetLag, future = false } of replicas) {
        if (wanted !== undefined && !wanted.has(`${topic} ${partition}`)) continue;
        const partitions = byTopic.get(topic) ?? [];
        partitions.push({
          partitionIndex: partition,
          partitionSize: sizeBytes,
          offsetLag,
          isFutureKey: future,
        });
        byTopic.set(topic, partitions);
      }
      return {
        errorCode: errorNumber(offline ? "KAFKA_STORAGE_ERROR" : null),
        logDir: path,
        topics: [...byTopic].map(([name, partitions]) => ({ name, partitions })),
        totalBytes,
        usableBytes,
      };
    }),
  };
}
