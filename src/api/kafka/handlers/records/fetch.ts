/** Fetch: returns stored batches unchanged, as soon as there are any (KIP-74, 227, 320, 516). */
import { EMPTY_BYTES } from "../../../../core/base/bytes.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { WireRecords } from "../../../../core/kafka-wire/writer.ts";
import type { ErrorCode } from "../../../../core/model/errors.ts";
import { NONE } from "../../../../core/model/ids.ts";
import type {
  FetchOptions,
  PartitionFetch,
  PartitionFetchResult,
  PendingFetch,
} from "../../../../server/operations/fetch/fetch-api.ts";
import { hintedEndpoints } from "../../endpoints.ts";
import type { FetchSession, FetchTarget, SessionPartition } from "../../fetch-sessions.ts";
import { moveBehind, onceEach } from "../../fetch-sessions.ts";
import type { Handler, RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { awaitTopicIds } from "../common/topic-ids.ts";
import { visibleBatches } from "../common/visible-batches.ts";

type Request = Requests["Fetch"];
type Response = ResponseInputs["Fetch"];
type TopicResponse = Response["responses"][number];
type PartitionResponse = TopicResponse["partitions"][number];

/** A request with one of these epochs creates or closes a session. */
const INITIAL_EPOCH = 0;
const FINAL_EPOCH = -1;
const TOPIC_IDS = 13;
/** Older clients, kafka-python 2.0 among them, would go on asking the same broker for minutes. */
const KNOWS_STORAGE_ERROR = 6;
/** KIP-392; older clients would not understand where to go. */
const KNOWS_NEAREST = 11;
const KNOWS_ENDPOINTS = 16;
const READ_COMMITTED = 1;

interface Served {
  readonly target: FetchTarget;
  readonly result: PartitionFetchResult;
}

export const fetch: Handler<"Fetch"> = async (request, context) => {
  const { version, server } = context;
  const named = onceEach(targetsOf(request));
  if (request.replicaId >= 0 || (request.replicaState?.replicaId ?? NONE) >= 0) {
    // Replication uses only the internal listener, so a fetch from a replica is refused here.
    const refused = named.map((target) => failure(target, "CLUSTER_AUTHORIZATION_FAILED"));
    return { errorCode: 0, responses: respond(refused, request, version) };
  }
  const opened = openSession(request, named, context);
  if ("refusal" in opened) {
    return { errorCode: errorNumber(opened.refusal), responses: [] };
  }
  const { session } = opened;
  const epoch = session?.epoch;
  const targets =
    session === undefined ? named : [...session.partitions.values()].map(({ target }) => target);
  const served = await read(targets, request, context);
  if (session !== undefined) {
    // Another connection advanced or closed the session during the read.
    if (server.fetchSessions.find(session.id)?.epoch !== epoch) {
      return { errorCode: errorNumber("INVALID_FETCH_SESSION_EPOCH"), responses: [] };
    }
    const news = changesOf(session, served);
    const responses = respond(news, request, version);
    return { sessionId: session.id, ...answer(responses, news, context) };
  }
  const created =
    opened.create && targets.length > 0
      ? server.fetchSessions.create(targets, version >= TOPIC_IDS, context.broker.caller.principal)
      : undefined;
  if (created !== undefined) changesOf(created, served);
  const responses = respond(served, request, version);
  return { sessionId: created?.id ?? 0, ...answer(responses, served, context) };
};

function targetsOf({ topics }: Request): FetchTarget[] {
  const targets: FetchTarget[] = [];
  for (const { topic, topicId, partitions } of topics) {
    for (const partition of partitions) {
      targets.push({
        topic,
        topicId,
        partition: partition.partition,
        // Kafka reads every negative epoch as "not known".
        currentLeaderEpoch: Math.max(NONE, partition.currentLeaderEpoch),
        fetchOffset: partition.fetchOffset,
        lastFetchedEpoch: partition.lastFetchedEpoch,
        partitionMaxBytes: partition.partitionMaxBytes,
      });
    }
  }
  return targets;
}

/** The session that the request continues, or else whether to create one. */
function openSession(
  request: Request,
  named: readonly FetchTarget[],
  { broker, server: { fetchSessions }, version }: RequestContext,
):
  | { readonly refusal: ErrorCode }
  | { readonly session: FetchSession | undefined; readonly create: boolean } {
  const { sessionId, sessionEpoch } = request;
  const found = fetchSessions.find(sessionId);
  // Another principal can neither continue a session nor close it.
  const session = found?.principal === broker.caller.principal ? found : undefined;
  if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === FINAL_EPOCH) {
    if (session !== undefined) fetchSessions.remove(sessionId);
    return { session: undefined, create: sessionEpoch === INITIAL_EPOCH };
  }
  if (session === undefined) return { refusal: "FETCH_SESSION_ID_NOT_FOUND" };
  if (session.epoch !== sessionEpoch) return { refusal: "INVALID_FETCH_SESSION_EPOCH" };
  if (session.byId !== version >= TOPIC_IDS) return { refusal: "FETCH_SESSION_TOPIC_ID_ERROR" };
  const forgotten = request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((partition) => ({ topic, topicId, partition })),
  );
  if (!fetchSessions.update(session, named, forgotten)) {
    return { refusal: "FETCH_SESSION_ID_NOT_FOUND" };
  }
  if (session.partitions.size === 0) {
    fetchSessions.remove(session.id);
    return { session: undefined, create: false };
  }
  fetchSessions.advance(session);
  return { session, create: false };
}

