/**
 * Asks the transaction coordinator before a transaction's first offsets in a partition of
 * `__consumer_offsets`. Without its confirmation, no marker might ever end them.
 */
import type {
  GroupError,
  OffsetsPermission,
  OffsetsTransaction,
} from "../../../core/group/calls.ts";
import type { LeaderEpoch, TopicPartition } from "../../../core/model/ids.ts";
import type { GroupCoordinatorShard } from "./group-coordinator-shard.ts";

/** Verifies the partition in version 1, and adds it in version 2. Never rejects. */
export type AskPermission = (
  question: OffsetsTransaction & TopicPartition,
) => Promise<{ readonly error: GroupError | undefined; readonly coordinatorEpoch: LeaderEpoch }>;

/**
 * The marker of the producer's previous transaction often arrives while the coordinator holds the
 * question. That voids the answer, and asking again is quicker than the client's backoff.
 */
const ATTEMPTS_COUNT = 3;

export async function obtainPermission(
  shard: GroupCoordinatorShard,
  transaction: OffsetsTransaction,
  ask: AskPermission | undefined,
): Promise<OffsetsPermission | GroupError> {
  if (ask === undefined) {
    return { code: "UNSUPPORTED_VERSION", message: "this broker does not serve transactions" };
  }
  const { producers } = shard.machine;
  const { partition, topicId } = shard.leader.name;
  for (let attempt = 1; ; attempt++) {
    const fenced = producers.epochRefusal(transaction);
    if (fenced !== undefined) return fenced;
    const markerSequence = producers.markerSequence(transaction.producerId);
    const { coordinatorEpoch, error } = await ask({ ...transaction, topicId, partition });
    if (error !== undefined) return forGroupClient(error);
    const isValid = markerSequence === producers.markerSequence(transaction.producerId);
    if (isValid || attempt === ATTEMPTS_COUNT) return { coordinatorEpoch, markerSequence };
  }
}

/**
 * A client would take the transaction coordinator's retriable errors for those of the group
 * coordinator, or not expect them at all. Every client retries COORDINATOR_LOAD_IN_PROGRESS in place.
 */
function forGroupClient(error: GroupError): GroupError {
  switch (error.code) {
    case "CONCURRENT_TRANSACTIONS":
    case "COORDINATOR_NOT_AVAILABLE":
    case "NOT_COORDINATOR":
      return { ...error, code: "COORDINATOR_LOAD_IN_PROGRESS" };
    default:
      return error;
  }
}
