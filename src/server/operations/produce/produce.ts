/**
 * Produce: one batch for one partition, from validation to the acknowledgement. Both listeners call it.
 *
 * 1. `#receive` checks the header, and whether the partition and the broker take a batch now.
 * 2. `#submit` checks the records. Most batches go on in the same turn of the event loop. The others
 *    wait in `#appendLater`, for the reasons that `BatchWait` lists.
 * 3. `#append` checks the ISR and the sequence, and appends the batch in the same turn.
 * 4. `#awaitAck` waits for the replicas that `acks` asks for.
 *
 * The rules that depend on who wrote the batch are in `writer.ts`.
 */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import type { ItemError } from "../../../core/metadata/commands.ts";
import { isDistantProducerId } from "../../../core/metadata/decide/producer-ids.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE, type Offset, type TopicPartition } from "../../../core/model/ids.ts";
import { internalTopic } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import {
  BATCH_HEADER_BYTES,
  type Batch,
  isTransactional,
  peekBatchHeader,
  readBatchHeader,
  stampLogAppendTime,
} from "../../../core/record/batch.ts";
import { type TopicRules, topicRules } from "../../../core/record/record-rules.ts";
import { RecordsRefused } from "../../../core/record/record-scan.ts";
import { type ProduceRules, validateBatchHeader } from "../../../core/record/validate.ts";
import { isAcksOneAll, LEADER_ACKS_ENABLE } from "../../../core/replica/acks-one.ts";
import type { DuplicateBatch } from "../../../core/replica/producer-states.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { AckWaiter } from "../../replication/ack-queue.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { LeaderHint } from "../leader-hint.ts";
import { OPENING_LONGEST_MS } from "../openings.ts";
import { itemError, type Partitions } from "../partitions.ts";
import type { Traffic } from "../traffic.ts";
import { type AppendPermits, endedSince } from "../transactions/append-permits.ts";
import { BatchValidator } from "./batch-validator.ts";
import { CommitGate } from "./commit-gate.ts";
import { InFlightLimit, Reservation } from "./in-flight-limit.ts";
import { PendingBatch } from "./pending-batch.ts";
import type { PartitionProduce, ProduceResult, ProduceTransaction } from "./produce-api.ts";
import { retryRefusal, reusedSequence } from "./retry-check.ts";
import type { SchemaDemands } from "./schema-demands.ts";
import { WaitingBatches } from "./waiting-batches.ts";
import {
  type Admitted,
  checkedCallerOf,
  mayReuseSequences,
  mayWriteTo,
  mustSendKeys,
  obeysMaxDecompressedBytes,
  obeysMaxMessageBytes,
  type SequenceRule,
  sequenceRuleOf,
  type Writer,
} from "./writer.ts";

export interface ProduceServiceOptions {
  readonly partitions: Partitions;
  /** A jump of the clock that is not confirmed yet. */
  readonly clockJumpMs?: () => number;
  /** From the metadata. */
  readonly nextProducerId?: () => number;
  /** Why a partition that a queue keeps growing takes no more batches. */
  readonly holdRefusal?: (partition: TopicPartition) => OttlaError | undefined;
  readonly traffic: Traffic;
  readonly demands: SchemaDemands;
  /** Without it, transactional batches are refused. */
  readonly permits?: AppendPermits;
}

const PRODUCE_LABELS = { request: "Produce" };
/** How long the disk may stall before an acks=0 batch, which has no timeout, is refused. */
const DISK_STALL_MS = 30_000;
/** With `RecordsRefused`, the errors that the retry of a written batch does not get. */
const WAIVED_FOR_DUPLICATES: ReadonlySet<ErrorCode> = new Set([
  "MESSAGE_TOO_LARGE",
  "LEADER_NOT_AVAILABLE",
]);

/** The batch as it is to be stored, or why it is refused. */
type Verdict = Batch | OttlaError;

