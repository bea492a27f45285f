/** The ShareSession stream: one member's fetches and acknowledgements at one leader. */

import { encodeMessage } from "../../../adapters/grpc/messages.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { partitionKey, type TopicPartition } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import {
  ACKNOWLEDGE,
  type AcknowledgementBatch,
} from "../../../core/share-partition/acknowledgements.ts";
import { CODECS, type In, type Out } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { FetchMemory } from "../../../server/operations/fetch/fetch-api.ts";
import {
  OPEN_SESSION_EPOCH,
  type PendingShareFetch,
  type ShareAcknowledgeRequest,
  type SharePartitionResult,
  type ShareResult,
} from "../../../server/queues/share/share-api.ts";
import { ShareConnection } from "../../../server/queues/share/share-connection.ts";
import type { BidiStream } from "../calls/bidi-stream.ts";
import { checkCount, checkNumber } from "../calls/checks.ts";
import { errorMessage, invalid } from "../calls/status.ts";
import { hintMessage } from "../messages/image-messages.ts";

type Request = In.ShareRequest;

const WAIT_MS = 30_000;
/** A response must fit into one message. Its first batch may be larger than this. */
const RESPONSE_BYTES = LIMITS.grpcMessageBytes / 8;
/** The stream is not read while this many calls are in flight. */
const IN_FLIGHT_COUNT = 1_024;
/**
 * The stream is not read while more than this waits behind a full queue. Until then, renewals and
 * outcomes are applied although one large response is still being sent.
 */
const BEHIND_BYTES = 64 * 1024;
/** The limit of a message's calls, of a call's partitions, and of a partition's ranges. */
const ENTRIES_COUNT = 32_768;
/** A fetch of a few bytes reads all partitions of the session. */
const TURN_CALLS_COUNT = 8;
const LAST_EPOCH = 0x7fff_ffff;

export interface ShareStreamOptions {
  readonly broker: CallerApi;
  readonly stream: BidiStream<Request>;
  readonly memory: FetchMemory;
}

export function serveShare(options: ShareStreamOptions): void {
  options.stream.handle(() => new ShareStream(options), options.memory);
}

class ShareStream {
  readonly #options: ShareStreamOptions;
  readonly #connection = new ShareConnection();
  readonly #inFlight = new Set<Promise<void>>();
  #member: Pick<ShareAcknowledgeRequest, "groupId" | "memberId" | "isWorker"> | undefined;
  #epoch = OPEN_SESSION_EPOCH;
  #partitions: readonly TopicPartition[] = [];
  #fetch: PendingShareFetch | undefined;
  #behindBytes = 0;

  constructor(options: ShareStreamOptions) {
    this.#options = options;
  }

