/**
 * The producer's decisions: which batch a record joins, when a batch is sealed and sent, and what a
 * result means. The core is pure. Time comes in as the monotonic `nowMs`, and actions go out as
 * `ProducerEffects`.
 *
 * With idempotence, a partition's acknowledged records are in its log exactly once and in `append`
 * order, whatever fails or is retried.
 *
 * With acks 0, sends resolve early, but their batch is kept until the broker has answered. It is sent
 * again only if that can neither repeat nor reorder records, and otherwise fails.
 */

import { assert } from "../../../core/base/assert.ts";
import { Prng } from "../../../core/base/prng.ts";
import type { Compression } from "../../../core/model/compression.ts";
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, type LeaderEpoch, NONE, type Offset } from "../../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { BatchBuilder, type FieldValue, type RecordHeader } from "../../../core/record/records.ts";
import { type RetryLimits, retryDelayMs } from "../../cluster/core/retry-delay.ts";
import { BufferPool } from "./buffer-pool.ts";
import { PartitionQueue } from "./partition-queue.ts";
import { RoundRobin, UnkeyedChoice } from "./partitioner.ts";
import { type BatchQueue, ProducerBatch, type Written } from "./producer-batch.ts";
import type { ProducerIdentity } from "./producer-identity.ts";
import { OVERLOAD_ENDS, SendLimits } from "./send-limits.ts";

export interface ProducerCoreOptions {
  readonly idempotent: boolean;
  /** For acks 0. Default false. */
  readonly atMostOnce?: boolean;
  /**
   * Requires `idempotent`. The identity then comes from the transaction coordinator, and changes
   * only between transactions. Default false.
   */
  readonly transactional?: boolean;
  /**
   * An invalid record splits its batch instead of failing it. Without idempotence, a partition then has
   * one batch in flight, so that none overtakes the halves. A batch that is refused after an attempt
   * that may have written it fails with DELIVERY_TIMED_OUT. Default false.
   */
  readonly isGateway?: boolean | undefined;
  /** How long a batch waits for more records. */
  readonly lingerMs: number;
  /** Whether a batch skips `lingerMs` when its partition has nothing in flight. */
  readonly sendWhenIdle: boolean;
  readonly batchSizeBytes: number;
  /** Maximum size of a record, and of the batches in one request. */
  readonly maxRequestBytes: number;
  /** Maximum in-flight batches per partition, counted from the oldest unanswered one. */
  readonly maxInFlightBatches: number;
  readonly bufferBytes: number;
  readonly deliveryTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** A request unanswered for this long makes the leader suspect. */
  readonly stallMs: number;
  readonly retry: RetryLimits;
  readonly compression: Compression;
  readonly crc32c: (bytes: Uint8Array) => number;
  /** Seeds the choice of partitions for records without a key. */
  readonly seed: number;
}

/** A record for `append`. */
export interface AppendedRecord {
  readonly key: FieldValue;
  readonly value: FieldValue;
  readonly headers: readonly RecordHeader[];
  /** In ms since the Unix epoch. */
  readonly timestamp: number;
  /** The record's size according to `recordBytes`. */
  readonly bytes: number;
}

export interface LeaderState {
  readonly partition: number;
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}

interface BatchError {
  readonly code: ErrorCode;
  readonly message: string;
  /** The setting that the batch violates, if the broker names one. */
  readonly field?: string | undefined;
}

export interface ProduceOutcome {
  readonly error: BatchError | undefined;
  readonly baseOffset: Offset;
  readonly logAppendTimeMs: number;
  readonly duplicates?: readonly number[] | undefined;
  readonly conflicts?: readonly number[] | undefined;
  /** The broker refused the batch without having a leader's log to append it to. */
  readonly hadNoLog?: boolean;
}

export interface SendEffect<Attachment> {
  readonly brokerId: BrokerId;
  /**
   * At most one batch per partition, each with `bytes` set. Copy the bytes before the next drain.
   */
  readonly batches: readonly ProducerBatch<Attachment>[];
}

export interface ProducerEffects<Attachment> {
  readonly sends: readonly SendEffect<Attachment>[];
  /** Batches to compress. The driver passes each result to `onCompressed`. */
  readonly compress: readonly ProducerBatch<Attachment>[];
  /** Batches that have succeeded or failed since the last drain. */
  readonly settled: readonly ProducerBatch<Attachment>[];
  /** Some partition has no usable leader. */
  readonly metadataWanted: boolean;
  readonly identityWanted: boolean;
  /** Brokers whose stream must be dropped, because they are silent or it holds failed batches. */
  readonly hungBrokers: readonly BrokerId[];
  /** The latest time for the next `drain`; Infinity if only an event requires one. */
  readonly wakeAtMs: number;
}

/** Errors after which the batch may or may not have been appended. */
const AMBIGUOUS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "REQUEST_TIMED_OUT",
  "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
  "NETWORK_EXCEPTION",
]);
/**
 * Errors that usually come before the append. A leader that loses leadership or its disk also
 * returns them for a batch that a follower already has, and that follower may become leader later.
 */
