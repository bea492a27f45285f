/** DescribeTransactions, ListTransactions and WriteTxnMarkers, which operators use (KIP-664). */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { ListedTransaction, NamedPartition } from "../../../../core/transaction/calls.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { settled, withFewRepeats } from "../common/admin-requests.ts";

export async function describeTransactions(
  { transactionalIds }: Requests["DescribeTransactions"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["DescribeTransactions"]> {
  const asked = withFewRepeats(transactionalIds, (id) => id);
  const described = await inTurns(ports, asked, (piece) => broker.describeTransactions(piece));
  return {
    transactionStates: described.map(({ error, transactionalId, ...one }) =>
      error === undefined
        ? {
            errorCode: 0,
            transactionalId,
            transactionState: one.state,
            transactionTimeoutMs: one.timeoutMs,
            transactionStartTimeMs: one.startTimeMs,
            producerId: one.producerId,
            producerEpoch: one.producerEpoch,
            topics: byTopic(one.partitions),
          }
        : { ...NOT_DESCRIBED, errorCode: errorNumber(error), transactionalId },
    ),
  };
}

const NOT_DESCRIBED = {
  transactionState: "",
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
};

function byTopic(named: readonly NamedPartition[]): { topic: string; partitions: number[] }[] {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of named) {
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [partition]);
    else partitions.push(partition);
  }
  return [...topics].map(([topic, partitions]) => ({ topic, partitions }));
}

export async function listTransactions(
  request: Requests["ListTransactions"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["ListTransactions"]> {
  const { error, transactions, unknownStates } = broker.listTransactions({
    states: request.stateFilters,
    producerIds: request.producerIdFilters,
    minDurationMs: request.durationFilter,
  });
  const matched = await settled(
    matching(ports, transactions, request.transactionalIdPattern ?? ""),
  );
  const listed = "value" in matched ? matched.value : [];
  return {
    errorCode: errorNumber("error" in matched ? matched.error : error),
    unknownStateFilters: unknownStates,
    transactionStates: listed.map(({ transactionalId, producerId, state }) => ({
      transactionalId,
      producerId,
      transactionState: state,
    })),
  };
}

/** One id can take tens of milliseconds with the largest pattern. */
async function matching(
  { patterns, turns }: RequestContext["ports"],
  transactions: readonly ListedTransaction[],
  pattern: string,
): Promise<readonly ListedTransaction[]> {
  if (pattern === "") return transactions;
  const matches = patterns.compile(pattern);
  const found: ListedTransaction[] = [];
  for (const one of transactions) {
    if (turns.isSpent) await turns.next("large");
    if (matches(one.transactionalId)) found.push(one);
  }
  return found;
}

/** Only aborts are taken. Coordinators send their markers on the internal listener. */
export async function writeTxnMarkers(
  { markers }: Requests["WriteTxnMarkers"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["WriteTxnMarkers"]> {
  const items = markers.flatMap((marker) =>
    marker.topics.flatMap(({ name: topic, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ marker, topic, partition })),
    ),
  );
  const errorCodes = await inTurns(ports, items, (piece) =>
    Promise.all(
      piece.map(async ({ marker, topic, partition }) => {
        if (marker.transactionResult) return errorNumber("INVALID_REQUEST");
        const { producerId, producerEpoch, coordinatorEpoch } = marker;
        const abort = { topic, partition, producerId, producerEpoch, coordinatorEpoch };
        return errorNumber((await broker.abortPartitionTransaction(abort)).error);
      }),
    ),
  );
  let next = 0;
  return {
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({
          partitionIndex,
          errorCode: errorCodes[next++] ?? 0,
        })),
      })),
    })),
  };
}
