/** Produce: one record batch for each partition of the request. */

import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { topicByName } from "../../../../core/metadata/image.ts";
import type { ErrorCode } from "../../../../core/model/errors.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { claimsTransaction } from "../../../../core/record/validate.ts";
import type {
  PartitionProduce,
  ProduceResult,
  ProduceTransaction,
} from "../../../../server/operations/produce/produce-api.ts";
import type { ClientWriter } from "../../../../server/operations/produce/writer.ts";
import { hintedEndpoints } from "../../endpoints.ts";
import type { Handler, RequestContext } from "../../handler.ts";
import { Disconnect } from "../../handler.ts";
import { refusedBatchesOf } from "../../refused-batches.ts";
import { SMALL_DATA } from "../../request-limits.ts";
import { errorNumber } from "../../wire-errors.ts";
import { awaitTopicIds } from "../common/topic-ids.ts";
import { codeInVersion } from "../common/transaction-errors.ts";

type Topic = Requests["Produce"]["topicData"][number];
type PartitionData = Topic["partitionData"][number];
type TopicResponse = ResponseInputs["Produce"]["responses"][number];
type PartitionResponse = TopicResponse["partitionResponses"][number];

/** The first version that allows zstd (KIP-110). */
const KNOWS_ZSTD = 7;
/** Topics by id instead of by name (KIP-516). */
const TOPIC_IDS = 13;
/** KIP-951 */
const KNOWS_HINTS = 10;
/** The first version that adds the partition to its transaction (KIP-890). */
const ADDS_PARTITION = 12;
/** How long the leader's own write may take, whatever a client says. */
const OWN_WRITE_MS = 30_000;
/** Batches submitted in one turn of the event loop. */
const TURN_COUNT = SMALL_DATA.elementsCount;
const ATTRIBUTES_LOW_BYTE_AT = 22;
const COMPRESSION_MASK = 7;
const ZSTD = 4;

export const produce: Handler<"Produce"> = async (request, context) => {
  const { connection: sender, ports, version } = context;
  const writer: ClientWriter = { kind: "kafka-client", caller: context.broker.caller, sender };
  const acks = request.acks as -1 | 0 | 1;
  const { transactionalId } = request;
  const transaction: ProduceTransaction | undefined =
    transactionalId === null
      ? undefined
      : { transactionalId, version: version >= ADDS_PARTITION ? 2 : 1 };
  // As in Kafka, nothing of the request is written then.
  const lacksId =
    transaction === undefined &&
    request.topicData.some((topic) =>
      topic.partitionData.some(({ records }) => records !== null && claimsTransaction(records)),
    );
  const catchingUp =
    version >= TOPIC_IDS ? awaitTopicIds(context.broker, request.topicData) : undefined;
  if (catchingUp !== undefined) {
    context.keepOrder();
    await catchingUp;
  }
  const pending: (ProduceResult | Promise<ProduceResult>)[] = [];
  for (const topic of request.topicData) {
    const name = version >= TOPIC_IDS ? nameOf(context, topic) : topic.name;
    for (const data of topic.partitionData) {
      if (pending.length >= LIMITS.kafkaProducedPartitionsCount) {
        pending.push(TOO_MANY);
        continue;
      }
      // Only a large request pauses, and the connection's next one waits for `onWaiting`.
      if (pending.length > 0 && pending.length % TURN_COUNT === 0) await ports.turns.next("large");
      const refused = lacksId
        ? "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
        : refusalOf(name, data, version);
      if (refused !== undefined || name === undefined || data.records === null) {
        pending.push(failure(refused ?? "INVALID_RECORD", "there is no record batch"));
        continue;
      }
      const { index: partition, records: batch } = data;
      const timeoutMs = timeoutFor(request, context, name, partition);
      pending.push(
        submit({ topic: name, partition, batch, acks, timeoutMs, transaction, writer }, context),
      );
    }
  }
  context.onWaiting();
  const results = pending.length === 1 ? [await pending[0]!] : await Promise.all(pending);
  if (acks !== 0) return respond(request, results, context);
  const failed = results.find(({ error }) => error !== undefined);
  // With acks=0 there is no response. As in Kafka, a disconnect makes the client refresh its
  // metadata.
  if (failed?.error !== undefined) {
    throw new Disconnect(`a batch sent with acks=0 was refused: ${failed.error.code}`);
  }
  return undefined;
};

function submit(
  request: PartitionProduce<ClientWriter>,
  { broker, ports }: RequestContext,
): Promise<ProduceResult> {
  return broker
    .produce(request)
    .then((result) =>
      result.error === undefined
        ? result
        : refusedBatchesOf(ports).settle(request, result, (again) => broker.produce(again)),
    );
}

