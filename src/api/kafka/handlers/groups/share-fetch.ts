/** ShareFetch and ShareAcknowledge (KIP-932, 1206 and 1222), which a partition's leader serves. */
import { EMPTY_BYTES } from "../../../../core/base/bytes.ts";
import type { Requests } from "../../../../core/kafka-wire/messages.ts";
import type { ItemError } from "../../../../core/metadata/commands.ts";
import type { ErrorCode } from "../../../../core/model/errors.ts";
import { NONE } from "../../../../core/model/ids.ts";
import {
  refusedShare,
  type ShareAcknowledgeRequest,
  type SharePartitionResult,
  type ShareResult,
} from "../../../../server/queues/share/share-api.ts";
import { ShareConnection } from "../../../../server/queues/share/share-connection.ts";
import type { Connection } from "../../connection.ts";
import { hintedEndpoints } from "../../endpoints.ts";
import type { Handler, RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { groupedBy } from "../common/grouped.ts";

const ACQUIRE_MODES = { batchOptimized: 0, recordLimit: 1 } as const;
/** The length of a UUID in its longest form. */
const MEMBER_ID_CHARACTERS = 36;

const SHARE_CONNECTIONS = new WeakMap<Connection, ShareConnection>();

export const shareFetch: Handler<"ShareFetch"> = async (request, context) => {
  const refusal = refusalOf("ShareFetch", request, context, fetchProblemOf(request));
  const fetching = refusal ?? fetchRecords(request, context);
  context.onWaiting();
  const result = await fetching;
  return responseOf(withoutLeaderHints(result), context, (partition) => ({
    errorCode: fetchErrorNumber(partition.error),
    errorMessage: partition.error?.message ?? null,
    acknowledgeErrorCode: wireNumber(partition.acknowledgeError),
    acknowledgeErrorMessage: partition.acknowledgeError?.message ?? null,
    records:
      partition.batches.length === 0 ? EMPTY_BYTES : partition.batches.map(({ bytes }) => bytes),
    acquiredRecords: partition.acquired,
  }));
};

export const shareAcknowledge: Handler<"ShareAcknowledge"> = async (request, context) => {
  const result =
    refusalOf("ShareAcknowledge", request, context, undefined) ??
    (await context.broker.shareAcknowledge(sessionRequestOf(request, context)));
  return responseOf(result, context, ({ acknowledgeError }) => ({
    errorCode: wireNumber(acknowledgeError),
    errorMessage: acknowledgeError?.message ?? null,
  }));
};

/**
 * A new leader can get a fetch before it learns of its election, and its hint would then name the
 * dead leader. franz-go follows a hint without comparing epochs, and stays there until that broker
 * returns. Without a hint, every client refreshes its metadata.
 */
function withoutLeaderHints(result: ShareResult): ShareResult {
  return { ...result, partitions: result.partitions.map((one) => ({ ...one, leader: undefined })) };
}

function fetchRecords(
  request: Requests["ShareFetch"],
  context: RequestContext,
): Promise<ShareResult> {
  const { broker, server } = context;
  return broker.shareFetch({
    ...sessionRequestOf(request, context),
    forgotten: request.forgottenTopicsData.flatMap(({ partitions, topicId }) =>
      partitions.map((partition) => ({ topicId, partition })),
    ),
    maxWaitMs: Math.max(0, request.maxWaitMs),
    maxBytes: Math.max(0, Math.min(request.maxBytes, server.config.fetchMaxBytes)),
    maxRecords: Math.max(0, request.maxRecords),
    isRecordLimitStrict: request.shareAcquireMode === ACQUIRE_MODES.recordLimit,
    batchSize: request.batchSize > 0 ? request.batchSize : undefined,
    memory: server.answerMemory,
  }).done;
}

function sessionRequestOf(
  request: Requests["ShareFetch" | "ShareAcknowledge"],
  { connection }: RequestContext,
): ShareAcknowledgeRequest {
  return {
    connection: shareConnectionOf(connection),
    groupId: request.groupId ?? "",
    memberId: request.memberId ?? "",
    sessionEpoch: request.shareSessionEpoch,
    isRenewal: request.isRenewAck,
    isKafkaClient: true,
    partitions: request.topics.flatMap(({ partitions, topicId }) =>
      partitions.map(({ acknowledgementBatches, partitionIndex }) => ({
        topicId,
        partition: partitionIndex,
        acknowledgements: acknowledgementBatches.map(
          ({ acknowledgeTypes: types, firstOffset, lastOffset }) => ({
            firstOffset,
            lastOffset,
            types,
          }),
        ),
      })),
    ),
  };
}

/** Sessions end with their connection, which releases the records that they hold. */
function shareConnectionOf(connection: Connection): ShareConnection {
  const known = SHARE_CONNECTIONS.get(connection);
  if (known !== undefined) return known;
  const created = new ShareConnection();
  SHARE_CONNECTIONS.set(connection, created);
  connection.whenClosed(() => created.close());
  return created;
}

/** Checks what only this protocol can get wrong, in Kafka's order: group id, ACL, other fields. */
function refusalOf(
  api: string,
  { groupId, memberId }: Requests["ShareFetch" | "ShareAcknowledge"],
  { broker }: RequestContext,
  otherProblem: string | undefined,
): ShareResult | undefined {
  const invalid = (message: string): ItemError => ({ code: "INVALID_REQUEST", message });
  if (groupId === null) return refusedShare(invalid("group_id is null; a group id is required"));
  const length = memberId?.length ?? 0;
  const problem =
    length === 0 || length > MEMBER_ID_CHARACTERS
      ? `member_id has ${length} characters; expected 1 to ${MEMBER_ID_CHARACTERS}`
      : otherProblem;
  if (problem === undefined) return undefined;
  return refusedShare(broker.refusal(api, "read", "group", groupId) ?? invalid(problem));
}

function fetchProblemOf(request: Requests["ShareFetch"]): string | undefined {
  const { isRenewAck, maxBytes, maxRecords, maxWaitMs, minBytes, shareAcquireMode: mode } = request;
  if (mode !== ACQUIRE_MODES.batchOptimized && mode !== ACQUIRE_MODES.recordLimit) {
    return `share_acquire_mode is ${mode}; expected 0 (batch_optimized) or 1 (record_limit)`;
  }
  if (isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((value) => value !== 0)) {
    return "with is_renew_ack, max_bytes, min_bytes, max_records and max_wait_ms must be 0";
  }
  return undefined;
}

/** Java's share consumer throws from `poll` at these errors, although they are temporary here. */
const TEMPORARY: Partial<Record<ErrorCode, ErrorCode>> = {
  LEADER_NOT_AVAILABLE: "NOT_LEADER_OR_FOLLOWER",
  SHUTTING_DOWN: "NOT_LEADER_OR_FOLLOWER",
};

function wireNumber(error: ItemError | undefined): number {
  return errorNumber(error && (TEMPORARY[error.code] ?? error.code));
}

/** For a fetch, Java's share consumer retries no error of a coordinator and no timeout. */
function fetchErrorNumber(error: ItemError | undefined): number {
  if (error?.code === "CORRUPT_MESSAGE") return errorNumber("KAFKA_STORAGE_ERROR");
  const isUnavailable = error !== undefined && STATE_UNAVAILABLE.has(error.code);
  return isUnavailable ? errorNumber("OFFSET_NOT_AVAILABLE") : wireNumber(error);
}

const STATE_UNAVAILABLE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
  "REQUEST_TIMED_OUT",
]);

function responseOf<Fields>(
  { error, lockDurationMs, partitions }: ShareResult,
  { broker }: RequestContext,
  fieldsOf: (partition: SharePartitionResult) => Fields,
) {
  const hints = partitions.flatMap(({ leader }) => leader ?? []);
  return {
    errorCode: errorNumber(error),
    errorMessage: error?.message ?? null,
    acquisitionLockTimeoutMs: lockDurationMs,
    responses: groupedBy(partitions, ({ topicId }) => topicId).map(([topicId, results]) => ({
      topicId,
      partitions: results.map((result) => ({
        partitionIndex: result.partition,
        currentLeader: {
          leaderId: result.leader?.brokerId ?? NONE,
          leaderEpoch: result.leader?.leaderEpoch ?? NONE,
        },
        ...fieldsOf(result),
      })),
    })),
    nodeEndpoints: hints.length === 0 ? [] : hintedEndpoints(hints, broker),
  };
}
