/** The result of each call when it fails. */
import { NONE } from "../model/ids.ts";
import type {
  AbortResult,
  DescribedTransaction,
  ProducerResult,
  TransactionError,
  TransactionResult,
} from "./calls.ts";

export function refused(error: TransactionError): TransactionResult {
  return { error };
}

export function refusedProducer(error: TransactionError): ProducerResult {
  return { error, producerId: NONE, producerEpoch: NONE };
}

export function refusedAbort(error: TransactionError): AbortResult {
  return { error, aborted: false };
}

export function refusedDescription(
  error: TransactionError,
  transactionalId: string,
): DescribedTransaction {
  return {
    ...refusedProducer(error),
    transactionalId,
    state: "Dead",
    timeoutMs: NONE,
    startTimeMs: NONE,
    partitions: [],
  };
}