async function read(
  targets: readonly FetchTarget[],
  request: Request,
  context: RequestContext,
): Promise<readonly Served[]> {
  const { broker, server, version } = context;
  const catchingUp = version >= TOPIC_IDS ? awaitTopicIds(broker, request.topics) : undefined;
  if (catchingUp !== undefined) await catchingUp;
  const names = targets.map(({ topic, topicId }) =>
    version >= TOPIC_IDS ? broker.topicName(topicId) : topic,
  );
  const fetches: PartitionFetch[] = [];
  targets.forEach((target, index) => {
    const topic = names[index];
    if (topic === undefined) return;
    const { fetchOffset: offset, partitionMaxBytes: maxBytes } = target;
    const { partition, currentLeaderEpoch, lastFetchedEpoch } = target;
    fetches.push({ topic, partition, offset, currentLeaderEpoch, lastFetchedEpoch, maxBytes });
  });
  const results = await (fetches.length <= TURN_COUNT ? fetchAtOnce : fetchInTurns)(
    context,
    fetches,
    {
      isolationLevel:
        request.isolationLevel === READ_COMMITTED ? "read_committed" : "read_uncommitted",
      minBytes: request.minBytes,
      maxBytes: Math.min(request.maxBytes, server.config.fetchMaxBytes),
      memory: server.answerMemory,
      onLent: context.afterSent,
      takesRanges: context.connection.stream.sendsFiles,
      // An unknown topic id is reported without waiting.
      maxWaitMs:
        fetches.length < targets.length || isWasteful(request, targets) ? 0 : request.maxWaitMs,
      clientRack: version >= KNOWS_NEAREST ? rackOf(request, fetches) : undefined,
    },
  );
  let next = 0;
  return targets.map((target, index) => {
    if (names[index] === undefined) return failure(target, "UNKNOWN_TOPIC_ID");
    return { target, result: results[next++] as PartitionFetchResult };
  });
}

/** Entries of a request that its response does not need: repeated, forgotten or without partitions. */
const SPARE_ENTRIES_COUNT = 1_000;

/** A waiting request stays in memory, so one that is far larger than its fetch does not wait. */
function isWasteful(
  { topics, forgottenTopicsData }: Request,
  targets: readonly FetchTarget[],
): boolean {
  let count = 0;
  for (const { partitions } of topics) count += Math.max(1, partitions.length);
  for (const { partitions } of forgottenTopicsData) count += Math.max(1, partitions.length);
  return count > targets.length + SPARE_ENTRIES_COUNT;
}

/** Partitions handled between two yields to the event loop, at about 5 us each. */
const TURN_COUNT = 5_000;

async function fetchAtOnce(
  { broker, connection, onWaiting }: RequestContext,
  fetches: readonly PartitionFetch[],
  options: FetchOptions,
): Promise<readonly PartitionFetchResult[]> {
  const pending = broker.fetchOnce(fetches, options);
  const forget = connection.whenClosed(() => pending.cancel());
  onWaiting();
  const results = await pending.done;
  forget();
  return results;
}

/**
 * Splits a very large fetch, and yields between the parts. The first part with enough data ends the
 * wait.
 */
async function fetchInTurns(
  { broker, connection, onWaiting, ports }: RequestContext,
  fetches: readonly PartitionFetch[],
  options: FetchOptions,
): Promise<readonly PartitionFetchResult[]> {
  const turnsCount = Math.ceil(fetches.length / TURN_COUNT);
  const maxBytes = Math.floor(options.maxBytes / turnsCount);
  // If all turns together have `minBytes`, at least one of them has its share.
  const minBytes = Math.ceil(options.minBytes / turnsCount);
  const pending: PendingFetch[] = [];
  for (let turn = 0; turn < turnsCount; turn++) {
    if (turn > 0) await ports.turns.next("large");
    const piece = fetches.slice(turn * TURN_COUNT, (turn + 1) * TURN_COUNT);
    pending.push(broker.fetchOnce(piece, { ...options, minBytes, maxBytes }));
  }
  const cancel = (): void => {
    for (const each of pending) each.cancel();
  };
  const forget = connection.whenClosed(cancel);
  onWaiting();
  await Promise.race(pending.map(({ done }) => done));
  // Disk reads may finish. If they were cancelled, partitions with data in memory would starve the
  // others.
  for (const each of pending) each.finish();
  const results = await Promise.all(pending.map(({ done }) => done));
  forget();
  return results.flat();
}

