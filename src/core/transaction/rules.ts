/** Decides what a producer's request means in the current state of its transactional id. */
import { NONE } from "../model/ids.ts";
import type {
  EndTransaction,
  InitTransactions,
  TransactionalProducer,
  TransactionError,
} from "./calls.ts";
import { isCompleting, isSameProducer, type Transaction } from "./transaction.ts";

/**
 * `wait`: decide again when the markers are written. `abort`: abort the open transaction, then decide
 * again. `raise`: hand out a new epoch. `repeat`: the epoch has been raised already.
 */
export function initStep(
  transaction: Transaction,
  request: InitTransactions,
): "wait" | "abort" | "raise" | "repeat" | TransactionError {
  const isRepeat = isSameProducer(request, transaction.previous);
  const isNew = request.producerId === NONE;
  if (!isNew && !isRepeat && !isSameProducer(request, transaction.producer)) {
    return fenced(transaction, request);
  }
  if (isCompleting(transaction)) return "wait";
  if (transaction.state === "Ongoing") return "abort";
  return isRepeat ? "repeat" : "raise";
}

/** Whether the producer has tried to begin another transaction. A new coordinator does not know. */
export type NextBegin = "none" | "refused" | "unknown";

/**
 * `decide`: end the transaction. `repeat`: it has this outcome already. With transaction version 2, the
 * previous epoch marks a repeated request, and the current epoch means the next transaction:
 *
 *                    abort, previous  abort, current  commit, previous  commit, current
 *   Empty            fenced           decide          fenced            invalid
 *   CompleteAbort    repeat           decide          invalid           invalid
 *   CompleteCommit   invalid          decide          repeat            invalid
 *
 * Kafka's Java producer can send a commit ahead of the transaction's batches, and sends them before it
 * retries. So a commit of nothing is invalid only the second time, and the first gets `retry`.
 */
export function endStep(
  transaction: Transaction,
  request: EndTransaction,
  earlier: { readonly wasAskedToRetry: boolean; readonly nextBegin: NextBegin },
): "retry" | "wait" | "decide" | "repeat" | TransactionError {
  const { previous, state } = transaction;
  const raisesEpoch = request.transactionVersion === 2;
  if (raisesEpoch && state !== "Empty" && isSameProducer(request, previous)) {
    return repeatStep(transaction, request);
  }
  const error = producerError(transaction, request);
  if (error !== undefined) return error;
  if (state === "Ongoing") return "decide";
  if (!raisesEpoch) {
    if (state === "Empty") return nothingOpen(request);
    const step = repeatStep(transaction, request);
    if (step === "repeat" || request.commit || earlier.nextBegin === "none") return step;
    // librdkafka aborts while its first add is unanswered. That abort is not meant for the last commit.
    return earlier.nextBegin === "refused" ? "repeat" : needsNewEpoch(request);
  }
  if (request.commit && !earlier.wasAskedToRetry) return "retry";
  if (isCompleting(transaction)) return "wait";
  // A write of the producer may still be in flight, and the new epoch fences it.
  return request.commit ? nothingOpen(request) : "decide";
}

/** Returns an error unless the request comes from the current producer. */
export function producerError(
  transaction: Transaction,
  request: TransactionalProducer,
): TransactionError | undefined {
  const { previous, producer } = transaction;
  if (isSameProducer(request, producer)) return undefined;
  const { producerId } = request;
  const isKnown = producerId === producer.producerId || producerId === previous?.producerId;
  return isKnown ? fenced(transaction, request) : unknownProducer(request);
}

/** A producer that missed the answer to its last commit or abort still holds its id. */
export function renewalError(
  transaction: Transaction,
  request: TransactionalProducer,
): TransactionError | undefined {
  if (isSameProducer(request, transaction.previous)) return undefined;
  return producerError(transaction, request);
}

/**
 * Refuses an operator's abort of the transaction that began at `startTimeMs`, unless that one is open
 * or aborted. The coordinator knows only the outcome of an id's latest transaction.
 */
export function outdatedAbort(
  transaction: Transaction,
  transactionalId: string,
  startTimeMs: number | undefined,
): TransactionError | undefined {
  if (startTimeMs === undefined) return undefined;
  const code = "PREVIEW_OUTDATED";
  if (transaction.startTimeMs !== startTimeMs) {
    const message = `nothing was aborted: that transaction of ${transactionalId} is no longer open, and the coordinator knows only the outcome of the latest one`;
    return { code, message };
  }
  if (transaction.state !== "PrepareCommit" && transaction.state !== "CompleteCommit")
    return undefined;
  const message = `already committed: the transaction of ${transactionalId} can no longer be aborted, and consumers get its records`;
  return { code, message };
}

export function unknownProducer(request: TransactionalProducer): TransactionError {
  return {
    code: "INVALID_PRODUCER_ID_MAPPING",
    message: `transactional id ${request.transactionalId} has expired, or does not belong to producer id ${request.producerId}`,
  };
}

function repeatStep(
  { state }: Transaction,
  { commit, transactionalId }: EndTransaction,
): "repeat" | TransactionError {
  const isCommitted = state === "PrepareCommit" || state === "CompleteCommit";
  if (isCommitted === commit) return "repeat";
  const problem = commit
    ? "cannot commit: it was aborted by its producer, its timeout or an operator"
    : "cannot be aborted: it has committed";
  return { code: "INVALID_TXN_STATE", message: `the transaction of ${transactionalId} ${problem}` };
}

/** Success would hide a commit whose answer was lost, and INVALID_TXN_STATE is fatal to librdkafka. */
function needsNewEpoch({ transactionalId }: EndTransaction): TransactionError {
  return {
    code: "INVALID_PRODUCER_ID_MAPPING",
    message: `the last transaction of ${transactionalId} has committed, and no later one has begun; initialize the producer again`,
  };
}

function nothingOpen({ commit, transactionalId }: EndTransaction): TransactionError {
  return {
    code: "INVALID_TXN_STATE",
    message: `transactional id ${transactionalId} has no open transaction to ${commit ? "commit" : "abort"}`,
  };
}

function fenced({ producer }: Transaction, request: TransactionalProducer): TransactionError {
  return {
    code: "PRODUCER_FENCED",
    message: `transactional id ${request.transactionalId} has producer id ${producer.producerId} and epoch ${producer.producerEpoch}; the request has ${request.producerId} and ${request.producerEpoch}`,
  };
}
