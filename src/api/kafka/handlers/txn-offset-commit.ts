/** TxnOffsetCommit: offsets that take effect if their transaction commits. */
import type { CommitOffset, GroupError } from "../../../group/calls.ts";
import { wideOffset } from "../../../group/offsets/wide-offset.ts";
import type { Requests, ResponseInputs } from "../../../kafka-wire/messages.ts";
import { NONE } from "../../../model/ids.ts";
import type { RequestContext } from "../handler.ts";
import { errorNumber } from "../wire-errors.ts";
import { inPieces } from "./shared/admin-requests.ts";
import { OFFSETS_AT_ONCE } from "./shared/committed-offsets.ts";
import { numberInVersion } from "./shared/transaction-errors.ts";

/** The first version that adds the group to the transaction without AddOffsetsToTxn (KIP-890). */
const ADDS_GROUP = 5;
/** Earlier clients fail on COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296). */
const RETRIES_LOADING = 2;

export async function txnOffsetCommit(
  request: Requests["TxnOffsetCommit"],
  { broker, version }: RequestContext,
): Promise<ResponseInputs["TxnOffsetCommit"]> {
  const { groupId, generationId, memberId, groupInstanceId } = request;
  const { transactionalId, producerId, producerEpoch } = request;
  const flow = version >= ADDS_GROUP ? 2 : 1;
  const topics = request.topics.filter(({ partitions }) => partitions.length > 0);
  const offsets = topics.flatMap(({ name, partitions }) =>
    partitions.map(
      (one): CommitOffset => ({
        topic: name,
        partition: one.partitionIndex,
        ...wideOffset(one.committedOffset),
        leaderEpoch: one.committedLeaderEpoch,
        metadata: one.committedMetadata ?? "",
        retentionMs: NONE,
      }),
    ),
  );
  const errorCodes = await inPieces(offsets, OFFSETS_AT_ONCE, async (piece) => {
    if (piece.length === 0) return [];
    const { error, partitions } = await broker.offsetCommit({
      groupId,
      generationId,
      memberId,
      groupInstanceId,
      offsets: piece,
      acceptsAnyValue: true,
      transaction: { transactionalId, producerId, producerEpoch, version: flow },
    });
    return piece.map((_, index) => errorCodeOf(error ?? partitions[index]?.error, version));
  });
  let next = 0;
  return {
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: errorCodes[next++] ?? 0,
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