export class ProduceService {
  readonly #ports: Ports;
  readonly #partitions: Partitions;
  readonly #traffic: Traffic;
  readonly #demands: SchemaDemands;
  readonly #clockJumpMs: (() => number) | undefined;
  readonly #nextProducerId: (() => number) | undefined;
  readonly #holdRefusal: ProduceServiceOptions["holdRefusal"];
  readonly #permits: AppendPermits | undefined;
  readonly #validator: BatchValidator;
  readonly #gate: CommitGate;
  readonly #waiting: WaitingBatches;
  readonly #inFlight: InFlightLimit;

  /** Bytes of batches that wait for acknowledgement, for validation or for the disk. */
  get inFlightBytes(): number {
    return this.#inFlight.bytes;
  }

  /** Why batches are held back, if any are. */
  get waitsFor(): CommitGate["waitsFor"] {
    return this.#gate.waitsFor;
  }

  constructor(ports: Ports, options: ProduceServiceOptions) {
    this.#ports = ports;
    this.#partitions = options.partitions;
    this.#traffic = options.traffic;
    this.#demands = options.demands;
    this.#clockJumpMs = options.clockJumpMs;
    this.#nextProducerId = options.nextProducerId;
    this.#holdRefusal = options.holdRefusal;
    this.#permits = options.permits;
    this.#validator = new BatchValidator(ports);
    this.#gate = new CommitGate(ports);
    this.#waiting = new WaitingBatches(ports.memory.pools);
    this.#inFlight = new InFlightLimit(this.#waiting, ports.memory.pools);
    ports.meter.onCollect((set) => {
      for (const [state, count] of Object.entries(this.#inFlight.batchesCounts)) {
        set("ottla_produce_waiting_batches", { state }, count);
      }
    });
  }

  topicRules(config: TopicConfig): TopicRules {
    return topicRules(config, this.#ports.clock.wallMs(), this.#clockJumpMs?.() ?? 0);
  }

  /**
   * Passes the batch to `produce` once its partition is open, with the rest of its timeout. This wait has
   * a reservation of its own, because the owner of an internal topic may take the batch instead.
   */
  whenOpen(
    request: PartitionProduce,
    produce: (request: PartitionProduce) => Promise<ProduceResult>,
  ): Promise<ProduceResult> {
    const { openings } = this.#partitions;
    if (!openings.delays(request)) return produce(request);
    const { clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    const fits = request.batch.length >= BATCH_HEADER_BYTES && this.#inFlight.fits(request);
    const waitMs = request.acks === 0 ? OPENING_LONGEST_MS : request.timeoutMs;
    const reservation = new Reservation(this.#inFlight, request);
    reservation.waitFor("opening");
    return openings.run(request, fits ? waitMs : 0, () => {
      reservation.release();
      const waitedMs = Math.floor(clock.monotonicMs() - startedMs);
      return produce({ ...request, timeoutMs: Math.max(0, request.timeoutMs - waitedMs) });
    });
  }

  /** Never rejects. */
  produce(request: PartitionProduce): Promise<ProduceResult> {
    const startedMs = this.#ports.clock.monotonicMs();
    if (!mayWriteTo(request.writer, request.topic)) {
      const owner = internalTopic(request.topic)?.owner ?? "its queue";
      const message = `topic ${request.topic} is internal: only ${owner} writes to it`;
      const error = new OttlaError("INVALID_TOPIC_EXCEPTION", message, { field: "topic" });
      return Promise.resolve(this.#refuse(request, error, NONE));
    }
    const leader = this.#partitions.leader(request.topic, request.partition);
    if (leader === undefined) {
      const { error, leader: hint } = this.#partitions.refusal(request.topic, request.partition);
      const isUnknown = error.code === "UNKNOWN_TOPIC_OR_PARTITION";
      const counted = isUnknown ? this.#traffic.unknown : this.#traffic.of(request.topic);
      counted.produceRequests++;
      counted.produceFailures++;
      this.#traffic.failed("Produce", error.code);
      return Promise.resolve(refused(error, NONE, hint));
    }
    this.#traffic.of(request.topic).produceRequests++;
    const reservation = new Reservation(this.#inFlight, request);
    const pending = new PendingBatch(leader, request, reservation, startedMs, this.#onSettled);
    // Some clients, such as sarama, default to acks=1, and any leader change could lose their records.
    const level = this.#partitions.metadataVersion;
    if (request.acks === 1 && isAcksOneAll(leader.config.leaderAcksEnable, level)) {
      pending.request = { ...request, acks: -1 };
      pending.wasAcksOne = true;
    }
    try {
      this.#receive(pending);
    } catch (thrown) {
      this.#fail(pending, thrown);
    }
    return pending.result;
  }

  /** Like each later step, this moves the batch to a wait, answers it, or throws its refusal. */
  #receive(pending: PendingBatch): void {
    const { leader, request } = pending;
    const { acks } = request;
    if (acks !== -1 && acks !== 0 && acks !== 1) {
      throw new OttlaError("INVALID_REQUIRED_ACKS", `acks is ${acks}; expected -1, 0 or 1`);
    }
    // This comes before any refusal. A first batch that is too large comes again in halves, and the
    // producer's second batch would otherwise be taken for a forgotten producer's and overtake them.
    const header = peekBatchHeader(request.batch);
    if (header !== undefined) leader.log.producers.onReceived(header);
    const rules = this.#rulesFor(leader, request);
    const batch = validateBatchHeader(request.batch, rules);
    const refusal = this.#partitions.writeRefusal(leader) ?? this.#holdRefusal?.(leader.name);
    if (refusal !== undefined) {
      // A batch that was written before the refusals began must not be reported as failed.
      const written = leader.log.producers.findDuplicate(batch.header);
      if (written === undefined) throw refusal;
      this.#acknowledgeDuplicate(pending, batch, written);
    } else if (!this.#inFlight.fits(request)) {
      // Checked before validation starts, so that a refused batch leaves no work behind.
      this.#refuseUnlessWritten(pending, batch, this.#inFlight.refusal());
    } else if (isTransactional(batch.header) && !this.#permits?.mayJoin(leader, batch.header)) {
      this.#submitWhenPermitted(pending, batch, rules);
    } else this.#submit(pending, batch, rules);
  }

  /** Takes the next step after a wait. A refusal frees the batch's memory before others continue. */
  #resume(pending: PendingBatch, step: () => void): void {
    try {
      if (pending.leader.closed) throw leadershipChanged();
      step();
    } catch (thrown) {
      this.#fail(pending, thrown);
    }
  }

  /** A transaction's first batch in a partition waits for the transaction's coordinator. */
  #submitWhenPermitted(pending: PendingBatch, batch: Batch, rules: ProduceRules): void {
    const { leader, request } = pending;
    pending.reservation.waitFor("permit");
    const timeoutMs =
      request.acks === 0 ? Number.POSITIVE_INFINITY : Math.max(0, request.timeoutMs);
    this.#permits?.obtain(
      leader,
      batch.header,
      { ...transactionOf(request), timeoutMs },
      (refusal) => {
        this.#resume(pending, () => {
          if (refusal !== undefined) throw refusal;
          this.#submit(pending, batch, rules);
        });
        return pending.result;
      },
    );
  }

  #submit(pending: PendingBatch, batch: Batch, rules: ProduceRules): void {
    const { leader, request } = pending;
    // A small batch that fits must still wait behind its sender's earlier ones, or it would overtake them.
    const mustWait =
      isAppendQueueFull(leader, request) ||
      this.#waiting.hasEarlier(leader, request) ||
      !this.#gate.admits(leader, request);
    const verdict = this.#validateWithSchemas(pending, batch, rules);
    if (request.writer.kind !== "schedule-intake" && !mustWait && !(verdict instanceof Promise)) {
      this.#appendIfValid(pending, batch, verdict);
    } else this.#appendLater(pending, batch, verdict);
  }

