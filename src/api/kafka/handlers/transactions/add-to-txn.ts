/** AddPartitionsToTxn and AddOffsetsToTxn, with which the classic flow registers what it writes to. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { numberInVersion } from "../common/transaction-errors.ts";

type Transaction = Requests["AddPartitionsToTxn"]["transactions"][number];
type TopicResults = ResponseInputs["AddPartitionsToTxn"]["resultsByTopicV3AndBelow"];

/** Kafka's brokers use these versions among themselves, and some clients send them too. */
const MANY_TRANSACTIONS = 4;

export async function addPartitionsToTxn(
  request: Requests["AddPartitionsToTxn"],
  context: RequestContext,
): Promise<ResponseInputs["AddPartitionsToTxn"]> {
  if (context.version < MANY_TRANSACTIONS) {
    const transaction = {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: request.v3AndBelowTopics,
    };
    const resultsByTopicV3AndBelow = await addPartitions(transaction, context);
    return { errorCode: 0, resultsByTransaction: [], resultsByTopicV3AndBelow };
  }
  const resultsByTransaction = await inTurns(context.ports, request.transactions, (piece) =>
    Promise.all(
      piece.map(async (transaction) => ({
        transactionalId: transaction.transactionalId,
        topicResults: await addPartitions(transaction, context),
      })),
    ),
  );
  return { errorCode: 0, resultsByTransaction, resultsByTopicV3AndBelow: [] };
}

async function addPartitions(
  { topics, ...transaction }: Transaction,
  { broker, version }: RequestContext,
): Promise<TopicResults> {
  const asked = topics.filter(({ partitions }) => partitions.length > 0);
  const partitions = asked.flatMap(({ name: topic, partitions: indexes }) =>
    indexes.map((partition) => ({ topic, partition })),
  );
  const { partitions: results } = await broker.addPartitions({ ...transaction, partitions });
  let next = 0;
  return asked.map(({ name, partitions: indexes }) => ({
    name,
    resultsByPartition: indexes.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: numberInVersion("AddPartitionsToTxn", version, results[next++]?.error),
    })),
  }));
}

export async function addOffsetsToTxn(
  request: Requests["AddOffsetsToTxn"],
  { broker, version }: RequestContext,
): Promise<ResponseInputs["AddOffsetsToTxn"]> {
  const { error } = await broker.addOffsets(request);
  return { errorCode: numberInVersion("AddOffsetsToTxn", version, error) };
}