  onMessage(request: Request): Promise<void> | undefined {
    this.#member ??= {
      groupId: request.groupId,
      memberId: request.memberId,
      isWorker: request.worker,
    };
    if (request.receiving) this.#connection.onReceiving();
    const calls = checkCount("calls", request.calls, ENTRIES_COUNT);
    return this.#options.stream.each(calls, (call) => this.#onCall(call), TURN_CALLS_COUNT);
  }

  #onCall(call: In.ShareCall): void {
    const id = call.correlationId;
    if (call.fetch) this.#respond(id, this.#startFetch(call.fetch));
    else if (call.acknowledge) this.#respond(id, this.#acknowledge(call.acknowledge));
    else if (call.stopFetch) this.#fetch?.finish();
    else throw invalid("calls", id, "a call must be a fetch, an acknowledge or a stop_fetch");
    const { stream } = this.#options;
    const isBehind = stream.full && this.#behindBytes > BEHIND_BYTES;
    if (this.#inFlight.size >= IN_FLIGHT_COUNT || isBehind) stream.pause();
  }

  answered(): Promise<unknown> {
    this.#fetch?.finish();
    return Promise.all(this.#inFlight);
  }

  onEnd(): void {
    this.#fetch?.finish();
    this.#connection.isEndedByBroker = this.#options.stream.hasFailed;
    this.#connection.close();
  }

  #session(): Omit<ShareAcknowledgeRequest, "partitions"> {
    const sessionEpoch = this.#epoch;
    this.#epoch = sessionEpoch === LAST_EPOCH ? 1 : sessionEpoch + 1;
    const { groupId = "", memberId = "", isWorker } = this.#member ?? {};
    return { connection: this.#connection, groupId, memberId, isWorker, sessionEpoch };
  }

  #startFetch(fetch: In.ShareFetch): Promise<ShareResult> {
    const { maxWaitMs } = fetch;
    if (maxWaitMs > WAIT_MS) throw invalid("max_wait_ms", maxWaitMs, `it must be 0 to ${WAIT_MS}`);
    const named = checkCount("partitions", fetch.partitions, ENTRIES_COUNT);
    let forgotten: TopicPartition[] = [];
    if (named.length > 0) {
      const kept = new Set(named.map(keyOf));
      forgotten = this.#partitions.filter((each) => !kept.has(keyOf(each)));
      this.#partitions = named;
    }
    const order = checkCount("topic_order", fetch.topicOrder, ENTRIES_COUNT);
    this.#fetch = this.#options.broker.shareFetch({
      priorities: order.length === 0 ? undefined : { order, count: fetch.topicsCount },
      partitions: named.map((each) => ({ ...each, acknowledgements: [] })),
      forgotten,
      maxWaitMs,
      maxBytes: RESPONSE_BYTES,
      maxRecords: Math.min(fetch.maxRecords, LAST_EPOCH),
      isRecordLimitStrict: true,
      isWatch: fetch.watch,
      skipsIsolated: fetch.skipIsolated,
      memory: this.#options.memory,
      ...this.#session(),
    });
    return this.#fetch.done;
  }

  #acknowledge({ partitions, unhurried }: In.ShareAcknowledge): Promise<ShareResult> {
    const acknowledged = checkCount("partitions", partitions, ENTRIES_COUNT).map((each) => ({
      id: checkNumber("partitions.id", each.id, 0) || undefined,
      acknowledgements: checkCount("ranges", each.ranges, ENTRIES_COUNT).map(acknowledgementOf),
      isUnhurried: unhurried,
      topicId: each.topicId,
      partition: each.partition,
    }));
    return this.#options.broker.shareAcknowledge({ partitions: acknowledged, ...this.#session() });
  }

  #respond(correlationId: number, result: Promise<ShareResult>): void {
    const { stream } = this.#options;
    const responded = result
      .then((answer) => {
        const { error, lockDurationMs } = answer;
        if (error !== undefined) throw new OttlaError(error.code, error.message);
        const response = {
          correlationId,
          servesWorkers: true,
          renewsWhileReceiving: true,
          backsOff: true,
          lockDurationMs,
          lockGraceMs: answer.lockGraceMs,
          deliveryCountLimit: answer.deliveryCountLimit,
          keepsDelays: true,
          keepsLocks: true,
          forbidsRenewals: answer.forbidsRenewals,
          paused: answer.paused,
          readyCount: answer.readyCount,
          readyRank: answer.readyRank,
          partitions: answer.partitions.flatMap((each) => this.#partitionMessage(each)),
        };
        // A worker reads nothing while its event loop is blocked, and its locks end with the stream.
        stream.slowReaderMs = Math.max(LIMITS.slowReaderMs, lockDurationMs);
        const message = encodeMessage(CODECS.ShareResponse, response);
        this.#behindBytes = stream.full ? this.#behindBytes + message.length : 0;
        stream.write(message);
        return stream.drained();
      })
      .catch((thrown: unknown) => (this.#connection.closed ? undefined : stream.fail(thrown)))
      .then(() => {
        this.#inFlight.delete(responded);
        if (this.#inFlight.size < IN_FLIGHT_COUNT) stream.resume();
      });
    this.#inFlight.add(responded);
  }

  #partitionMessage(result: SharePartitionResult): Out.SharePartitionResult[] {
    const { broker } = this.#options;
    const { acquired, partition, topicId } = result;
    const error = result.error ?? result.acknowledgeError;
    if (error === undefined && acquired.length === 0) return [];
    const batches = result.batches.map(({ bytes }) => bytes);
    const leader = hintMessage(result.leader, broker);
    return [{ topicId, partition, error: errorMessage(error), leader, batches, acquired }];
  }
}

function keyOf({ partition, topicId }: TopicPartition): string {
  return partitionKey(topicId, partition);
}

function acknowledgementOf(range: In.ShareAcknowledgement): AcknowledgementBatch {
  const { type } = range;
  if (type < ACKNOWLEDGE.accept || type > ACKNOWLEDGE.start) {
    throw invalid("ranges.type", type, "it must be ACCEPT, RELEASE, REJECT, RENEW or START");
  }
  const firstOffset = checkNumber("ranges.first_offset", range.firstOffset, 0);
  const lastOffset = checkNumber("ranges.last_offset", range.lastOffset, firstOffset);
  return {
    firstOffset,
    lastOffset,
    types: [type],
    reason: range.reason || undefined,
    delayMs: range.delayMs || undefined,
    isUncounted: range.uncounted || undefined,
    isUnsettled: range.unsettled || undefined,
    deliveryCount: range.deliveryCount || undefined,
  };
}