const MAYBE_PASSED_ON: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "NOT_LEADER_OR_FOLLOWER",
  "KAFKA_STORAGE_ERROR",
]);
/** Errors that suggest that the leader has changed or is not ready. */
const LEADER_SUSPECT: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "NOT_LEADER_OR_FOLLOWER",
  "LEADER_NOT_AVAILABLE",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "KAFKA_STORAGE_ERROR",
  "REPLICA_NOT_AVAILABLE",
  "BROKER_NOT_AVAILABLE",
  "NETWORK_EXCEPTION",
  "SHUTTING_DOWN",
  // A replaced leader with stale metadata returns this for as long as it misses the change.
  "NOT_ENOUGH_REPLICAS",
]);
const SEQUENCE_MODULUS = 0x8000_0000;
/** Upper bound for a record's varints, attributes and deltas. */
const RECORD_OVERHEAD_BYTES = 36;
const SMALLEST_BATCH_BYTES = 1024;
/**
 * With more unanswered batches than this, a batch that is not full waits for its partition's earlier
 * ones. Brokers work per batch, so five tiny ones for each of thousands of partitions only delay them.
 */
const CROWDED_BATCHES_COUNT = 1_000;

/** Estimates a record's size in a batch. It is an upper bound unless a string is not ASCII. */
export function recordBytes(
  key: FieldValue,
  value: FieldValue,
  headers: readonly RecordHeader[],
): number {
  let size = RECORD_OVERHEAD_BYTES + (key === null ? 0 : key.length);
  if (value !== null) size += value.length;
  // V8 does not optimize the iteration of a frozen array, which the shared empty list is.
  if (headers.length === 0) return size;
  for (const header of headers) size += 10 + header.key.length * 3 + (header.value?.length ?? 0);
  return size;
}

/** A topic's queues, by partition, and its partitioner state. */
export interface TopicQueues<Attachment> {
  readonly name: string;
  readonly queues: BatchQueue<Attachment>[];
  /** Queues of partitions that the last metadata did not name, by partition. */
  readonly gone: Map<number, BatchQueue<Attachment>>;
  readonly unkeyed: UnkeyedChoice;
  readonly roundRobin: RoundRobin;
  /** Whether a partition's leader is known and reachable. */
  readonly isAvailable: (partition: number) => boolean;
}

const OF_ONE_SCHEDULE: ReadonlySet<string> = new Set([
  "INVALID_RECORD",
  "TOPIC_AUTHORIZATION_FAILED",
]);

/** Whether only the send at fault may fail, and not the others that share its batch. */
function concernsOneRecord(
  topic: string,
  { code, field }: BatchError,
  { isGateway }: ProducerCoreOptions,
): boolean {
  if (topic === SCHEDULED_TOPIC) return OF_ONE_SCHEDULE.has(code);
  if (isGateway) return code === "INVALID_RECORD" || code === "INVALID_TIMESTAMP";
  return code === "INVALID_RECORD" && field === "max.decompressed.message.bytes";
}

export class ProducerCore<Attachment> {
  readonly #options: ProducerCoreOptions;
  readonly #sendsOneBatch: boolean;
  readonly #prng: Prng;
  readonly #pool: BufferPool;
  readonly #topics = new Map<string, TopicQueues<Attachment>>();
  /** Queues that hold a batch. */
  readonly #active = new Set<BatchQueue<Attachment>>();
  readonly #unsettled = new Set<ProducerBatch<Attachment>>();
  readonly #down = new Set<BrokerId>();
  /** When each broker last answered a batch or sent a notice, and when it last sent a notice. */
  readonly #heardMs = new Map<BrokerId, number>();
  readonly #throttledMs = new Map<BrokerId, number>();
  readonly #limits = new SendLimits((brokerId) => this.#unansweredBytes(brokerId));
  #settled: ProducerBatch<Attachment>[] = [];
  #compress: ProducerBatch<Attachment>[] = [];
  /** Batches that have failed in flight since the last drain. */
  readonly #abandoned: ProducerBatch<Attachment>[] = [];
  #identity: ProducerIdentity | undefined;
  #usedBytes = 0;
  #nextOrder = 1;
  #rotation = 0;

  constructor(options: ProducerCoreOptions) {
    assert(options.maxInFlightBatches >= 1, "at least one batch must be allowed in flight");
    this.#options = options;
    this.#sendsOneBatch = options.isGateway === true && !options.idempotent;
    this.#prng = new Prng(options.seed);
    this.#pool = new BufferPool(options.batchSizeBytes, options.bufferBytes);
  }