/**
 * A client that sends no leader epoch (KIP-320) is never redirected to a follower. Such clients
 * (kafkajs, librdkafka before 2.1) stay with a dead follower for five minutes, until their lease on
 * it expires, whatever the metadata says.
 */
function rackOf(
  { rackId }: Request,
  fetches: readonly Pick<FetchTarget, "currentLeaderEpoch">[],
): string {
  return fetches.every(({ currentLeaderEpoch }) => currentLeaderEpoch >= 0) ? rackId : "";
}

function failure(target: FetchTarget, code: ErrorCode): Served {
  const result = {
    error: { code, message: "" },
    highWatermark: NONE,
    lastStableOffset: NONE,
    logStartOffset: NONE,
    batches: [],
    leader: undefined,
    diverging: undefined,
    preferredReadReplica: NONE,
  };
  return { target, result };
}

/** The partitions that changed since the session's last response. Records them as sent. */
function changesOf(session: FetchSession, served: readonly Served[]): readonly Served[] {
  const partitions = [...session.partitions.values()];
  return served.filter(({ result }, index) => {
    const partition = partitions[index] as SessionPartition;
    const { error, highWatermark, logStartOffset, batches, diverging } = result;
    const redirected = result.preferredReadReplica !== NONE;
    const moved =
      highWatermark !== partition.highWatermark || logStartOffset !== partition.logStartOffset;
    partition.highWatermark = highWatermark;
    partition.logStartOffset = logStartOffset;
    const hasRecords = batches.length > 0 || result.ranges !== undefined;
    if (hasRecords) moveBehind(session, partition);
    const hasVerdict = redirected || error !== undefined || diverging !== undefined;
    return moved || hasRecords || hasVerdict;
  });
}

function respond(served: readonly Served[], request: Request, version: number): TopicResponse[] {
  const committed = request.isolationLevel === READ_COMMITTED;
  const topics: { topic: string; topicId: string; partitions: PartitionResponse[] }[] = [];
  for (const { target, result } of served) {
    const { topic, topicId } = target;
    let last = topics.at(-1);
    const same = version >= TOPIC_IDS ? last?.topicId === topicId : last?.topic === topic;
    if (last === undefined || !same) {
      last = { topic, topicId, partitions: [] };
      topics.push(last);
    }
    const response = partitionResponse(target.partition, result, { committed, version });
    const { appendTimes } = result;
    const hasTimes =
      request.includeAppendTimes && result.batches.length + (result.ranges?.length ?? 0) > 0;
    last.partitions.push(hasTimes ? { ...response, appendTimes } : response);
  }
  return topics;
}

/**
 * Java's consumer throws from `poll` on corrupt records, and on any error that Kafka does not
 * return for a Fetch. Both conditions are temporary here: a leader is elected soon, and another
 * replica has intact records.
 */
function wireCode(code: ErrorCode, version: number): ErrorCode {
  if (code === "LEADER_NOT_AVAILABLE") return "NOT_LEADER_OR_FOLLOWER";
  if (code !== "CORRUPT_MESSAGE" && code !== "KAFKA_STORAGE_ERROR") return code;
  return version < KNOWS_STORAGE_ERROR ? "NOT_LEADER_OR_FOLLOWER" : "KAFKA_STORAGE_ERROR";
}

function partitionResponse(
  partitionIndex: number,
  result: PartitionFetchResult,
  { committed, version }: { readonly committed: boolean; readonly version: number },
): PartitionResponse {
  const { error, highWatermark, lastStableOffset, logStartOffset } = result;
  const { leader, diverging, preferredReadReplica } = result;
  const response = {
    partitionIndex,
    errorCode: errorNumber(error && wireCode(error.code, version)),
    highWatermark,
    lastStableOffset,
    logStartOffset,
    abortedTransactions: committed ? (result.abortedTransactions ?? []) : null,
    preferredReadReplica,
    records: recordsOf(result),
  };
  if (diverging === undefined && leader === undefined) return response;
  return {
    ...response,
    ...(diverging === undefined ? {} : { divergingEpoch: diverging }),
    ...(leader === undefined
      ? {}
      : { currentLeader: { leaderId: leader.brokerId, leaderEpoch: leader.leaderEpoch } }),
  };
}

/** Never null, which old clients treat differently from empty. */
function recordsOf({ batches, ranges }: PartitionFetchResult): WireRecords {
  if (ranges !== undefined) return ranges;
  return batches.length === 0 ? EMPTY_BYTES : visibleBatches(batches).map(({ bytes }) => bytes);
}

function answer(
  responses: readonly TopicResponse[],
  served: readonly Served[],
  { broker, version }: RequestContext,
): Response {
  const hinted =
    version >= KNOWS_ENDPOINTS && served.some(({ result }) => result.leader !== undefined);
  if (!hinted) return { errorCode: 0, responses };
  const hints = served.map(({ result }) => result.leader);
  const nodeEndpoints = hintedEndpoints(hints, broker);
  return { errorCode: 0, responses, nodeEndpoints };
}
