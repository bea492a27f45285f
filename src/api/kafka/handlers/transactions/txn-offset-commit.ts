/** TxnOffsetCommit: offsets that take effect if their transaction commits. */
import type { CommitOffset, GroupError } from "../../../../core/group/calls.ts";
import { wideOffset } from "../../../../core/group/offsets/wide-offset.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { inPieces } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { OFFSETS_AT_ONCE, UNKNOWN_ID } from "../common/committed-offsets.ts";
import { numberInVersion } from "../common/transaction-errors.ts";

/** The first version that adds the group to the transaction without AddOffsetsToTxn (KIP-890). */
const ADDS_GROUP = 5;
/** The first version that names topics by id, and knows the errors of consumer groups (KIP-1319). */
const TOPIC_IDS = 6;
/** Earlier clients fail on COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296). */
const RETRIES_LOADING = 2;
/**
 * How long the broker waits for a loading coordinator on behalf of an earlier client. kafkajs also
 * fails on COORDINATOR_NOT_AVAILABLE, which is what such a client gets after this time.
 */
const LOADING_WAIT_MS = 5_000;
const RETRY_MS = 20;

export async function txnOffsetCommit(
  request: Requests["TxnOffsetCommit"],
  { broker, connection, ports, version }: RequestContext,
): Promise<ResponseInputs["TxnOffsetCommit"]> {
  const { groupId, generationId, memberId, groupInstanceId } = request;
  const { transactionalId, producerId, producerEpoch } = request;
  const flow = version >= ADDS_GROUP ? 2 : 1;
  const hasIds = version >= TOPIC_IDS;
  const topics = request.topics
    .filter(({ partitions }) => partitions.length > 0)
    .map((topic) => ({ ...topic, name: hasIds ? broker.topicName(topic.topicId) : topic.name }));
  const offsets = topics.flatMap(({ name, partitions, topicId }) =>
    name === undefined
      ? []
      : partitions.map((one): CommitOffset => {
          const { exactOffset, offset } = wideOffset(one.committedOffset);
          return {
            topic: name,
            // The topic can be recreated while the commit waits for the transaction coordinator.
            topicId: hasIds ? topicId : undefined,
            partition: one.partitionIndex,
            offset,
            exactOffset,
            leaderEpoch: one.committedLeaderEpoch,
            metadata: one.committedMetadata ?? "",
            retentionMs: NONE,
          };
        }),
  );
  const deadlineMs = ports.clock.monotonicMs() + (version < RETRIES_LOADING ? LOADING_WAIT_MS : 0);
  const errorCodes = await inPieces(offsets, OFFSETS_AT_ONCE, async (piece) => {
    if (piece.length === 0) return [];
    for (;;) {
      const { error, partitions } = await broker.offsetCommit({
        groupId,
        generationId,
        memberId,
        groupInstanceId,
        offsets: piece,
        acceptsAnyValue: true,
        knowsGroupErrors: hasIds,
        transaction: { transactionalId, producerId, producerEpoch, version: flow },
      });
      const errors = piece.map((_, index) => error ?? partitions[index]?.error);
      const isLoading = errors.some((each) => each?.code === "COORDINATOR_LOAD_IN_PROGRESS");
      if (!isLoading || connection.closed || ports.clock.monotonicMs() >= deadlineMs) {
        return errors.map((each) => errorCodeOf(each, version));
      }
      await ports.timers.sleep(RETRY_MS);
    }
  });
  // An unknown id reaches no guard, and a refusal of the whole request takes precedence over its error.
  const refusal = topics.some(({ name }) => name === undefined)
    ? (broker.refusal("TxnOffsetCommit", "write", "transactional-id", transactionalId) ??
      broker.refusal("TxnOffsetCommit", "read", "group", groupId))
    : undefined;
  const unknownCode = refusal === undefined ? UNKNOWN_ID : errorNumber(refusal);
  let next = 0;
  return {
    topics: topics.map(({ name, partitions, topicId }) => ({
      name: name ?? "",
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: name === undefined ? unknownCode : (errorCodes[next++] ?? 0),
      })),
    })),
  };
}

function errorCodeOf(error: GroupError | undefined, version: number): number {
  if (version < RETRIES_LOADING && error?.code === "COORDINATOR_LOAD_IN_PROGRESS") {
    return errorNumber("COORDINATOR_NOT_AVAILABLE");
  }
  return numberInVersion("TxnOffsetCommit", version, error);
}