  #rulesFor(leader: LeaderReplica, request: PartitionProduce): ProduceRules {
    const { config } = leader;
    const { writer } = request;
    // A batch in the log was within the limit when it was written. If its retry were refused
    // because `max.message.bytes` is lower now, the producer would split it, and the halves would
    // be written as duplicates.
    const allowedBytes = Math.max(config.maxMessageBytes, writtenBytes(leader, request));
    const { keysRequired, maxTimestamp, minTimestamp } = this.topicRules(config);
    return {
      crc32c: this.#ports.codecs.crc32c,
      allowsTransaction: request.transaction !== undefined && this.#permits !== undefined,
      keysRequired: keysRequired && mustSendKeys(writer),
      maxMessageBytes: obeysMaxMessageBytes(writer)
        ? Math.min(allowedBytes, LIMITS.batchBytes)
        : LIMITS.letterBatchBytes,
      maxDecompressedBytes: obeysMaxDecompressedBytes(writer)
        ? Math.min(config.maxDecompressedMessageBytes ?? Infinity, LIMITS.decompressedRecordBytes)
        : undefined,
      refusesDeduplication: checkedCallerOf(writer) !== undefined,
      minTimestamp,
      maxTimestamp,
    };
  }

  /** Neither throws nor rejects. */
  #validateWithSchemas(
    { leader, request }: PendingBatch,
    batch: Batch,
    rules: ProduceRules,
  ): Verdict | Promise<Verdict> {
    const { topic, writer } = request;
    const caller = checkedCallerOf(writer);
    const demand = leader.config.schemaDemand;
    if (demand === undefined || caller === undefined) return this.#validate(leader, batch, rules);
    const verdict = this.#demands.check({ topic, demand, caller }, (schemas) =>
      this.#validate(leader, batch, { schemas, ...rules }),
    );
    return verdict instanceof Promise ? verdict.catch(toOttlaError) : verdict;
  }

  /** Neither throws nor rejects. */
  #validate(leader: LeaderReplica, batch: Batch, rules: ProduceRules): Verdict | Promise<Verdict> {
    try {
      const valid = this.#validator.validate(batch, rules, leader.config);
      return valid instanceof Promise ? valid.catch(toOttlaError) : valid;
    } catch (thrown) {
      return toOttlaError(thrown);
    }
  }

  #appendLater(pending: PendingBatch, sent: Batch, verdict: Verdict | Promise<Verdict>): void {
    const { leader, request, reservation } = pending;
    const { writer } = request;
    reservation.waitFor("order");
    const counted = Promise.resolve(verdict).then((valid) => this.#recount(pending, valid));
    const arrivalOffset = leader.log.logEndOffset;
    const work = async (): Promise<void> => {
      reservation.waitFor("validation");
      let valid = await counted;
      let admitted: Admitted | undefined;
      if (writer.kind === "schedule-intake" && !(valid instanceof OttlaError) && !leader.closed) {
        const outcome = await writer.admit(valid).catch(toOttlaError);
        if (!(outcome instanceof OttlaError)) admitted = outcome;
        valid = outcome instanceof OttlaError ? outcome : this.#recount(pending, outcome.batch);
        if (admitted?.mustCommit && request.acks === 1)
          pending.request = { ...pending.request, acks: -1 };
      }
      const appendOrRefuse = (refusal: OttlaError | undefined): void => {
        // During the wait, the transaction may have ended or the topic may have been demoted.
        const isClassic = request.transaction?.version === 1;
        const ended = isClassic ? endedSince(leader, sent.header, arrivalOffset) : undefined;
        const lateRefusal = ended ?? refusal ?? this.#partitions.writeRefusal(leader);
        const { logEndOffset } = leader.log;
        if (lateRefusal === undefined) this.#appendIfValid(pending, sent, valid);
        else this.#refuseUnlessWritten(pending, sent, lateRefusal);
        if (leader.log.logEndOffset > logEndOffset) admitted?.onAppended();
      };
      if (valid instanceof OttlaError)
        return this.#resume(pending, () => appendOrRefuse(undefined));
      await new Promise<void>((resolve) => {
        this.#whenSpace(pending, (refusal) => {
          this.#resume(pending, () => appendOrRefuse(refusal));
          resolve();
        });
      });
    };
    this.#waiting
      .run(leader, request, work)
      .catch((thrown: unknown) => this.#fail(pending, thrown));
  }

  /** Recompression changes the size of the batch, and the new size counts from then on. */
  #recount(pending: PendingBatch, valid: Verdict): Verdict {
    if (valid instanceof OttlaError) return valid;
    const { request, reservation } = pending;
    const grownBytes = valid.bytes.length - reservation.bytes;
    if (grownBytes > 0 && !this.#inFlight.fits(request, grownBytes))
      return this.#inFlight.refusal();
    reservation.resize(valid.bytes.length);
    pending.request = { ...request, batch: valid.bytes };
    return valid;
  }

  /**
   * The retry of a batch that is in the log is acknowledged even if the topic's rules would refuse it
   * by now: its timestamps have aged, or a setting has changed. A refusal would report written records
   * as failed. Nor does it need the schema registry.
   */
  #appendIfValid(pending: PendingBatch, sent: Batch, verdict: Verdict): void {
    if (!(verdict instanceof OttlaError)) this.#append(pending, verdict);
    else if (verdict instanceof RecordsRefused || WAIVED_FOR_DUPLICATES.has(verdict.code)) {
      this.#refuseUnlessWritten(pending, sent, verdict);
    } else throw verdict;
  }

  #refuseUnlessWritten(pending: PendingBatch, sent: Batch, refusal: OttlaError): void {
    const duplicate = pending.leader.log.producers.findDuplicate(sent.header);
    if (duplicate === undefined) throw refusal;
    this.#acknowledgeDuplicate(pending, sent, duplicate);
  }

  /**
   * Such a producer continues its sequence, as on Kafka. kafkajs would otherwise fail every send after
   * a wipe, a restore or a failover. The SDK takes a new id instead.
   */
  #isOfAnotherCluster(writer: Writer, { header }: Batch): boolean {
    if (header.producerId < 0 || sequenceRuleOf(writer) === "strict") return false;
    return isDistantProducerId(header.producerId, this.#nextProducerId?.() ?? header.producerId);
  }

  #append(pending: PendingBatch, batch: Batch): void {
    const { leader, request, reservation } = pending;
    const { config } = leader;
    const { acks, topic, writer } = request;
    const isUnderMinIsr = acks === -1 && leader.underMinIsr;
    if (!isUnderMinIsr)
      leader.log.producers.admit(batch.header.producerId, this.#ports.clock.wallMs());
    const rule = this.#isOfAnotherCluster(writer, batch) ? "any-start" : sequenceRuleOf(writer);
    const duplicate = isUnderMinIsr
      ? duplicateUnderMinIsr(pending, batch, rule)
      : checkSequence(pending, batch, rule);
    if (duplicate !== undefined) {
      this.#acknowledgeDuplicate(pending, batch, duplicate);
      return;
    }
    // A new batch could not be committed now. If it were appended, it could be committed after its
    // producer got an error. A full disk is named first, because disks that fill together shrink the ISR.
    if (isUnderMinIsr) throw leader.log.diskFull ?? notEnoughReplicas(pending);
    // The transaction may have been aborted since its permit, and this batch would open it again.
    if (isTransactional(batch.header)) this.#permits?.check(leader, batch.header);
    if (this.#inFlight.isExcess(request, reservation.bytes) && !startsSequence(leader, request))
      throw this.#inFlight.refusal();
    let stamped = batch;
    if (config.messageTimestampType === "LogAppendTime") {
      pending.logAppendTimeMs = this.#ports.clock.wallMs();
      stamped = stampLogAppendTime(batch, pending.logAppendTimeMs, this.#ports.codecs.crc32c);
    }
    const baseOffset = leader.append(stamped);
    this.#gate.onAppended(leader, request);
    const traffic = this.#traffic.of(topic);
    traffic.messagesIn += batch.header.recordsCount;
    traffic.bytesIn += batch.header.sizeBytes;
    this.#awaitAck(pending, baseOffset, baseOffset + batch.header.lastOffsetDelta);
  }

  /**
   * The original batch is in the log, but a leader change may still lose it. The duplicate therefore
   * waits for the original's offsets, like a new batch.
   */
  #acknowledgeDuplicate(
    pending: PendingBatch,
    batch: Batch,
    { baseOffset, lastOffset }: DuplicateBatch,
  ): void {
    const { leader, request } = pending;
    const stamps = leader.config.messageTimestampType === "LogAppendTime";
    const written = stamps ? leader.log.producers.get(batch.header.producerId)?.batches : undefined;
    const first = written?.find((each) => each.baseOffset === baseOffset);
    // A batch before the last five has no offset, so it cannot be compared. A producer of another cluster
    // may have reused the sequence after an error, and its new records would be acknowledged unwritten.
    if (baseOffset < 0 && this.#isOfAnotherCluster(request.writer, batch))
      throw reusedSequence(batch);
    if (baseOffset >= 0 && mayReuseSequences(request.writer)) {
      const leftMs = pending.deadlineMs - this.#ports.clock.monotonicMs();
      const compared = retryRefusal(this.#ports, leader.log, { baseOffset, sent: batch, leftMs });
      pending.reviewAnswer(async (answer) => {
        const [acknowledged, refusal] = await Promise.all([answer, compared]);
        return refusal === undefined ? acknowledged : this.#refusalOf(pending, refusal);
      });
    }
    pending.logAppendTimeMs = first?.timestamp ?? NONE;
    this.#awaitAck(pending, baseOffset, lastOffset);
  }

  /**
   * Decides when a write is acknowledged:
   *
   * - acks=all: when the high watermark passes the batch. It is then durable on every in-sync replica,
   *   and there are at least `min.insync.replicas` of them (`PartitionLeader`).
   * - acks=1 has become acks=all in `produce`, except in two cases. With `leader.acks.enable`, the
   *   batch need only be durable on the leader. Before the cluster has the level for that rule, it must
   *   be durable on the ISR, however small that is.
   * - acks=0: at once, before any disk has the batch. Only a failure reaches the client.
   *
   * The wait fails at the request's timeout, and when this replica stops leading. The batch is still in
   * the log then and may yet be committed, so only an idempotent producer can retry without a duplicate.
   */
  #awaitAck(pending: PendingBatch, baseOffset: Offset, lastOffset: Offset): void {
    const { leader } = pending;
    const { acks } = pending.request;
    pending.baseOffset = baseOffset;
    pending.endOffset = lastOffset + 1;
    pending.reservation.waitFor("acknowledgement");
    if (acks === 0) pending.settle(undefined);
    else if (acks === -1) leader.waitForHighWatermark(pending);
    else if (leader.config.leaderAcksEnable) leader.waitForLocalDisk(pending);
    else leader.waitForIsr(pending);
  }

  readonly #onSettled = (pending: PendingBatch, error: ErrorCode | undefined): void => {
    const { baseOffset, leader, logAppendTimeMs, request, startedMs } = pending;
    const seconds = (this.#ports.clock.monotonicMs() - startedMs) / 1_000;
    this.#ports.meter.observe("ottla_request_duration_seconds", PRODUCE_LABELS, seconds);
    const { logStartOffset } = leader.unifiedLog;
    pending.answer(
      error === undefined
        ? { error, baseOffset, logAppendTimeMs, logStartOffset, leader: undefined }
        : this.#refuse(
            request,
            new OttlaError(error, unacknowledgedMessage(error, request)),
            logStartOffset,
          ),
    );
  };

  /**
   * Waits for space in the commit window and in the append queue. As in Kafka, this applies
   * backpressure to the client. Refusing the batch instead could reorder it
   * behind a later one that fits, and an acks=0 producer would not notice the loss.
   */
  #whenSpace(pending: PendingBatch, proceed: (refusal: OttlaError | undefined) => void): void {
    const { leader, request, reservation, startedMs } = pending;
    const untilMs = request.acks === 0 ? Infinity : pending.deadlineMs;
    const waitsForDisk = (): boolean => !leader.closed && isAppendQueueFull(leader, request);
    reservation.waitFor("window");
    this.#gate.enter(leader, request, untilMs, (isLate) => {
      if (isLate && !startsSequence(leader, request)) return proceed(saturated(request));
      if (!waitsForDisk()) return proceed(undefined);
      reservation.waitFor("disk");
      const deadlineMs =
        request.acks === 0 ? Math.max(startedMs, leader.diskProgressMs) + DISK_STALL_MS : untilMs;
      void new Promise((settle: AckWaiter["settle"]) => {
        leader.waitForLocalDisk({ endOffset: leader.log.durableEndOffset + 1, deadlineMs, settle });
      }).then((error) => {
        if (error !== undefined && waitsForDisk()) proceed(diskBehind(leader, request));
        else this.#whenSpace(pending, proceed);
      });
    });
  }

  #fail(pending: PendingBatch, thrown: unknown): void {
    pending.answer(this.#refusalOf(pending, thrown));
  }

  #refusalOf({ leader, request }: PendingBatch, thrown: unknown): ProduceResult {
    const error = toOttlaError(thrown);
    // Not a refusal: an invariant broke while the log was being changed.
    if (error.code === "UNKNOWN_SERVER_ERROR") this.#ports.fatal("produce failed", thrown);
    return this.#refuse(request, error, leader.unifiedLog.logStartOffset);
  }

  #refuse(request: PartitionProduce, error: OttlaError, logStartOffset: Offset): ProduceResult {
    const traffic = this.#traffic.of(request.topic);
    traffic.produceFailures++;
    if (error.code === "MESSAGE_TOO_LARGE") traffic.bytesRejected += request.batch.length;
    this.#traffic.failed("Produce", error.code);
    const moved = error.code === "NOT_LEADER_OR_FOLLOWER";
    const hint = moved ? this.#partitions.hint(request.topic, request.partition) : undefined;
    const result = refused(itemError(error), logStartOffset, hint);
    if (!(error instanceof RecordsRefused)) return result;
    this.#demands.count(error.schemaErrorsCount);
    return { ...result, recordErrors: error.recordErrors };
  }
}

