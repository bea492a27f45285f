/** The requests that a transaction coordinator takes, and their results. */
import type { CoordinatorError } from "../coordinator/state-machine.ts";
import type { PartitionIndex, ProducerEpoch, ProducerId } from "../model/ids.ts";

/**
 * A fenced producer always gets PRODUCER_FENCED. The Kafka listener turns that into
 * INVALID_PRODUCER_EPOCH for the request versions that predate it.
 */
export type TransactionError = CoordinatorError;

/** Kafka's names. Ottla never reports the last two, but a filter may name them. */
export const TRANSACTION_STATES = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "PrepareEpochFence",
  "Dead",
] as const;
export type TransactionState = (typeof TRANSACTION_STATES)[number];

/** 1: the client adds partitions, and an epoch spans transactions. 2: each end raises it (KIP-890). */
export type TransactionVersion = 1 | 2;

export interface ProducerIdentity {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

export interface TransactionalProducer extends ProducerIdentity {
  readonly transactionalId: string;
}

/** A new producer sends -1 as its id and epoch. One that recovers sends what it has (KIP-360). */
export interface InitTransactions extends TransactionalProducer {
  readonly transactionTimeoutMs: number;
}

/** The identity with which the producer goes on. Both numbers are -1 with an error. */
export interface ProducerResult extends ProducerIdentity {
  readonly error: TransactionError | undefined;
}

export interface NamedPartition {
  readonly topic: string;
  readonly partition: PartitionIndex;
}

export interface AddPartitions extends TransactionalProducer {
  readonly partitions: readonly NamedPartition[];
  /** Only check that the partitions are in the transaction. Default false. */
  readonly verifyOnly?: boolean;
}

export interface AddPartitionsResult {
  /** In request order. An error of the whole request is repeated for each partition. */
  readonly partitions: readonly (NamedPartition & {
    readonly error: TransactionError | undefined;
  })[];
}

export interface AddOffsets extends TransactionalProducer {
  readonly groupId: string;
}

export interface EndTransaction extends TransactionalProducer {
  readonly commit: boolean;
  readonly transactionVersion: TransactionVersion;
}

export interface TransactionResult {
  readonly error: TransactionError | undefined;
}

export interface ListedTransaction extends TransactionalProducer {
  readonly state: TransactionState;
  readonly timeoutMs: number;
  /** When the current or last transaction began, in ms since the epoch. -1 if there was none. */
  readonly startTimeMs: number;
}

export interface DescribedTransaction extends ListedTransaction {
  /** TRANSACTIONAL_ID_NOT_FOUND for an unknown id. With an error, the numbers are -1. */
  readonly error: TransactionError | undefined;
  /** The partitions of the open transaction; after the decision, those that still lack a marker. */
  readonly partitions: readonly NamedPartition[];
  /** Set if partitions are left out, because the caller may not describe their topics. */
  readonly hasHiddenTopics?: boolean;
}

/** An empty or missing filter matches everything. */
export interface ListTransactions {
  readonly states?: readonly string[];
  readonly producerIds?: readonly ProducerId[];
  /** Only transactions that began more than this long ago. Negative: no filter. */
  readonly minDurationMs?: number;
}

export interface ListedTransactions {
  /** COORDINATOR_LOAD_IN_PROGRESS: there may be more. */
  readonly error: TransactionError | undefined;
  /** The names in `states` that are not states. */
  readonly unknownStates: readonly string[];
  /** Those that this broker coordinates. */
  readonly transactions: readonly ListedTransaction[];
  /** Set if some transactional ids have no coordinator, so that no broker lists them. */
  readonly lacksCoordinator?: boolean;
}

export interface AbortResult extends TransactionResult {
  /** False if no transaction was open, or if it was already decided. */
  readonly aborted: boolean;
}
