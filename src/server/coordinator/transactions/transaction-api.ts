/**
 * The transaction API that listeners call. Only the coordinator of a transactional id answers for it.
 * Other brokers return NOT_COORDINATOR, and `findTransactionCoordinator` works on any broker. Errors
 * are returned in the result, never thrown. Below `metadata.version` 2 they are UNSUPPORTED_VERSION.
 */
import type {
  AbortResult,
  AddOffsets,
  AddPartitions,
  AddPartitionsResult,
  DescribedTransaction,
  EndTransaction,
  InitTransactions,
  ListedTransactions,
  ListTransactions,
  ProducerResult,
  TransactionalProducer,
  TransactionError,
  TransactionResult,
} from "../../../core/transaction/calls.ts";
import type { CoordinatorAddress } from "../runtime.ts";

export interface FoundTransactionCoordinator {
  readonly error: TransactionError | undefined;
  /** The leader of the partition that stores the transactional id. */
  readonly coordinator: CoordinatorAddress | undefined;
}

export interface TransactionApi {
  /** Creates `__transaction_state` on first use. */
  findTransactionCoordinator(transactionalId: string): Promise<FoundTransactionCoordinator>;
  /** Fences earlier producers with this transactional id, and aborts their open transaction. */
  initTransactions(request: InitTransactions): Promise<ProducerResult>;
  /** Adds all of the partitions or none. */
  addPartitions(request: AddPartitions): Promise<AddPartitionsResult>;
  /** Adds the group's partition of `__consumer_offsets`. */
  addOffsets(request: AddOffsets): Promise<TransactionResult>;
  /**
   * Settles when the decision is committed; the markers follow. After NOT_COORDINATOR or
   * COORDINATOR_NOT_AVAILABLE the outcome is unknown, and repeating the same request reveals it.
   */
  endTransaction(request: EndTransaction): Promise<ProducerResult>;
  /** Keeps the id of an idle producer from expiring or being evicted. */
  renewTransactionalId(request: TransactionalProducer): Promise<TransactionResult>;
  describeTransactions(
    transactionalIds: readonly string[],
  ): Promise<readonly DescribedTransaction[]>;
  listTransactions(request: ListTransactions): ListedTransactions;
  /**
   * An operator's abort. Like a timeout, it aborts the open transaction and raises the epoch. With
   * `startTimeMs`, it applies only to the transaction that began then.
   */
  abortTransaction(transactionalId: string, startTimeMs?: number): Promise<AbortResult>;
}