  /** Returns the unsettled batches, oldest first. */
  unsettled(): readonly ProducerBatch<Attachment>[] {
    return [...this.#unsettled];
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Undefined before the topic's first metadata. */
  topic(name: string): TopicQueues<Attachment> | undefined {
    return this.#topics.get(name);
  }

  /** Returns the topics that have unsettled records. */
  activeTopics(): ReadonlySet<string> {
    return new Set([...this.#active].map(({ topic }) => topic));
  }

  /** Chooses the partition for a record of size `bytes` that has no key. */
  unkeyedPartition(topic: TopicQueues<Attachment>, bytes: number): number {
    const choose = () => topic.unkeyed.current(topic.queues.length, topic.isAvailable, this.#below);
    const partition = choose();
    const queue = topic.queues[partition];
    // Seal here, not in `append`, or this record would start a batch that no other record joins.
    if (queue?.open === undefined || this.#fits(queue, queue.open, bytes)) return partition;
    this.#seal(queue, queue.open);
    return choose();
  }

  roundRobinPartition(topic: TopicQueues<Attachment>): number {
    return topic.roundRobin.next(topic.queues.length, topic.isAvailable);
  }

  hasMemoryFor(bytes: number): boolean {
    return this.#usedBytes + bytes <= this.#options.bufferBytes;
  }

  /** Takes the leaders of all partitions of a topic, in order. */
  updateLeaders(name: string, leaders: readonly LeaderState[], nowMs: number): void {
    let topic = this.#topics.get(name);
    if (topic === undefined) {
      topic = this.#newTopic(name);
      this.#topics.set(name, topic);
    }
    const { gone, queues } = topic;
    // Fewer partitions mean that the topic was recreated. The partitioner must not choose the
    // missing ones, and their batches must not be sent.
    for (const queue of queues.splice(leaders.length)) {
      queue.leader = NONE;
      gone.set(queue.partition, queue);
    }
    for (const { partition, leader, leaderEpoch } of leaders) {
      let queue = queues[partition];
      if (queue === undefined) {
        // Reuse the old queue, because the shorter list may have been stale. A new queue would
        // restart the sequence under the same identity. The broker would then acknowledge its
        // batches as duplicates without writing them.
        queue =
          gone.get(partition) ??
          new PartitionQueue<ProducerBatch<Attachment>>(
            name,
            partition,
            this.#options.batchSizeBytes,
          );
        gone.delete(partition);
        queues[partition] = queue;
      }
      if (queue.leader === leader && queue.leaderEpoch === leaderEpoch) continue;
      queue.leader = leader;
      queue.leaderEpoch = leaderEpoch;
      queue.leaderSuspect = false;
      queue.accepted.clear();
      // A new leader ends the backoff.
      queue.retryAtMs = nowMs;
    }
  }

  /**
   * Drops the queues of a topic that no longer exists. Returns false if they are still needed.
   *
   * The topic may only seem deleted, and a new queue starts at sequence 0. It must therefore get an
   * identity that the old queue never had, or the broker would take its batches for duplicates.
   */
  forgetTopic(name: string): boolean {
    const topic = this.#topics.get(name);
    if (topic === undefined) return true;
    const queues = [...topic.queues, ...topic.gone.values()];
    if (queues.some(({ isEmpty }) => !isEmpty)) return false;
    const current = this.#identity;
    const hasUsedCurrent =
      current !== undefined &&
      queues.some((queue) => queue.identity === current || queue.retiredIdentity === current);
    if (hasUsedCurrent) {
      // Only the next transaction brings a new identity.
      if (this.#options.transactional === true) return false;
      this.#identity = undefined;
    }
    this.#topics.delete(name);
    return true;
  }

  /** Sets the identity for partitions that have none, or for all partitions of a new transaction. */
  setIdentity(identity: ProducerIdentity): void {
    this.#identity = identity;
  }

  /** Whether the first batch will have to wait for an identity. */
  get lacksIdentity(): boolean {
    return this.#options.idempotent && this.#identity === undefined;
  }

  /** Records why no producer id is available, so that a delivery timeout can report it. */
  noteIdentityError(error: OttlaError): void {
    for (const queue of this.#active) {
      if (queue.identity === undefined) queue.lastError = error;
    }
  }

  /**
   * Adds a record to its partition's open batch and returns the batch. The record's index in it is
   * `batch.recordsCount - 1`. The caller must have checked `hasMemoryFor`, and the partition must
   * be known.
   */
  append(
    topic: TopicQueues<Attachment>,
    partition: number,
    record: AppendedRecord,
    nowMs: number,
  ): ProducerBatch<Attachment> {
    const queue = topic.queues[partition];
    assert(queue !== undefined, "records are appended to known partitions");
    let batch = queue.open;
    if (batch !== undefined && !this.#fits(queue, batch, record.bytes)) {
      this.#seal(queue, batch);
      batch = undefined;
    }
    if (batch === undefined) batch = this.#openBatch(queue, record.bytes, nowMs);
    batch.builder.appendFields(record.timestamp, record.key, record.value, record.headers);
    batch.reservedBytes += record.bytes;
    this.#usedBytes += record.bytes;
    return batch;
  }

  onCompressed(batch: ProducerBatch<Attachment>, section: Uint8Array): void {
    if (batch.state !== "done") batch.compressed = section;
  }

  onCompressionFailed(batch: ProducerBatch<Attachment>, error: OttlaError): void {
    if (batch.state !== "done") this.#fail(batch, error);
  }

  /**
   * The broker's stream ended, so its unanswered batches are retried. After a clean end, the broker
   * has read none of them.
   */
  onBrokerLost(brokerId: BrokerId, error: OttlaError, nowMs: number, isClean = false): void {
    this.#down.add(brokerId);
    if (error.cause instanceof OttlaError && OVERLOAD_ENDS.has(error.cause.code)) {
      this.#limits.onOverloaded(brokerId, nowMs);
    }
    for (const queue of this.#active) {
      for (const batch of [...queue.inFlight]) {
        if (batch.sentTo !== brokerId) continue;
        const hasLeft = !this.#options.atMostOnce || batch.handedOverAttempt === batch.attempt;
        this.#retryLater(batch, error, hasLeft && !isClean, nowMs);
      }
    }
  }

  /** The broker is alive, but a quota or a slow link delays its requests. */
  onThrottled(brokerId: BrokerId, nowMs: number): void {
    // Sends that resolve early would otherwise fill the network's buffers.
    if (this.#options.atMostOnce) this.#limits.onOverloaded(brokerId, nowMs);
    this.#heardMs.set(brokerId, nowMs);
    this.#throttledMs.set(brokerId, nowMs);
  }

  /** With acks 0, the network has taken the batch. */
  onHandedOver(batch: ProducerBatch<Attachment>, attempt: number): void {
    if (batch.state !== "done" && batch.attempt === attempt) batch.handedOverAttempt = attempt;
  }

  /** The broker can be reached (again). */
  onBrokerUp(brokerId: BrokerId): void {
    this.#down.delete(brokerId);
  }

  /** A broker's answer for one batch; ignored unless it belongs to the batch's present attempt. */
  onResult(
    batch: ProducerBatch<Attachment>,
    attempt: number,
    outcome: ProduceOutcome,
    nowMs: number,
  ): void {
    if (batch.state !== "in-flight" || batch.attempt !== attempt) return;
    const { queue } = batch;
    const { error } = outcome;
    this.#heardMs.set(batch.sentTo, nowMs);
    if (error === undefined) {
      queue.failingSinceMs = undefined;
      queue.lastError = undefined;
      queue.leaderSuspect = false;
      if (batch.sentTo === queue.leader) queue.accepted.add(batch);
      queue.writtenOrder = Math.max(queue.writtenOrder, batch.place.order);
      if (batch.place.order > queue.uncertainOrder) queue.uncertainOrder = -1;
      this.#limits.onAcknowledged(batch.sentTo, batch.bytes?.length ?? 0);
      const { baseOffset, logAppendTimeMs } = outcome;
      if (outcome.duplicates?.length) batch.duplicates = new Set(outcome.duplicates);
      if (outcome.conflicts?.length) batch.conflicts = new Set(outcome.conflicts);
      this.#settle(batch, { baseOffset, logAppendTimeMs });
      return;
    }
    const refusal = new OttlaError(error.code, placed(queue, error.message));
    if (this.#options.transactional === true && this.#isSequenceRefusal(batch, error.code)) {
      // A new identity would undo fencing, so the batch fails, and its transaction aborts.
      const isOvertaken = error.code !== "INVALID_PRODUCER_EPOCH" && !queue.isHead(batch);
      if (isOvertaken) this.#retryLater(batch, refusal, false, nowMs);
      else this.#fail(batch, refusal, true);
    } else if (this.#isSequenceRefusal(batch, error.code)) {
      if (queue.isHead(batch)) {
        queue.reset ??=
          error.code === "OUT_OF_ORDER_SEQUENCE_NUMBER" ? "out-of-order" : "unknown-producer";
      }
      this.#retryLater(batch, refusal, false, nowMs);
    } else if (error.code === "MESSAGE_TOO_LARGE" && batch.recordsCount > 1) {
      // In `__scheduled` it is one record's target that refuses, so smaller batches would not help.
      if (queue.topic !== SCHEDULED_TOPIC) {
        queue.batchSizeBytes = Math.max(SMALLEST_BATCH_BYTES, batch.builder.sizeBytes >> 1);
        queue.capacityHintBytes = Math.min(queue.capacityHintBytes, queue.batchSizeBytes);
      }
      this.#split(batch, refusal);
    } else if (batch.recordsCount > 1 && concernsOneRecord(queue.topic, error, this.#options)) {
      this.#split(batch, refusal);
    } else if (refusal.retriable) {
      if (error.code === "THROTTLING_QUOTA_EXCEEDED")
        this.#limits.onOverloaded(batch.sentTo, nowMs);
      const mayRepeat =
        this.#options.atMostOnce === true && MAYBE_PASSED_ON.has(error.code) && !outcome.hadNoLog;
      this.#retryLater(batch, refusal, AMBIGUOUS.has(error.code) || mayRepeat, nowMs);
    } else {
      this.#fail(batch, refusal, true);
    }
  }

  /** Fails every batch, for a producer that closes without waiting or aborts its transaction. */
  failAll(error: OttlaError | ((topic: string) => OttlaError)): void {
    for (const batch of [...this.#unsettled]) {
      if (batch.parts !== undefined) continue;
      this.#fail(batch, typeof error === "function" ? error(batch.queue.topic) : error);
    }
  }

  /**
   * `pressed` is true while a send waits for memory or a flush is pending. Batches do not linger
   * then.
   */
  drain(nowMs: number, pressed: boolean): ProducerEffects<Attachment> {
    this.#pool.recycle();
    const hung = new Set<BrokerId>();
    const sendable: BatchQueue<Attachment>[] = [];
    let metadataWanted = false;
    let identityWanted = false;
    let wakeAtMs = Number.POSITIVE_INFINITY;
    for (const queue of this.#active) {
      const expiresMs = this.#expire(queue, nowMs);
      const stalledAtMs = this.#checkInFlight(queue, nowMs, hung);
      if (queue.reset !== undefined && queue.inFlight.length === 0) this.#applyReset(queue);
      if (this.#options.atMostOnce) this.#failUnrepeatable(queue);
      if (queue.isEmpty) {
        this.#active.delete(queue);
        continue;
      }
      wakeAtMs = Math.min(wakeAtMs, expiresMs, stalledAtMs);
      const usable = queue.leader !== NONE && !this.#down.has(queue.leader);
      if (!usable || queue.leaderSuspect) metadataWanted = true;
      const signed = this.#hasIdentity(queue);
      if (!signed) identityWanted = true;
      if (!usable || !signed || queue.reset !== undefined) continue;
      if (queue.retryAtMs > nowMs) {
        wakeAtMs = Math.min(wakeAtMs, queue.retryAtMs);
        continue;
      }
      const dueMs = this.#sealIfDue(queue, nowMs, pressed);
      wakeAtMs = Math.min(wakeAtMs, dueMs);
      sendable.push(queue);
    }
    // Failed batches would pile up in a delayed stream, and all later ones would fail behind them.
    for (const { sentMs, sentTo } of this.#abandoned.splice(0)) {
      const isDelayed = (this.#throttledMs.get(sentTo) ?? sentMs) > sentMs;
      if (isDelayed || nowMs - sentMs >= this.#options.requestTimeoutMs) hung.add(sentTo);
    }
    const sends = this.#collect(sendable, nowMs);
    if (sends.length > 0) wakeAtMs = Math.min(wakeAtMs, nowMs + this.#options.stallMs);
    const settled = this.#settled;
    const compress = this.#compress;
    this.#settled = [];
    this.#compress = [];
    const hungBrokers = [...hung];
    return { sends, compress, settled, metadataWanted, identityWanted, hungBrokers, wakeAtMs };
  }

  /** Takes the settled batches before the next `drain`, if no other batch is left. */
  takeLastSettled(): readonly ProducerBatch<Attachment>[] {
    return this.#unsettled.size === 0 ? this.#settled.splice(0) : [];
  }

  readonly #below = (bound: number): number => this.#prng.below(bound);

  #newTopic(name: string): TopicQueues<Attachment> {
    const queues: BatchQueue<Attachment>[] = [];
    const isAvailable = (partition: number) => {
      const leader = queues[partition]?.leader ?? NONE;
      return leader !== NONE && !this.#down.has(leader);
    };
    const [unkeyed, roundRobin] = [new UnkeyedChoice(), new RoundRobin()];
    return { name, queues, gone: new Map(), unkeyed, roundRobin, isAvailable };
  }

  #fits(queue: BatchQueue<Attachment>, batch: ProducerBatch<Attachment>, bytes: number): boolean {
    return batch.builder.sizeBytes + bytes <= queue.batchSizeBytes;
  }

  #openBatch(
    queue: BatchQueue<Attachment>,
    recordSizeBytes: number,
    nowMs: number,
  ): ProducerBatch<Attachment> {
    const capacity = Math.max(queue.capacityHintBytes, recordSizeBytes + 64);
    const builder = new BatchBuilder(capacity, this.#pool.take(capacity));
    const place = { order: this.#nextOrder++, orderSpan: 1, createdMs: nowMs };
    const batch = new ProducerBatch<Attachment>(queue, place, builder);
    queue.open = batch;
    this.#active.add(queue);
    this.#unsettled.add(batch);
    return batch;
  }

  #seal(queue: BatchQueue<Attachment>, batch: ProducerBatch<Attachment>): void {
    queue.open = undefined;
    batch.state = "sealed";
    queue.sealed.push(batch);
    this.#topics.get(queue.topic)?.unkeyed.onSealed(queue.partition);
    const { sizeBytes } = batch.builder;
    const wanted = sizeBytes > queue.batchSizeBytes / 2 ? queue.batchSizeBytes : sizeBytes * 2;
    queue.capacityHintBytes = Math.max(SMALLEST_BATCH_BYTES, wanted);
    this.#requestCompression(batch);
  }

  #requestCompression(batch: ProducerBatch<Attachment>): void {
    if (this.#options.compression !== "none") this.#compress.push(batch);
  }

  /** Seals the open batch if it is due. Otherwise returns when it will be due, or Infinity. */
  #sealIfDue(queue: BatchQueue<Attachment>, nowMs: number, pressed: boolean): number {
    const batch = queue.open;
    if (batch === undefined) return Number.POSITIVE_INFINITY;
    // While the in-flight window is full, the batch cannot be sent anyway, so let it fill.
    const waiting = queue.windowCount + queue.retry.length + queue.sealed.length;
    const isCrowded = this.#unsettled.size > CROWDED_BATCHES_COUNT;
    const isAlone = waiting + queue.inFlight.length === 0;
    if (isCrowded || this.#sendsOneBatch ? !isAlone : waiting >= this.#options.maxInFlightBatches)
      return Number.POSITIVE_INFINITY;
    const dueMs = batch.place.createdMs + this.#options.lingerMs;
    const due = nowMs >= dueMs || pressed || (this.#options.sendWhenIdle && queue.isIdle);
    if (!due) return dueMs;
    this.#seal(queue, batch);
    return Number.POSITIVE_INFINITY;
  }

  #hasIdentity(queue: BatchQueue<Attachment>): boolean {
    const isOutdated = this.#options.transactional === true && queue.identity !== this.#identity;
    if (!this.#options.idempotent || (queue.identity !== undefined && !isOutdated)) return true;
    if (this.#identity === undefined || this.#identity === queue.retiredIdentity) return false;
    queue.identity = this.#identity;
    queue.nextSequence = 0;
    return true;
  }

  /** Takes what may be sent now: rounds of at most one batch for each partition, so none starves. */
  #collect(queues: readonly BatchQueue<Attachment>[], nowMs: number): SendEffect<Attachment>[] {
    const sends: SendEffect<Attachment>[] = [];
    if (queues.length === 0) return sends;
    const free = this.#limits.freeBytes(nowMs);
    // Under a limit, only some calls send, so a rotation could skip the same partitions each time.
    const first = free ? this.#below(queues.length) : this.#rotation++ % queues.length;
    for (let again = true; again;) {
      again = false;
      const requests = new Map<BrokerId, { batches: ProducerBatch<Attachment>[]; bytes: number }>();
      for (let step = 0; step < queues.length; step++) {
        const queue = queues[(first + step) % queues.length] as BatchQueue<Attachment>;
        const freeBytes = free?.get(queue.leader) ?? Infinity;
        const batch = freeBytes > 0 ? this.#takeSendable(queue, nowMs) : undefined;
        if (batch === undefined) continue;
        again = true;
        const size = batch.bytes?.length ?? 0;
        free?.set(queue.leader, freeBytes - size);
        let request = requests.get(queue.leader);
        if (
          request !== undefined &&
          (request.bytes + size > this.#options.maxRequestBytes ||
            request.batches.length === LIMITS.topicsPerRequestCount)
        ) {
          sends.push({ brokerId: queue.leader, batches: request.batches });
          request = undefined;
        }
        if (request === undefined) {
          request = { batches: [], bytes: 0 };
          requests.set(queue.leader, request);
        }
        request.batches.push(batch);
        request.bytes += size;
      }
      for (const [brokerId, { batches }] of requests) sends.push({ brokerId, batches });
    }
    return sends;
  }

  #unansweredBytes(brokerId: BrokerId): number {
    let sum = 0;
    for (const { inFlight } of this.#active) {
      for (const { bytes, sentTo } of inFlight) if (sentTo === brokerId) sum += bytes?.length ?? 0;
    }
    return sum;
  }

  #takeSendable(
    queue: BatchQueue<Attachment>,
    nowMs: number,
  ): ProducerBatch<Attachment> | undefined {
    const isFull = this.#sendsOneBatch || queue.windowCount >= this.#options.maxInFlightBatches;
    // With nothing in flight, the oldest batch is retried even if the window is full.
    if (isFull && queue.inFlight.length > 0) return undefined;
    // A leader could refuse one batch and accept the next, if it is just starting or has a size limit.
    const last = this.#options.atMostOnce ? queue.inFlight.at(-1) : undefined;
    if (last !== undefined && !queue.accepted.covers(last)) return undefined;
    const batch = queue.nextToSend();
    if (batch === undefined) return undefined;
    const { compression, crc32c, idempotent, transactional } = this.#options;
    if (compression !== "none" && batch.compressed === undefined) return undefined;
    if (batch.state === "retry") queue.retry.shift();
    else queue.sealed.shift();
    if (idempotent && batch.baseSequence < 0) {
      batch.identity = queue.identity;
      batch.baseSequence = queue.nextSequence;
      queue.nextSequence = (queue.nextSequence + batch.recordsCount) % SEQUENCE_MODULUS;
      batch.encode(compression, crc32c, transactional);
    } else if (batch.bytes === undefined) batch.encode(compression, crc32c, transactional);
    batch.state = "in-flight";
    batch.attempt++;
    batch.sentMs = nowMs;
    batch.sentTo = queue.leader;
    queue.inFlight.push(batch);
    return batch;
  }

  /** Fails batches that are older than `deliveryTimeoutMs`. Returns when the next one expires. */
  #expire(queue: BatchQueue<Attachment>, nowMs: number): number {
    const { deliveryTimeoutMs } = this.#options;
    for (;;) {
      const oldest = oldestOf(queue);
      if (oldest === undefined) return Number.POSITIVE_INFINITY;
      const expiresMs = oldest.place.createdMs + deliveryTimeoutMs;
      if (expiresMs > nowMs) return expiresMs;
      const why =
        queue.lastError === undefined
          ? ""
          : `; the last error was ${queue.lastError.code}: ${queue.lastError.message}`;
      const message = placed(
        queue,
        `not acknowledged within deliveryTimeoutMs=${deliveryTimeoutMs}${why}`,
      );
      this.#fail(oldest, new OttlaError("DELIVERY_TIMED_OUT", message, { cause: queue.lastError }));
    }
  }

  /**
   * Checks in-flight batches for stalls. Returns when to check again. The request timeout counts only
   * the broker's silence, because a batch may wait in the stream behind a whole buffer of others.
   */
  #checkInFlight(queue: BatchQueue<Attachment>, nowMs: number, hung: Set<BrokerId>): number {
    const { stallMs, requestTimeoutMs } = this.#options;
    const first = queue.inFlight[0];
    if (first === undefined) return Number.POSITIVE_INFINITY;
    // In order of sending, so the first is the oldest.
    if (nowMs - first.sentMs < stallMs) return first.sentMs + stallMs;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const batch of [...queue.inFlight]) {
      const { sentMs, sentTo } = batch;
      const age = nowMs - Math.max(sentMs, this.#throttledMs.get(sentTo) ?? sentMs);
      if (age < stallMs) {
        nextMs = Math.min(nextMs, nowMs - age + stallMs);
        continue;
      }
      const timeoutAtMs = Math.max(sentMs, this.#heardMs.get(sentTo) ?? sentMs) + requestTimeoutMs;
      if (nowMs >= timeoutAtMs) hung.add(sentTo);
      // A frozen broker keeps its connection, so its batches are retried only once another leader
      // is known.
      if (queue.leader !== batch.sentTo) {
        const message = `broker ${batch.sentTo} did not answer within ${Math.round(age)} ms and is no longer the leader`;
        this.#retryLater(batch, new OttlaError("NETWORK_EXCEPTION", message), true, nowMs);
        queue.retryAtMs = nowMs;
      } else queue.leaderSuspect = true;
      nextMs = Math.min(nextMs, Math.max(nowMs + stallMs, timeoutAtMs));
    }
    return nextMs;
  }

  #retryLater(
    batch: ProducerBatch<Attachment>,
    error: OttlaError,
    ambiguous: boolean,
    nowMs: number,
  ): void {
    const { queue } = batch;
    queue.remove(batch);
    if (ambiguous) {
      batch.ambiguous = true;
      queue.writtenOrder = Math.max(queue.writtenOrder, batch.place.order);
    }
    batch.lastError = error;
    if (MAYBE_PASSED_ON.has(error.code)) batch.maybePassedOn = true;
    queue.accepted.clear();
    queue.failingSinceMs ??= nowMs;
    queue.lastError = error;
    if (LEADER_SUSPECT.has(error.code) && batch.sentTo === queue.leader) queue.leaderSuspect = true;
    queue.retryAtMs = nowMs + retryDelayMs(nowMs - queue.failingSinceMs, this.#options.retry);
    queue.addToRetry(batch);
  }

  /** Fails the batches whose retry could repeat their records, or put them after later ones. */
  #failUnrepeatable(queue: BatchQueue<Attachment>): void {
    for (const batch of queue.retry.filter(({ place }) => place.order <= queue.writtenOrder)) {
      const { lastError: cause } = batch;
      assert(cause !== undefined, "a retry has a reason");
      // A stalled stream may still deliver the batch, so its sends resolve like any others.
      this.onHandedOver(batch, batch.attempt);
      this.#fail(batch, cause);
    }
  }

  #isSequenceRefusal(batch: ProducerBatch<Attachment>, code: ErrorCode): boolean {
    return (
      batch.identity !== undefined &&
      (code === "OUT_OF_ORDER_SEQUENCE_NUMBER" ||
        code === "UNKNOWN_PRODUCER_ID" ||
        code === "INVALID_PRODUCER_EPOCH")
    );
  }

  /**
   * Handles a broker that expects a sequence whose batch failed or expired, or that has forgotten
   * the producer. The remaining batches get a new identity and sequences from 0. That is safe only
   * for a batch whose earlier attempts can no longer reach the log: every attempt was rejected, or
   * it follows a gap that is certain.
   *
   * An expired batch may still be in a broken connection's socket or in a later leader's log,
   * together with the batches after it, and so fill the gap. Half of a split batch is also out of
   * order without a gap if the log has the whole batch. Such batches are failed, as are all
   * unanswered batches once the broker has forgotten the producer.
   */
  #applyReset(queue: BatchQueue<Attachment>): void {
    const inDoubt =
      queue.uncertainOrder >= 0 || queue.retry.some(({ parent }) => parent?.mayBeWritten === true);
    const isForgotten = queue.reset === "unknown-producer";
    queue.reset = undefined;
    queue.retiredIdentity = queue.identity;
    queue.identity = undefined;
    queue.nextSequence = 0;
    queue.uncertainOrder = -1;
    for (const batch of [...queue.retry]) {
      if (batch.baseSequence < 0) continue;
      const mayRepeat = inDoubt ? batch.mayBeWritten : isForgotten && batch.ambiguous;
      if (!mayRepeat) {
        batch.baseSequence = -1;
        batch.ambiguous = false;
        batch.maybePassedOn = false;
        continue;
      }
      const { lastError, partition, topic } = queue;
      const message = `${topic}-${partition}: unacknowledged, and the broker lost the producer's sequence; it may have been written`;
      this.#fail(batch, new OttlaError(lastError?.code ?? "UNKNOWN_PRODUCER_ID", message), true);
    }
  }

  /** Replaces a refused batch with two halves, which take its sequences. */
  #split(batch: ProducerBatch<Attachment>, refusal: OttlaError): void {
    const { queue } = batch;
    queue.remove(batch);
    queue.accepted.clear();
    let sequence = batch.baseSequence;
    for (const half of batch.split()) {
      if (sequence >= 0) {
        half.identity = batch.identity;
        half.ambiguous = batch.ambiguous;
        half.maybePassedOn = batch.maybePassedOn;
        half.baseSequence = sequence;
        sequence = (sequence + half.recordsCount) % SEQUENCE_MODULUS;
      }
      half.lastError = refusal;
      this.#unsettled.add(half);
      queue.addToRetry(half);
      this.#requestCompression(half);
    }
  }

  #settle(batch: ProducerBatch<Attachment>, written: Written): void {
    batch.written = written;
    this.#finish(batch);
  }

  /** `answered` is true if the last attempt got a response. */
  #fail(batch: ProducerBatch<Attachment>, error: OttlaError, answered = false): void {
    if (batch.state === "in-flight" && !answered) this.#abandoned.push(batch);
    const mayArrive = batch.mayBeWritten || (batch.state === "in-flight" && !answered);
    if (mayArrive && batch.identity !== undefined && batch.identity === batch.queue.identity) {
      batch.queue.uncertainOrder = Math.max(batch.queue.uncertainOrder, batch.place.order);
    }
    batch.error =
      answered && this.#options.isGateway && isInDoubt(batch) ? outcomeUnknown(error) : error;
    this.#finish(batch);
  }

  #finish(batch: ProducerBatch<Attachment>): void {
    assert(batch.state !== "done", "a batch has one outcome");
    batch.queue.finish(batch);
    batch.state = "done";
    this.#usedBytes -= batch.reservedBytes;
    batch.reservedBytes = 0;
    this.#pool.give(batch.builder.buffer);
    this.#unsettled.delete(batch);
    this.#settled.push(batch);
    const { parent } = batch;
    if (parent?.parts?.every((part) => part.batch.state === "done") === true) this.#finish(parent);
  }
}

function isInDoubt<Attachment>({ mayBeWritten, parent }: ProducerBatch<Attachment>): boolean {
  return mayBeWritten || (parent !== undefined && isInDoubt(parent));
}

function outcomeUnknown(cause: OttlaError): OttlaError {
  const message = `an earlier attempt may have written the record, and its retry was refused: ${cause.message}`;
  return new OttlaError("DELIVERY_TIMED_OUT", message, { cause });
}

function oldestOf<Attachment>(
  queue: BatchQueue<Attachment>,
): ProducerBatch<Attachment> | undefined {
  const sent = queue.inFlight[0];
  const again = queue.retry[0];
  if (sent !== undefined && again !== undefined) {
    return sent.place.order < again.place.order ? sent : again;
  }
  return sent ?? again ?? queue.sealed[0] ?? queue.open;
}

/** The sender of a scheduled record chose neither its partition of `__scheduled` nor its place in a batch. */
function placed(queue: { topic: string; partition: number }, message: string): string {
  if (queue.topic === SCHEDULED_TOPIC) return message.replace(/^record \d+: /, "");
  return `${queue.topic}-${queue.partition}: ${message}`;
}
