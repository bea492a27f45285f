/** Connects the queue's core to streams, timers and metadata, and hands out decoded messages. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, partitionKey } from "../../core/model/ids.ts";
import type { Timer } from "../../ports/clock.ts";
import { ChangeSignal } from "../change-signal.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { ShareCallMessage, ShareRequest, ShareResponse } from "../cluster/messages.ts";
import type { ClientStream } from "../cluster/transport.ts";
import type { Deserializers } from "../consumer/decoding.ts";
import { closedError, errorFrom } from "../errors.ts";
import { WakeTimer } from "../wake-timer.ts";
import { Alerts } from "./alerts.ts";
import {
  type HeldRecord,
  isFinalFailure,
  type Outcome,
  type QueuePartition,
  recordName,
} from "./core/held-record.ts";
import { QueueCore } from "./core/queue-core.ts";
import { Inbox, type Outage, type Taken } from "./inbox.ts";
import { Membership } from "./membership.ts";
import { type Delivery, defaultDelayMs, reasonOf } from "./message.ts";
import type { ResolvedQueueOptions } from "./options.ts";

/** A leader that is cut off from its cluster keeps answering, so metadata is also checked on a timer. */
const METADATA_MS = 5_000;
const REFRESH_PAUSE_MS = 50;
/** A step that is this late shows that the event loop was blocked. */
const BLOCKED_MS = 250;
/** Only a stream's first request names the member. */
const LATER_REQUEST = { groupId: "", memberId: "", worker: false, receiving: false } as const;

export class QueueDriver<Key, Value> {
  readonly core: QueueCore;
  readonly membership: Membership;
  readonly alerts: Alerts;
  /** Notified after each step. */
  readonly stepped = new ChangeSignal();
  assignment: readonly QueuePartition[] = [];
  missingTopics: readonly string[] = [];
  /** The error that stopped the consumer for good. */
  failure: OttlaError | undefined;
  /** Active runs and loops. Nothing is prefetched without one. */
  readersCount = 0;
  /** Releases a record that could not be decoded. A run replaces it, to apply its own backoff. */
  retryUndecoded = (record: HeldRecord, error: OttlaError): void =>
    this.releaseAfter(record, error.message, defaultDelayMs(record));
  readonly #cluster: ClusterClient;
  readonly #options: ResolvedQueueOptions;
  readonly #inbox: Inbox<Key, Value>;
  readonly #streams = new Map<BrokerId, ClientStream<ShareRequest>>();
  readonly #deliveries = new Map<HeldRecord, Delivery>();
  readonly #stopping = new AbortController();
  readonly #closed = new AbortController();
  readonly #wake: WakeTimer;
  #metadataTimer: Timer | undefined;
  #stepAtMs = Number.POSITIVE_INFINITY;
  #isStepDue = false;
  #isRefreshing = false;
  #isRefreshDue = false;