/** Kafka's timeout limits only the wait for followers, never the leader's own write. */
function timeoutFor(
  { acks, timeoutMs }: Requests["Produce"],
  { broker }: RequestContext,
  topic: string,
  partition: number,
): number {
  if (acks === 0 || timeoutMs >= OWN_WRITE_MS) return timeoutMs;
  if (acks === 1) return OWN_WRITE_MS;
  const isr = topicByName(broker.image(), topic)?.partitions[partition]?.isr;
  return isr?.length === 1 ? OWN_WRITE_MS : timeoutMs;
}

function nameOf({ broker }: RequestContext, { topicId }: Topic): string | undefined {
  return broker.topicName(topicId);
}

/** Errors that depend on the Kafka request, and that the broker would miss or name differently. */
function refusalOf(
  name: string | undefined,
  { records }: PartitionData,
  version: number,
): ErrorCode | undefined {
  if (name === undefined) return "UNKNOWN_TOPIC_ID";
  if (records === null || records.length === 0) return "INVALID_RECORD";
  const compression = (records[ATTRIBUTES_LOW_BYTE_AT] ?? 0) & COMPRESSION_MASK;
  if (version < KNOWS_ZSTD && compression === ZSTD) return "UNSUPPORTED_COMPRESSION_TYPE";
  return undefined;
}

function failure(code: ErrorCode, message: string): ProduceResult {
  const error = { code, message };
  const [baseOffset, logAppendTimeMs, logStartOffset] = [NONE, NONE, NONE];
  return { error, baseOffset, logAppendTimeMs, logStartOffset, leader: undefined };
}

/** Every client retries the batch after this error. */
const TOO_MANY = failure(
  "REQUEST_TIMED_OUT",
  `a request writes to at most ${LIMITS.kafkaProducedPartitionsCount} partitions`,
);

function respond(
  request: Requests["Produce"],
  results: readonly ProduceResult[],
  { broker, version }: RequestContext,
): ResponseInputs["Produce"] {
  let next = 0;
  let recordErrorsLeft: number = LIMITS.recordErrorsPerResponseCount;
  // As in Kafka, a topic without partitions has no answer.
  const asked = request.topicData.filter(({ partitionData }) => partitionData.length > 0);
  const responses = asked.map(({ name, topicId, partitionData }): TopicResponse => {
    const partitionResponses = partitionData.map(({ index }) => {
      const result = results[next++] as ProduceResult;
      const response = partitionResponse(index, result, recordErrorsLeft, version);
      recordErrorsLeft -= response.recordErrors?.length ?? 0;
      return response;
    });
    return { name, topicId, partitionResponses };
  });
  const moved = version >= KNOWS_HINTS && results.some(({ leader }) => leader !== undefined);
  if (!moved) return { responses };
  const hints = results.map(({ leader }) => leader);
  const nodes = hintedEndpoints(hints, broker);
  return { responses, nodeEndpoints: nodes };
}

function partitionResponse(
  index: number,
  result: ProduceResult,
  maxRecordErrors: number,
  version: number,
): PartitionResponse {
  const { error, baseOffset, logAppendTimeMs, logStartOffset, leader } = result;
  if (error === undefined) {
    return { index, errorCode: 0, baseOffset, logAppendTimeMs, logStartOffset, recordErrors: [] };
  }
  return {
    index,
    errorCode: errorNumber(wireCode(codeInVersion("Produce", version, error.code))),
    baseOffset,
    logAppendTimeMs,
    logStartOffset,
    recordErrors: (result.recordErrors ?? [])
      .slice(0, maxRecordErrors)
      .map(({ batchIndex, message }) => ({ batchIndex, batchIndexErrorMessage: message })),
    // A client that knows only the id of a hidden topic must not learn its name.
    errorMessage:
      version >= TOPIC_IDS && error.code === "TOPIC_AUTHORIZATION_FAILED" ? null : error.message,
    ...(leader === undefined
      ? {}
      : { currentLeader: { leaderId: leader.brokerId, leaderEpoch: leader.leaderEpoch } }),
  };
}

/** Maps an error to the one that Kafka returns for Produce. */
function wireCode(code: ErrorCode): ErrorCode {
  switch (code) {
    // A batch of magic 0 or 1 (LogValidator).
    case "UNSUPPORTED_FOR_MESSAGE_FORMAT":
      return "INVALID_RECORD";
    // The batch decompresses to too much. At this error Java's producer splits it and retries.
    case "LIMIT_EXCEEDED":
      return "MESSAGE_TOO_LARGE";
    // librdkafka fails the batch on this error. Every client retries after a timeout, which also
    // blames neither the disk nor the replicas.
    case "THROTTLING_QUOTA_EXCEEDED":
      return "REQUEST_TIMED_OUT";
    default:
      return code;
  }
}
