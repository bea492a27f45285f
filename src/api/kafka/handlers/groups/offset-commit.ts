/** OffsetCommit. */
import type { CommitOffset } from "../../../../core/group/calls.ts";
import { wideOffset } from "../../../../core/group/offsets/wide-offset.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { nameOf, OFFSETS_AT_ONCE, UNKNOWN_ID } from "../common/committed-offsets.ts";

/** The last version with a retention time. */
const RETENTION_LAST = 4;
/** The first version that members of a consumer group may use (KIP-848). */
const MEMBER_EPOCHS = 9;

export async function offsetCommit(
  request: Requests["OffsetCommit"],
  context: RequestContext,
): Promise<ResponseInputs["OffsetCommit"]> {
  const { broker, version } = context;
  const retentionMs = version <= RETENTION_LAST ? request.retentionTimeMs : NONE;
  const named = request.topics
    .filter((topic) => topic.partitions.length > 0)
    .map((topic) => ({ topic, name: nameOf(topic, context) }));
  const offsets: CommitOffset[] = [];
  for (const { topic, name } of named) {
    if (name === undefined) continue;
    for (const one of topic.partitions) {
      const { exactOffset, offset } = wideOffset(one.committedOffset);
      offsets.push({
        topic: name,
        partition: one.partitionIndex,
        offset,
        exactOffset,
        leaderEpoch: one.committedLeaderEpoch,
        metadata: one.committedMetadata ?? "",
        retentionMs,
      });
    }
  }
  const committed = await inTurns(
    context.ports,
    offsets,
    async (piece) => {
      const { error, partitions } = await broker.offsetCommit({
        groupId: request.groupId,
        generationId: request.generationIdOrMemberEpoch,
        memberId: request.memberId,
        groupInstanceId: request.groupInstanceId,
        offsets: piece,
        acceptsAnyValue: true,
        knowsGroupErrors: version >= MEMBER_EPOCHS,
        isClassicOnly: version < MEMBER_EPOCHS,
      });
      return piece.map((_, index) => errorNumber(error ?? partitions[index]?.error));
    },
    OFFSETS_AT_ONCE,
  );
  // An unknown id reaches no guard, and a refusal of the whole request takes precedence over its error.
  const refusal = named.some(({ name }) => name === undefined)
    ? broker.refusal("OffsetCommit", "read", "group", request.groupId)
    : undefined;
  const unknownCode = refusal === undefined ? UNKNOWN_ID : errorNumber(refusal);
  let next = 0;
  return {
    topics: named.map(({ topic, name }) => ({
      name: topic.name,
      topicId: topic.topicId,
      partitions: topic.partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: name === undefined ? unknownCode : (committed[next++] ?? 0),
      })),
    })),
  };
}
