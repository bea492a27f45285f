/** The methods of the Transactions service. */

import { NONE } from "../../../core/model/ids.ts";
import {
  type ListedTransaction,
  type ProducerIdentity,
  type ProducerResult,
  TRANSACTION_STATES,
} from "../../../core/transaction/calls.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { checkCount, checkName, checkNumber } from "../calls/checks.ts";
import { type AdminCall, methodsOf } from "../calls/method.ts";
import { errorMessage, invalid, throwIf } from "../calls/status.ts";
import { commitFrom, partitionsMessage } from "../messages/group-messages.ts";
import { hintMessage } from "../messages/image-messages.ts";

export const TRANSACTION_METHODS = methodsOf("Transactions", {
  FindTransactionCoordinator: findCoordinator,
  InitTransactions: initTransactions,
  EndTransaction: endTransaction,
  RenewTransactionalId: renewTransactionalId,
  TransactionOffsetCommit: offsetCommit,
  ListTransactions: listTransactions,
  DescribeTransactions: describeTransactions,
  DescribeProducers: describeProducers,
  AbortTransaction: abortTransaction,
  AbortStartedTransaction: abortTransaction,
  AbortPartitionTransaction: abortPartitionTransaction,
});

/** A batch stores the epoch as an int16. */
const EPOCH_MAX = 0x7fff;

async function findCoordinator(
  request: In.FindTransactionCoordinatorRequest,
  { broker }: AdminCall,
): Promise<Out.FindTransactionCoordinatorResponse> {
  const coordinators = checkCount("transactional_ids", request.transactionalIds).map(
    async (transactionalId) => {
      const { coordinator, error } = await broker.findTransactionCoordinator(transactionalId);
      return {
        transactionalId,
        error: errorMessage(error),
        coordinator: hintMessage(coordinator, broker),
      };
    },
  );
  return { coordinators: await Promise.all(coordinators) };
}

async function initTransactions(
  request: In.InitTransactionsRequest,
  { broker }: AdminCall,
): Promise<Out.TransactionalProducer> {
  return producerMessage(
    await broker.initTransactions({
      transactionalId: request.transactionalId,
      transactionTimeoutMs: request.transactionTimeoutMs,
      producerId: NONE,
      producerEpoch: NONE,
    }),
  );
}

async function endTransaction(
  request: In.EndTransactionRequest,
  { broker }: AdminCall,
): Promise<Out.TransactionalProducer> {
  return producerMessage(
    await broker.endTransaction({
      transactionalId: request.transactionalId,
      commit: request.commit,
      transactionVersion: 2,
      ...identityFrom(request),
    }),
  );
}

async function renewTransactionalId(
  request: In.RenewTransactionalIdRequest,
  { broker }: AdminCall,
): Promise<Out.RenewTransactionalIdResponse> {
  const { transactionalId } = request;
  const { error } = await broker.renewTransactionalId({
    transactionalId,
    ...identityFrom(request),
  });
  throwIf(error);
  return {};
}

async function offsetCommit(
  request: In.TransactionOffsetCommitRequest,
  { broker }: AdminCall,
): Promise<Out.OffsetCommitResponse> {
  if (!request.commit) throw invalid("commit", "missing", "it must name a group and its offsets");
  const { transactionalId } = request;
  const result = await broker.offsetCommit({
    ...commitFrom(request.commit),
    transaction: { transactionalId, version: 2, ...identityFrom(request) },
  });
  throwIf(result.error);
  return partitionsMessage(result);
}

async function listTransactions(
  request: In.ListTransactionsRequest,
  { broker }: AdminCall,
): Promise<Out.ListTransactionsResponse> {
  const { error, lacksCoordinator, transactions, unknownStates } = broker.listTransactions({
    states: checkCount("states", request.states),
    producerIds: checkCount("producer_ids", request.producerIds),
  });
  throwIf(error);
  if (unknownStates.length > 0) {
    throw invalid("states", unknownStates[0], `expected one of ${TRANSACTION_STATES.join(", ")}`);
  }
  return { transactions: transactions.map(transactionMessage), lacksCoordinator };
}

async function describeTransactions(
  request: In.DescribeTransactionsRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeTransactionsResponse> {
  const asked = checkCount("transactional_ids", request.transactionalIds);
  // A repeated id is described only once, because a transaction may have thousands of partitions.
  const described = await broker.describeTransactions([...new Set(asked)]);
  const byId = new Map(
    described.map((each) => {
      const { error, hasHiddenTopics, partitions, transactionalId } = each;
      const known = { ...transactionMessage(each), partitions, hasHiddenTopics };
      const message = error === undefined ? known : { transactionalId, error: errorMessage(error) };
      return [transactionalId, message];
    }),
  );
  return { transactions: asked.flatMap((id) => byId.get(id) ?? []) };
}

async function describeProducers(
  request: In.DescribeProducersRequest,
  { broker }: AdminCall,
): Promise<Out.DescribeProducersResponse> {
  const items = checkCount("partitions", request.partitions).map(({ partition, topic }) => ({
    topic: checkName("partitions.topic", topic),
    partition,
  }));
  // A partition may have thousands of producers, so repeating it would multiply the response.
  if (new Set(items.map(({ partition, topic }) => `${topic}/${partition}`)).size < items.length) {
    throw invalid("partitions", "a list with a duplicate", "it must name each partition once");
  }
  const described = await broker.describeProducers(items);
  return {
    partitions: described.map(({ error, producers }, index) => ({
      ...items[index],
      error: errorMessage(error),
      producers: producers.map((each) => ({
        producerId: each.producerId,
        producerEpoch: each.producerEpoch,
        lastSequence: each.lastSequence,
        lastTimestampMs: each.lastTimestamp,
        coordinatorEpoch: each.coordinatorEpoch,
        transactionStartOffset: each.currentTxnStartOffset,
      })),
    })),
  };
}

/** The start time has an rpc of its own, because an older broker would ignore a new field. */
async function abortTransaction(
  request: In.AbortTransactionRequest & Partial<In.AbortStartedTransactionRequest>,
  { broker }: AdminCall,
): Promise<Out.AbortTransactionResponse> {
  const { aborted, error } = await broker.abortTransaction(
    request.transactionalId,
    request.startTimestampMs,
  );
  throwIf(error);
  return { aborted };
}

async function abortPartitionTransaction(
  request: In.AbortPartitionTransactionRequest,
  { broker }: AdminCall,
): Promise<Out.AbortPartitionTransactionResponse> {
  const { error } = await broker.abortPartitionTransaction({
    topic: checkName("topic", request.topic),
    partition: request.partition,
    coordinatorEpoch: checkNumber("coordinator_epoch", request.coordinatorEpoch, NONE),
    ...identityFrom(request),
  });
  throwIf(error);
  return {};
}

function identityFrom(request: In.TransactionalProducer): ProducerIdentity {
  const { producerEpoch } = request;
  if (producerEpoch > EPOCH_MAX) {
    throw invalid("producer_epoch", producerEpoch, `it must be 0 to ${EPOCH_MAX}`);
  }
  return { producerId: checkNumber("producer_id", request.producerId, 0), producerEpoch };
}

function producerMessage(result: ProducerResult): Out.TransactionalProducer {
  throwIf(result.error);
  return result;
}

function transactionMessage(transaction: ListedTransaction): Out.DescribedTransaction {
  const { producerEpoch, producerId, startTimeMs, state, timeoutMs, transactionalId } = transaction;
  return {
    transactionalId,
    state,
    producerId,
    producerEpoch,
    timeoutMs,
    startTimestampMs: startTimeMs,
  };
}
