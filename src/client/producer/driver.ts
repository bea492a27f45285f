/**
 * Performs the I/O for `core/producer-core.ts`: Produce streams, metadata, producer ids and timers.
 * It drains the core once in each event loop turn in which something happened, and executes the
 * effects.
 */
import { deniedPrincipalIn } from "../../core/model/error-sentences.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import type { Timer } from "../../ports/clock.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import { UnknownTopics } from "../cluster/core/unknown-topics.ts";
import type { MetadataResponse } from "../cluster/messages.ts";
import { Reconnector } from "../cluster/reconnector.ts";
import { closedError, errorFrom, isDenied } from "../errors.ts";
import type { ProducerStatus, StatusOptions } from "../observability/status.ts";
import { checkTopicName } from "../topic-name.ts";
import { WakeTimer } from "../wake-timer.ts";
import { ProducerCore } from "./core/producer-core.ts";
import { SendQueue } from "./core/send-queue.ts";
import type { ResolvedProducerOptions } from "./options.ts";
import { BatchStream } from "./produce-stream.ts";
import { type Batch, type Settlement, settlementOf, type WaitingSend } from "./send-jobs.ts";

export class ProducerDriver {
  readonly core: ProducerCore<Settlement>;
  readonly jobs = new SendQueue<WaitingSend>();
  readonly #cluster: ClusterClient;
  readonly #options: ResolvedProducerOptions;
  readonly #streams = new Map<BrokerId, BatchStream<Settlement>>();
  readonly #reconnector: Reconnector;
  readonly #wakeTimer: WakeTimer;
  readonly #topics = new Set<string>();
  readonly #unknownTopics = new UnknownTopics();
  /** The last metadata error of each topic that sends are waiting for. */
  readonly #missing = new Map<string, OttlaError>();
  readonly #closing = new AbortController();
  readonly #ageTimer: Timer;
  /** The clocks are read once per turn, for all sends in it. */
  #turnMs = 0;
  #turnWallMs = 0;
  #drainScheduled = false;
  #flushing = 0;
  #metadataWanted = false;
  #refreshing = false;
  #identifying = false;
  #closed = false;