function refused(
  error: ItemError,
  logStartOffset: Offset,
  leader: LeaderHint | undefined,
): ProduceResult {
  const baseOffset = NONE;
  return { error, baseOffset, logAppendTimeMs: NONE, logStartOffset, leader };
}

function isAppendQueueFull({ log }: LeaderReplica, { batch }: PartitionProduce): boolean {
  return log.queuedBytes + batch.length > LIMITS.appendQueueBytes;
}

/** The size of an oversized batch that the log already has; otherwise 0. */
function writtenBytes({ log, config }: LeaderReplica, { batch: bytes }: PartitionProduce): number {
  if (bytes.length <= config.maxMessageBytes || bytes.length < BATCH_HEADER_BYTES) return 0;
  return log.producers.findDuplicate(readBatchHeader(bytes)) === undefined ? 0 : bytes.length;
}

/** `validateBatchHeader` has refused a transactional batch that came without its transaction. */
function transactionOf({ transaction }: PartitionProduce): ProduceTransaction {
  return transaction as ProduceTransaction;
}

/** Returns the earlier batch that this one repeats, if any. */
function checkSequence(
  { leader: { log }, request }: PendingBatch,
  batch: Batch,
  rule: SequenceRule,
): DuplicateBatch | undefined {
  const mayStart = rule === "any-start" && !isTransactional(batch.header);
  if (mayStart && log.producers.get(batch.header.producerId) === undefined) return undefined;
  return isTransactional(batch.header)
    ? log.producers.checkTransactional(batch.header, transactionOf(request).version)
    : log.producers.check(batch.header, rule === "strict");
}