  constructor(
    cluster: ClusterClient,
    options: ResolvedQueueOptions,
    deserializers: Deserializers<Key, Value>,
  ) {
    this.#cluster = cluster;
    this.#options = options;
    cluster.keepTopics((topic) => options.topics.includes(topic));
    this.#wake = new WakeTimer(cluster.environment.timers, () => this.#step());
    this.membership = new Membership(cluster, options);
    const { requestTimeoutMs } = cluster.options;
    const { maxProcessingMs, prefetch, priorities } = options;
    const { random } = cluster.environment;
    const firstOutcomeId = random.below(2 ** 26) * 2 ** 26 + random.below(2 ** 26);
    this.core = new QueueCore(
      { firstOutcomeId, maxProcessingMs, prefetch, priorities, requestTimeoutMs },
      {
        send: (brokerId, calls) => this.#send(brokerId, calls),
        closeStream: (brokerId) => {
          this.#streams.get(brokerId)?.close();
          this.#streams.delete(brokerId);
        },
        refreshMetadata: () => this.#refresh(),
        onFatal: (error) => void Promise.resolve().then(() => this.#fail("fetch", error)),
        onLost: (record, error) => this.#onLost(record, error),
        onTimeout: (record, error) =>
          void Promise.resolve().then(() => this.#onTimeout(record, error)),
        onOverdue: (record, error) =>
          void Promise.resolve().then(() => this.#onOverdue(record, error)),
        onEnded: (record) => this.#onEnded(record),
      },
    );
    this.alerts = new Alerts(cluster, options.groupId);
    this.#inbox = new Inbox({
      cluster,
      locks: this.core.locks,
      priorities,
      deserializers: { ...deserializers, signal: this.#stopping.signal },
      settle: this.settle,
      releaseAfter: this.releaseAfter,
      postpone: this.postpone,
      retry: (record, error) => this.retryUndecoded(record, error),
      onChange: () => this.touch(),
      onBegun: (delivery) => {
        this.#deliveries.set(delivery.record, delivery);
        if (!Number.isFinite(maxProcessingMs)) return;
        this.core.locks.onHandled(delivery.record, cluster.nowMs());
        this.touch();
      },
      onUndecodable: (record, error) => this.report("process", record, error),
    });
  }

  /** Aborts when the consumer stops fetching. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  get decodingOutage(): Outage | undefined {
    return this.#inbox.outage;
  }

  /** Whether a run or a loop has begun, so that the group's settings are stored or being stored. */
  get hasStarted(): boolean {
    return this.#metadataTimer !== undefined;
  }

  /** Begins a run or a loop, and joins the group at the first one. Returns a function that ends it. */
  addReader(): () => void {
    this.readersCount++;
    if (this.#metadataTimer === undefined && !this.#stopping.signal.aborted) {
      const { timers } = this.#cluster.environment;
      this.#metadataTimer = timers.every(METADATA_MS, () => this.#refresh());
      this.membership
        .run(this.#stopping.signal, (partitions) => this.#onAssignment(partitions))
        .catch((thrown: unknown) => this.#fail("group", toOttlaError(thrown)));
    }
    return () => {
      this.readersCount--;
      this.touch();
    };
  }

  /**
   * Calls back with the next message, or with undefined after `cancel` or `stop`. The callback must not
   * call `take`, `cancel` or a handler. A promise for each message would cost much of the throughput.
   */
  take(owner: object, onTaken: (taken: Taken<Key, Value> | undefined) => void): void {
    this.touch();
    if (this.#stopping.signal.aborted) onTaken(undefined);
    else this.#inbox.take(owner, onTaken);
  }

  cancel(owner: object): void {
    this.#inbox.cancel(owner);
    this.touch();
  }

  readonly settle = (record: HeldRecord, outcome: Outcome, reason: string): void => {
    this.core.locks.settle(record, outcome, reason);
    this.touch();
  };

  readonly releaseAfter = (
    record: HeldRecord,
    reason: string,
    delayMs: number | undefined,
  ): void => {
    this.core.locks.releaseAfter(record, reason, delayMs);
    this.touch();
  };

  readonly postpone = (record: HeldRecord, delayMs: number, reason?: string): void => {
    this.core.locks.postpone(record, delayMs, reason);
    this.touch();
  };

  report(operation: "acknowledge" | "process", record: HeldRecord, error: unknown): void {
    const { partition, topic } = record.place;
    const { offset } = record;
    this.#cluster.observer.emit("error", { operation, error, topic, partition, offset });
    this.alerts.raiseIfUnheard(operation, () =>
      operation === "process"
        ? `attempt ${record.deliveryCount} of ${recordName(record)} failed: ${reasonOf(error)}`
        : `a job may run again: ${reasonOf(error)}`,
    );
  }

  reportBatch(error: unknown): void {
    this.#cluster.observer.emit("error", { operation: "process", error });
    this.alerts.raiseIfUnheard("process", () => `a batch failed: ${reasonOf(error)}`);
  }

  /** Stops fetching. Messages that have begun can still be settled. */
  stop(): void {
    this.#stopping.abort();
    this.#metadataTimer?.cancel();
    this.#inbox.cancel(undefined);
    this.#cluster.pace.close();
    this.touch();
  }

  /** Releases the records that have no outcome. `running` has those whose handlers have not returned. */
  releaseAll(running: ReadonlySet<HeldRecord>): void {
    const { locks } = this.core;
    for (const record of locks.open()) {
      if (record.loop === undefined && !running.has(record)) {
        locks.handBack(record, closedError("queue consumer"));
        continue;
      }
      const message = `${recordName(record)} had no outcome when the queue consumer closed`;
      locks.abandon(record, new OttlaError("CLOSED", message));
    }
    this.touch();
  }

  close(): void {
    this.#closed.abort();
    this.#wake.cancel();
    this.core.close(closedError("queue consumer"), this.#cluster.nowMs());
    this.stepped.notify();
  }

  #fail(operation: "group" | "fetch", error: OttlaError): void {
    if (this.#stopping.signal.aborted) return;
    this.failure = error;
    this.#cluster.observer.emit("error", { operation, error });
    this.core.stop();
    this.stop();
  }

  /** Steps after this turn of the event loop, so that its outcomes and credit share one message. */
  touch(): void {
    if (this.#isStepDue) return;
    this.#isStepDue = true;
    void this.#cluster.environment.timers.yield().then(() => {
      this.#isStepDue = false;
      this.#step();
    });
  }

  #step(): void {
    if (this.#closed.signal.aborted) return;
    const { locks } = this.core;
    const isRead = this.readersCount > 0 && !this.#stopping.signal.aborted;
    if (!isRead) {
      for (const record of locks.open()) {
        if (record.state === "waiting") locks.handBack(record, closedError("queue consumer"));
      }
    }
    const nowMs = this.#cluster.nowMs();
    if (nowMs > this.#stepAtMs + BLOCKED_MS) this.core.onBlocked(nowMs - this.#stepAtMs, nowMs);
    this.#stepAtMs = this.core.step(isRead ? this.#inbox.takersCount : undefined, nowMs);
    this.#wake.arm(this.#stepAtMs, nowMs);
    this.#inbox.checkStarts();
    this.stepped.notify();
  }

  #send(brokerId: BrokerId, calls: readonly ShareCallMessage[]): void {
    const open = this.#streams.get(brokerId);
    if (open !== undefined) {
      open.send({ ...LATER_REQUEST, calls });
      return;
    }
    const onEnd = (error: OttlaError): void => {
      this.core.onStreamEnd(brokerId, error, this.#cluster.nowMs());
      this.touch();
    };
    const stream = this.#cluster.connection(brokerId)?.openShare({
      onMessage: (response) => this.#onResponse(brokerId, response),
      onReceiving: () => this.#onReceiving(brokerId),
      onEnd,
    });
    if (stream === undefined) {
      const error = new OttlaError("BROKER_NOT_AVAILABLE", `broker ${brokerId} is not known`);
      void Promise.resolve(error).then(onEnd);
      return;
    }
    this.#streams.set(brokerId, stream);
    stream.send({
      groupId: this.#options.groupId,
      memberId: this.membership.memberId,
      worker: true,
      receiving: false,
      calls,
    });
  }

  #onReceiving(brokerId: BrokerId): void {
    const nowMs = this.#cluster.nowMs();
    this.#streams.get(brokerId)?.send({ ...LATER_REQUEST, receiving: true, calls: [] });
    this.core.onReceiving(brokerId, nowMs);
    this.#inbox.onReceiving(brokerId, nowMs);
  }

  #onResponse(brokerId: BrokerId, response: ShareResponse): void {
    for (const acquired of this.core.onResponse(brokerId, response, this.#cluster.nowMs())) {
      void this.#inbox.add(acquired);
    }
    for (const { leader, partition, topicId } of response.partitions) {
      if (leader === null) continue;
      const topic = this.assignment.find((each) => each.topicId === topicId)?.topic ?? "";
      if (this.#cluster.takeHint(topic, partition, leader)) this.#applyLeaders();
    }
    this.touch();
  }

  #onLost(record: HeldRecord, error: OttlaError): void {
    this.#deliveries.get(record)?.onLost(error);
    this.report("acknowledge", record, error);
  }

  #onTimeout(record: HeldRecord, error: OttlaError): void {
    if (record.state !== "begun" && record.state !== "waiting") return;
    this.#onLost(record, error);
    const onTimeout = this.#deliveries.get(record)?.onTimeout;
    if (onTimeout === undefined) this.settle(record, "release", error.message);
    else onTimeout(error);
  }

  /** A job that does not use its signal runs on anyway, so it keeps the chance that its lock has held. */
  #onOverdue(record: HeldRecord, error: OttlaError): void {
    if (!this.core.isCutOffFrom(record.place) || !this.#deliveries.get(record)?.hasSignal) return;
    this.core.locks.handBack(record, error);
    this.touch();
  }

  #onEnded(record: HeldRecord): void {
    const { error, outcome, place } = record;
    const delivery = this.#deliveries.get(record);
    this.#deliveries.delete(record);
    delivery?.onEnded();
    if (error !== undefined && this.core.longBlock) this.core.longBlock.hasLostLocks = true;
    if (outcome === undefined) return;
    if (error === undefined && isFinalFailure(record))
      this.alerts.raise("dead-letter", () => finalFailureText(record, this.#options.groupId));
    if (error === undefined) this.#cluster.observer.metrics?.onAcknowledged(place.topic, outcome);
    else if (delivery?.isLost === false) this.report("acknowledge", record, error);
  }

  #onAssignment(assignment: readonly QueuePartition[]): void {
    const revoked = without(this.assignment, assignment);
    const assigned = without(assignment, this.assignment);
    this.assignment = assignment;
    const { groupId } = this.#options;
    const { observer } = this.#cluster;
    if (revoked.length > 0)
      observer.emit("rebalance", { type: "revoked", groupId, partitions: revoked });
    if (assigned.length > 0)
      observer.emit("rebalance", { type: "assigned", groupId, partitions: assigned });
    this.#applyLeaders();
    if (assignment.length === 0 && this.missingTopics.length === 0) this.#refresh();
  }

  /** A member that has left gets no new assignment, and its last outcomes must not await a deleted topic. */
  #isDrained(): boolean {
    return this.#stopping.signal.aborted && this.core.locks.open().length === 0;
  }

  #applyLeaders(): void {
    const { cache } = this.#cluster;
    const leaderOf = ({ partition, topic: name, topicId }: QueuePartition): BrokerId => {
      const topic = cache.topic(name);
      return (topic?.id === topicId ? topic.partitions[partition]?.leader : undefined) ?? NONE;
    };
    const partitions = this.#isDrained()
      ? this.assignment.filter(({ topic, topicId }) => cache.topic(topic)?.id === topicId)
      : this.assignment;
    this.core.assign(partitions, leaderOf, this.#cluster.nowMs());
    if (this.assignment.some((each) => leaderOf(each) === NONE)) this.#refresh();
    this.touch();
  }

  #refresh(): void {
    // Jobs that run on after `stop` must still find their partitions' leaders.
    if (this.#stopping.signal.aborted && this.core.locks.count === 0) return;
    this.#isRefreshDue = true;
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    // The loop rejects only when the consumer closes.
    this.#refreshWhileDue().catch(() => undefined);
  }

  async #refreshWhileDue(): Promise<void> {
    const cluster = this.#cluster;
    const { signal } = this.#closed;
    const { requestTimeoutMs: timeoutMs } = cluster.options;
    for (let round = 1; this.#isRefreshDue && !signal.aborted; round++) {
      this.#isRefreshDue = false;
      cluster.rotateBroker();
      const options = { timeoutMs, signal, allowAutoTopicCreation: false };
      const response = await cluster.refresh(this.#options.topics, options).catch(() => undefined);
      for (const { error, name } of response?.topics ?? []) {
        if (error?.code === "UNKNOWN_TOPIC_OR_PARTITION" && this.#isDrained())
          cluster.cache.removeTopic(name);
        if (error?.code === "TOPIC_AUTHORIZATION_FAILED")
          this.#fail("fetch", errorFrom(error, `${name}: `));
      }
      if (response !== undefined) this.#noteMissingTopics();
      this.#applyLeaders();
      await cluster.environment.timers.sleep(REFRESH_PAUSE_MS * Math.min(round, 5), signal);
    }
    this.#isRefreshing = false;
  }

  /** A topic may be created later, so the consumer reports it and keeps waiting. */
  #noteMissingTopics(): void {
    const { cache, observer } = this.#cluster;
    const missing = this.#options.topics.filter((topic) => cache.topic(topic) === undefined);
    for (const topic of missing) {
      if (this.missingTopics.includes(topic)) continue;
      const message = `topic ${topic} does not exist; the queue consumer waits for it`;
      const error = new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", message);
      observer.emit("error", { operation: "fetch", error, topic });
      this.alerts.raiseIfUnheard("fetch", () => message);
    }
    this.missingTopics = missing;
  }
}

function finalFailureText(record: HeldRecord, groupId: string): string {
  const what = record.outcome === "reject" ? "was rejected" : "has failed its last attempt";
  const fate = record.terms.skipsFailed
    ? "It stays in the queue and will run again, because the group has no dead-letter topic; upgrade the cluster, or set deadLetterTopic"
    : `It becomes a dead letter; see \`ottla queue describe ${groupId}\``;
  return `${recordName(record)} ${what}. ${fate}. The reason: ${record.reason}`;
}

function without(
  all: readonly QueuePartition[],
  others: readonly QueuePartition[],
): { topic: string; partition: number }[] {
  const keys = new Set(others.map(({ partition, topicId }) => partitionKey(topicId, partition)));
  return all
    .filter(({ partition, topicId }) => !keys.has(partitionKey(topicId, partition)))
    .map(({ partition, topic }) => ({ topic, partition }));
}
