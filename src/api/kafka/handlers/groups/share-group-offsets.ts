/** DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932). */
import type { SharePartitionResult } from "../../../../core/group/share/calls.ts";
import { ZERO_UUID } from "../../../../core/kafka-wire/reader.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { Handler } from "../../handler.ts";
import { errorFields, withFewRepeats } from "../common/admin-requests.ts";
import { TOO_MANY_GROUPS } from "../common/described-groups.ts";
import { groupedBy } from "../common/grouped.ts";

export const describeShareGroupOffsets: Handler<"DescribeShareGroupOffsets"> = async (
  request,
  { broker, ports },
) => {
  const describe = async ({ groupId, topics }: (typeof request.groups)[number]) => {
    const asked = topics?.flatMap(({ partitions, topicName: topic }) =>
      partitions.map((partition) => ({ topic, partition })),
    );
    const described = await broker.describeShareGroupOffsets({
      groupId,
      partitions: asked ?? null,
      ...(request.includeRanges && { includeRanges: true }),
    });
    return { groupId, ...errorFields(described.error), topics: byTopic(described.partitions) };
  };
  const asked = withFewRepeats(request.groups, ({ groupId }) => groupId);
  const first = asked.slice(0, LIMITS.kafkaDescribedGroupsCount);
  const described = await inTurns(ports, first, (piece) => Promise.all(piece.map(describe)));
  const rest = asked
    .slice(first.length)
    .map(({ groupId }) => ({ groupId, ...errorFields(TOO_MANY_GROUPS), topics: [] }));
  return { groups: [...described, ...rest] };
};

export const alterShareGroupOffsets: Handler<"AlterShareGroupOffsets"> = async (
  { groupId, topics },
  { broker },
) => {
  const partitions = topics.flatMap(({ partitions, topicName: topic }) =>
    partitions.map(({ partitionIndex: partition, startOffset }) => ({
      topic,
      partition,
      startOffset,
    })),
  );
  const altered = await broker.alterShareGroupOffsets({ groupId, partitions });
  return { ...errorFields(altered.error), responses: byTopic(altered.partitions) };
};

export const deleteShareGroupOffsets: Handler<"DeleteShareGroupOffsets"> = async (
  request,
  { broker },
) => {
  const topics = request.topics.map(({ topicName }) => topicName);
  const deleted = await broker.deleteShareGroupOffsets({ groupId: request.groupId, topics });
  const responses = deleted.topics.map(({ error, topic, topicId = ZERO_UUID }) => ({
    topicName: topic,
    topicId,
    ...errorFields(error),
  }));
  return { ...errorFields(deleted.error), responses };
};

function byTopic<Result extends SharePartitionResult>(results: readonly Result[]) {
  return groupedBy(results, ({ topic }) => topic).map(([topicName, partitions]) => ({
    topicName,
    topicId: partitions[0]?.topicId ?? ZERO_UUID,
    partitions: partitions.map((result) => ({
      ...result,
      partitionIndex: result.partition,
      ...errorFields(result.error),
    })),
  }));
}