  constructor(cluster: ClusterClient, options: ResolvedProducerOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#wakeTimer = new WakeTimer(cluster.environment.timers, () => this.touch());
    this.#reconnector = new Reconnector(cluster, this.#closing.signal, (brokerId) => {
      this.core.onBrokerUp(brokerId);
      this.touch();
    });
    const { codecs, isGateway, random, timers } = cluster.environment;
    const { crc32c } = codecs;
    this.core = new ProducerCore({
      ...options.core,
      crc32c,
      isGateway,
      seed: random.below(0x1_0000_0000),
    });
    cluster.keepTopics((name) => this.core.topic(name) !== undefined);
    this.#ageTimer = timers.every(options.metadataMaxAgeMs, () => {
      if (this.#topics.size > 0) this.#wantMetadata();
    });
  }

  /** Schedules a drain for this turn, and returns the turn's monotonic time. */
  touch(): number {
    if (this.#drainScheduled) return this.#turnMs;
    this.#drainScheduled = true;
    const { clock, timers } = this.#cluster.environment;
    this.#turnMs = clock.monotonicMs();
    this.#turnWallMs = clock.wallMs();
    timers.yield().then(
      () => this.#drain(),
      () => undefined,
    );
    return this.#turnMs;
  }

  /** Returns the turn's wall-clock time, in ms since the Unix epoch. */
  wallMs(): number {
    this.touch();
    return this.#turnWallMs;
  }

  /** Runs the job after the topic's next metadata response. Throws INVALID_TOPIC_EXCEPTION. */
  waitForTopic(job: WaitingSend): void {
    checkTopicName(job.topic);
    if (!this.jobs.waitsForTopic(job.topic)) this.#forgetMissing(job.topic);
    this.jobs.waitForTopic(this.#observed(job));
    this.#topics.add(job.topic);
    this.touch();
    this.#wantMetadata();
    // Request the producer id in parallel with the metadata.
    if (this.core.lacksIdentity) this.#identify();
  }

  waitForMemory(job: WaitingSend): void {
    this.jobs.waitForMemory(this.#observed(job));
    this.touch();
  }

  /** Resolves when all earlier sends have succeeded or failed. Batches do not linger meanwhile. */
  async settleAll(): Promise<void> {
    this.#flushing++;
    this.touch();
    try {
      const outcomes = (): Promise<unknown> =>
        Promise.all(this.core.unsettled().map((batch) => settlementOf(batch).final()));
      const earlier = outcomes();
      await Promise.allSettled(this.jobs.jobs().map(({ done }) => done));
      // With acks 0, a job is done before its batches are.
      await (this.#options.acks === 0 ? outcomes() : earlier);
    } finally {
      this.#flushing--;
    }
  }

  /** Settles like `sends`. Batches do not linger meanwhile. */
  async withoutLinger(sends: Promise<void>): Promise<void> {
    this.#flushing++;
    this.touch();
    try {
      await sends;
    } finally {
      this.#flushing--;
    }
  }

  /** Fails all pending sends. The producer stays usable. */
  discard(error: OttlaError): void {
    this.jobs.failAll(error);
    this.core.failAll(error);
    this.touch();
  }

  status(options?: StatusOptions): ProducerStatus {
    const nowMs = this.#cluster.nowMs();
    let pendingRecords = 0;
    let oldestMs = nowMs;
    for (const batch of this.core.unsettled()) {
      pendingRecords += batch.recordsCount;
      oldestMs = Math.min(oldestMs, batch.place.createdMs);
    }
    const oldestPendingMs = Math.round(nowMs - oldestMs);
    const bufferedBytes = this.core.usedBytes;
    return { ...this.#cluster.status(options), pendingRecords, oldestPendingMs, bufferedBytes };
  }

  /** Fails all pending sends with CLOSED. */
  close(): void {
    this.#closed = true;
    this.#closing.abort();
    this.#ageTimer.cancel();
    this.#wakeTimer.cancel();
    const error = closedError("producer");
    this.jobs.failAll(error);
    this.core.failAll(error);
    this.#settle(this.core.drain(this.#cluster.nowMs(), false).settled);
    for (const stream of this.#streams.values()) stream.close();
  }

  #drain(): void {
    this.#drainScheduled = false;
    if (this.#closed) return;
    const nowMs = this.#cluster.nowMs();
    const effects = this.core.drain(nowMs, this.jobs.waitsForMemory || this.#flushing > 0);
    for (const { batches, brokerId } of effects.sends) this.#transmit(brokerId, batches);
    for (const batch of effects.compress) this.#compress(batch);
    this.#settle(effects.settled);
    for (const brokerId of effects.hungBrokers) {
      const message = `broker ${brokerId} did not answer in time (requestTimeoutMs is ${this.#options.core.requestTimeoutMs})`;
      this.#dropStream(brokerId, new OttlaError("REQUEST_TIMED_OUT", message));
    }
    if (effects.metadataWanted) this.#wantMetadata();
    else this.#metadataWanted = this.jobs.topics().length > 0;
    if (effects.identityWanted) this.#identify();
    const deadlineMs = this.jobs.expire(nowMs, (topic) => this.#missingError(topic));
    this.jobs.run();
    this.#wakeTimer.arm(Math.min(effects.wakeAtMs, deadlineMs), nowMs);
  }

  #settle(batches: readonly Batch[]): void {
    for (const batch of batches) {
      this.#observe(batch);
      batch.attachment?.settle();
    }
  }

  #observe(batch: Batch): void {
    const { observer } = this.#cluster;
    const { error, place, queue, written } = batch;
    const { partition, topic } = queue;
    // The transaction's event reports an abort once, for all of its batches.
    if (error?.code === "TRANSACTION_ABORTED") return;
    if (error !== undefined) {
      const reported = batch.isHandedOver ? lossError(error) : error;
      observer.emit("error", { operation: "produce", error: reported, topic, partition });
    }
    // A batch that was split has neither an error nor an offset. Its halves are counted.
    else if (written !== undefined) {
      observer.metrics?.onProduced(
        topic,
        batch.recordsCount,
        this.#cluster.nowMs() - place.createdMs,
      );
    }
  }

  /**
   * Makes the job's failure an event. A handler on `done` would do that too, but it would hide the
   * unhandled rejection of a send that the application forgot to await.
   */
  #observed(job: WaitingSend): WaitingSend {
    const { observer } = this.#cluster;
    if (!observer.wants("error")) return job;
    const { deadlineMs, done, partition, topic } = job;
    return {
      deadlineMs,
      done,
      partition,
      topic,
      get abandoned() {
        return job.abandoned;
      },
      run: () => job.run(),
      fail: (error) => {
        const isReported = !job.abandoned && error.code !== "TRANSACTION_ABORTED";
        if (isReported) observer.emit("error", { operation: "produce", error, topic });
        job.fail(error);
      },
    };
  }

  #compress(batch: Batch): void {
    const { codecs } = this.#cluster.environment;
    codecs.compress(this.#options.core.compression, batch.builder.section()).then(
      (section) => {
        this.core.onCompressed(batch, section);
        this.touch();
      },
      (thrown: unknown) => {
        this.core.onCompressionFailed(batch, toOttlaError(thrown));
        this.touch();
      },
    );
  }

  #transmit(brokerId: BrokerId, batches: readonly Batch[]): void {
    const stream = this.#streams.get(brokerId) ?? this.#openStream(brokerId);
    if (stream !== undefined) stream.send(batches);
    else {
      // The leader's address is not known yet. A metadata refresh will supply it.
      const error = new OttlaError("LEADER_NOT_AVAILABLE", `broker ${brokerId} is not known`);
      this.#onBrokerLost(brokerId, error);
    }
  }

  #openStream(brokerId: BrokerId): BatchStream<Settlement> | undefined {
    const connection = this.#cluster.connection(brokerId);
    if (connection === undefined) return undefined;
    const { acks, core, transaction } = this.#options;
    const stream = new BatchStream<Settlement>(
      connection,
      { acks, timeoutMs: core.requestTimeoutMs, transactionalId: transaction?.transactionalId },
      {
        onAnswer: ({ leader, partition, topic }) => {
          if (this.#cluster.takeHint(topic, partition, leader)) this.#publish(topic);
        },
        onHandedOver: (batch, attempt) => {
          this.core.onHandedOver(batch, attempt);
          if (batch.isHandedOver) batch.attachment?.release();
        },
        onThrottled: () => this.core.onThrottled(brokerId, this.#cluster.nowMs()),
        onResult: (batch, attempt, outcome) => {
          this.core.onResult(batch, attempt, outcome, this.#cluster.nowMs());
        },
        onResponse: () => {
          this.touch();
          // A caller that awaits each send can then make its next one before this turn's drain.
          this.#settle(this.core.takeLastSettled());
        },
        onEnd: (error, isClean) => {
          if (this.#streams.get(brokerId) === stream) this.#dropStream(brokerId, error, isClean);
        },
      },
    );
    this.#streams.set(brokerId, stream);
    return stream;
  }

  #dropStream(brokerId: BrokerId, error: OttlaError, isClean = false): void {
    this.#streams.get(brokerId)?.close();
    this.#streams.delete(brokerId);
    this.#onBrokerLost(brokerId, error, isClean);
  }

  #onBrokerLost(brokerId: BrokerId, error: OttlaError, isClean = false): void {
    if (this.#closed) return;
    if (isDenied(error)) this.discard(error);
    const lost = new OttlaError("NETWORK_EXCEPTION", error.message, { cause: error });
    this.core.onBrokerLost(brokerId, lost, this.#cluster.nowMs(), isClean);
    this.touch();
    this.#reconnector.start(brokerId);
  }

  #wantMetadata(): void {
    this.#metadataWanted = true;
    if (this.#refreshing || this.#closed) return;
    this.#refreshing = true;
    this.#refreshWhileWanted().catch(() => undefined);
  }

  /**
   * Refreshes metadata until every partition with records has a usable leader. One loop runs at a
   * time.
   */
  async #refreshWhileWanted(): Promise<void> {
    const { timers } = this.#cluster.environment;
    const sinceMs = this.#cluster.nowMs();
    while (this.#metadataWanted && !this.#closed) {
      try {
        const written = new Set([...this.jobs.topics(), ...this.core.activeTopics()]);
        for (const name of written) this.#topics.add(name);
        const idle = [...this.#topics].filter((name) => !written.has(name));
        if (written.size > 0) await this.#ask([...written], this.#options.allowAutoTopicCreation);
        // Do not auto-create an idle topic, because it may have been deleted on purpose.
        if (idle.length > 0) await this.#ask(idle, false);
      } catch (thrown) {
        this.#onMetadataFailed(toOttlaError(thrown));
      }
      // Send the next request to another broker, in case this one has stale metadata.
      this.#cluster.rotateBroker();
      // The sleep lets the response be drained before the loop checks its condition.
      const waitMs = retryDelayMs(this.#cluster.nowMs() - sinceMs, RETRY_LIMITS);
      await timers.sleep(waitMs, this.#closing.signal);
    }
    // Cleared in the same tick as the loop's check, or a request in between would be lost.
    this.#refreshing = false;
  }

  async #ask(topics: readonly string[], allowAutoTopicCreation: boolean): Promise<void> {
    const { requestTimeoutMs: timeoutMs } = this.#cluster.options;
    const options = { timeoutMs, signal: this.#closing.signal, allowAutoTopicCreation };
    this.#onMetadata(await this.#cluster.refresh(topics, options));
  }

  #onMetadata(response: MetadataResponse): void {
    const nowMs = this.#cluster.nowMs();
    for (const { error, name } of response.topics) {
      let refusal: OttlaError;
      if (error === null) {
        this.#publish(name);
        const count = this.core.topic(name)?.queues.length ?? 0;
        const beyond = this.jobs.onTopicKnown(name, count);
        if (beyond === undefined) {
          this.#forgetMissing(name);
          continue;
        }
        refusal = noPartition(name, beyond.partition, count);
      } else refusal = errorFrom(error);
      this.#missing.set(name, refusal);
      if (!this.#unknownTopics.isFinal(name, refusal, nowMs)) continue;
      this.jobs.failTopic(name, refusal);
      this.#forgetMissing(name);
      // A send that waits for memory relies on the topic's queues.
      const isUnused = error !== null && !this.jobs.has(name);
      if (isUnused && this.core.forgetTopic(name)) this.#topics.delete(name);
    }
    this.touch();
  }

  #onMetadataFailed(error: OttlaError): void {
    if (this.#closed) return;
    if (isDenied(error)) this.discard(error);
    for (const name of this.jobs.topics()) {
      this.#missing.set(name, error);
      // The cluster was never reached, and `find` has used up its timeout.
      if (!this.#cluster.wasReached) this.jobs.failTopic(name, error);
    }
    this.touch();
  }

  #forgetMissing(topic: string): void {
    this.#unknownTopics.forget(topic);
    this.#missing.delete(topic);
  }

  #missingError(topic: string): OttlaError {
    const missing = this.#missing.get(topic);
    if (missing !== undefined) return missing;
    const message = `no metadata for topic ${topic} within ${this.#options.maxBlockMs} ms`;
    return new OttlaError("REQUEST_TIMED_OUT", message);
  }

  #publish(name: string): void {
    const topic = this.#cluster.cache.topic(name);
    if (topic === undefined) return;
    this.core.updateLeaders(name, topic.partitions, this.#cluster.nowMs());
  }

  #identify(): void {
    if (this.#identifying || this.#closed) return;
    this.#identifying = true;
    this.#fetchIdentity().then(
      () => {
        this.#identifying = false;
        this.touch();
      },
      () => {
        this.#identifying = false;
      },
    );
  }

  async #fetchIdentity(): Promise<void> {
    const { timers } = this.#cluster.environment;
    const { signal } = this.#closing;
    const sinceMs = this.#cluster.nowMs();
    while (!this.#closed) {
      try {
        const { requestTimeoutMs: timeoutMs } = this.#cluster.options;
        const options = { timeoutMs, signal, hedge: true };
        const response = await this.#cluster.find("InitProducerId", {}, options);
        if (response.error !== null) throw errorFrom(response.error);
        const { producerEpoch, producerId } = response;
        this.core.setIdentity({ producerId, producerEpoch });
        return;
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (isDenied(error)) {
          this.core.failAll((topic) => writeDenial(error, topic));
          return;
        }
        // After any other error, records wait for a producer id until `deliveryTimeoutMs`.
        this.core.noteIdentityError(error);
      }
      const waitMs = retryDelayMs(this.#cluster.nowMs() - sinceMs, RETRY_LIMITS);
      await timers.sleep(waitMs, signal);
    }
  }
}

/** A broker refuses a producer id only to a client that may write no topic, and names a right that it does not need. */
function writeDenial(cause: OttlaError, topic: string): OttlaError {
  if (cause.code !== "CLUSTER_AUTHORIZATION_FAILED") return cause;
  const client = deniedPrincipalIn(cause.message) ?? "the client";
  const resource = topic === SCHEDULED_TOPIC ? "any topic" : `topic ${topic}`;
  const message = `${client} lacks the right to write on ${resource}`;
  return new OttlaError("TOPIC_AUTHORIZATION_FAILED", message, { cause });
}

function lossError(cause: OttlaError): OttlaError {
  const message = `records that were sent with acks 0 may be lost: ${cause.message}`;
  return new OttlaError(cause.code, message, { cause });
}

export function noPartition(topic: string, partition: number, count: number): OttlaError {
  return new OttlaError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `topic ${topic} has no partition ${partition}; expected 0 to ${count - 1}`,
    { field: "partition" },
  );
}