/**
 * A Kafka producer's first batch in a partition is appended even after its timeout, as in Kafka. Without
 * it, the next batch would overtake it or get UNKNOWN_PRODUCER_ID, and either can be fatal to the client.
 * The same holds for the first batch after its state has expired.
 */
function startsSequence({ log }: LeaderReplica, { batch, writer }: PartitionProduce): boolean {
  const { producerId } = readBatchHeader(batch);
  return (
    producerId >= 0 && sequenceRuleOf(writer) !== "strict" && !log.producers.isCurrent(producerId)
  );
}

function saturated({ partition, timeoutMs, topic }: PartitionProduce): OttlaError {
  return new OttlaError(
    "THROTTLING_QUOTA_EXCEEDED",
    `${topic}-${partition}: not appended within ${timeoutMs} ms, because the in-sync replicas are busy with earlier batches`,
  );
}

function diskBehind({ log }: LeaderReplica, request: PartitionProduce): OttlaError {
  return new OttlaError(
    "THROTTLING_QUOTA_EXCEEDED",
    `${log.queuedBytes} bytes wait for the disk of ${request.topic}-${request.partition}; the limit is ${LIMITS.appendQueueBytes}`,
  );
}

function leadershipChanged(): OttlaError {
  const message = "leadership changed before the batch was appended";
  return new OttlaError("NOT_LEADER_OR_FOLLOWER", message);
}

