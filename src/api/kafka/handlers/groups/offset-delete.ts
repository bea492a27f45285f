/** OffsetDelete (KIP-496). */
import type { GroupError, PartitionResult } from "../../../../core/group/calls.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { topicByName } from "../../../../core/metadata/image.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { OFFSETS_AT_ONCE } from "../common/committed-offsets.ts";

const UNKNOWN_PARTITION = errorNumber({ code: "UNKNOWN_TOPIC_OR_PARTITION" });

export async function offsetDelete(
  { groupId, topics }: Requests["OffsetDelete"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["OffsetDelete"]> {
  const image = broker.image();
  // A topic that the caller may not read goes to the broker, which refuses it whether or not it exists.
  const known = (name: string, index: number): boolean =>
    !broker.allows("read", "topic", name) ||
    topicByName(image, name)?.partitions[index] !== undefined;
  const asked = topics.flatMap((topic) =>
    topic.partitions
      .filter(({ partitionIndex }) => known(topic.name, partitionIndex))
      .map(({ partitionIndex }) => ({ topic: topic.name, partition: partitionIndex })),
  );
  let error: GroupError | undefined;
  const partitions = await inTurns(
    ports,
    asked,
    async (piece) => {
      const result = await broker.deleteOffsets({ groupId, partitions: piece });
      error ??= result.error;
      return result.partitions;
    },
    OFFSETS_AT_ONCE,
  );
  return {
    errorCode: errorNumber(error),
    topics: error === undefined ? deleted(topics, partitions, known) : [],
  };
}

function deleted(
  topics: Requests["OffsetDelete"]["topics"],
  results: readonly PartitionResult[],
  known: (name: string, index: number) => boolean,
): ResponseInputs["OffsetDelete"]["topics"] {
  let next = 0;
  const errorOf = (): GroupError | undefined => results[next++]?.error;
  // As in Kafka, a topic without partitions has no answer.
  const asked = topics.filter(({ partitions }) => partitions.length > 0);
  return asked.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: known(name, partitionIndex) ? errorNumber(errorOf()) : UNKNOWN_PARTITION,
    })),
  }));
}
