/**
 * The messages between transaction coordinators and partition leaders. A leader asks the coordinator
 * before a transaction's first write to a partition, and the coordinator sends the marker that ends it.
 */
import type { ItemError } from "../metadata/commands.ts";
import type { LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition } from "../model/ids.ts";

/** Asks whether a producer may write to a partition within its current transaction. */
export interface VerifyPartition extends TopicPartition {
  readonly transactionalId: string;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  /** Add the partition if it is missing (transaction version 2), instead of refusing it. */
  readonly add: boolean;
}

export interface Verification {
  /**
   * Final: PRODUCER_FENCED, INVALID_PRODUCER_ID_MAPPING, TRANSACTION_ABORTABLE (the partition is not
   * in the transaction), INVALID_REQUEST, UNSUPPORTED_VERSION and POLICY_VIOLATION (a limit).
   * Retriable: CONCURRENT_TRANSACTIONS, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS and
   * COORDINATOR_NOT_AVAILABLE.
   */
  readonly error: ItemError | undefined;
  /** The leader epoch of the coordinator's partition of `__transaction_state`. -1 with an error. */
  readonly coordinatorEpoch: LeaderEpoch;
}

/** Asks a leader to end a producer's transaction in one partition. */
export interface WriteMarker extends TopicPartition {
  /** The partition's leader epoch as the coordinator knows it. Any other epoch refuses the marker. */
  readonly leaderEpoch: LeaderEpoch;
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly commit: boolean;
  readonly coordinatorEpoch: LeaderEpoch;
  /** With 2, `producerEpoch` is above the epoch of the transaction's records (KIP-890). */
  readonly transactionVersion: 1 | 2;
}

export interface MarkerResult {
  /**
   * Undefined once the marker is below the high watermark. After INVALID_PRODUCER_EPOCH the partition
   * has seen a newer producer, and the coordinator drops the marker. It retries after any other error.
   */
  readonly error: ItemError | undefined;
}

/** `id` is a correlation id, which the answer repeats. */
type Numbered<Item> = Item & { readonly id: number };

/** The questions of one turn of the event loop. Each is answered on its own, in any order. */
export interface TransactionQuestions {
  readonly verifications: readonly Numbered<VerifyPartition>[];
  readonly markers: readonly Numbered<WriteMarker>[];
}

export interface TransactionAnswers {
  readonly verifications: readonly Numbered<Verification>[];
  readonly markers: readonly Numbered<MarkerResult>[];
}