/**
 * While the ISR is too small, every new batch gets NOT_ENOUGH_REPLICAS whatever its sequence.
 * OUT_OF_ORDER for a second in-flight batch would make the producer give up instead of retrying.
 */
function duplicateUnderMinIsr(
  pending: PendingBatch,
  batch: Batch,
  rule: SequenceRule,
): DuplicateBatch | undefined {
  try {
    return checkSequence(pending, batch, rule === "strict" ? "lenient" : rule);
  } catch (thrown) {
    const { code } = toOttlaError(thrown);
    if (code === "OUT_OF_ORDER_SEQUENCE_NUMBER" || code === "UNKNOWN_PRODUCER_ID") return undefined;
    throw thrown;
  }
}

function notEnoughReplicas({ leader, request, wasAcksOne }: PendingBatch): OttlaError {
  const { config, isr } = leader;
  const hint = wasAcksOne ? `; acks=1 needs them too, unless ${LEADER_ACKS_ENABLE}=true` : "";
  return new OttlaError(
    "NOT_ENOUGH_REPLICAS",
    `${request.topic}-${request.partition} has ${isr.length} in-sync replicas, min.insync.replicas is ${config.minInsyncReplicas}${hint}`,
    { field: "min.insync.replicas" },
  );
}

function unacknowledgedMessage(error: ErrorCode, request: PartitionProduce): string {
  const partition = `${request.topic}-${request.partition}`;
  switch (error) {
    case "REQUEST_TIMED_OUT":
      return `${partition}: appended, but not acknowledged by the in-sync replicas within ${request.timeoutMs} ms`;
    case "NOT_ENOUGH_REPLICAS_AFTER_APPEND":
      return `${partition}: appended, then the in-sync replicas became fewer than min.insync.replicas`;
    case "KAFKA_STORAGE_ERROR":
      return `${partition}: the leader's disk failed before the batch was durable`;
    default:
      return `${partition}: the leader changed before the batch was acknowledged`;
  }
}
