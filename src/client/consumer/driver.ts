/**
 * Performs the I/O for `core/fetch-core.ts`: Fetch streams, metadata, offset lookups and timers. It
 * drains the core once in each event loop turn in which something happened, and executes the
 * effects.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import { isControl, splitBatches } from "../../core/record/batch.ts";
import { type ClusterClient, RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import { UNKNOWN_TOPIC_MS, UnknownTopics } from "../cluster/core/unknown-topics.ts";
import type { MetadataResponse } from "../cluster/messages.ts";
import { Reconnector } from "../cluster/reconnector.ts";
import { errorFrom, isDenied } from "../errors.ts";
import { ConsumerHealth } from "../observability/consumer-health.ts";
import type { ConsumerStatus, StatusOptions } from "../observability/status.ts";
import { WakeTimer } from "../wake-timer.ts";
import { FetchCore, type FetchCoreOptions } from "./core/fetch-core.ts";
import type { FetchedData, FetchRequestEffect, LookupEffect } from "./core/fetch-effects.ts";
import type { Pauses } from "./core/pauses.ts";
import { FetchStream } from "./fetch-stream.ts";

/**
 * Jitter for the stall timeout. Consumers that start together, as a group's do after a rebalance,
 * would otherwise refresh metadata in step while topics are idle. With fifty members and a hundred
 * partitions, those bursts delay commits by 30 ms every other second.
 */
const STALL_SPREAD = 0.25;

export interface ConsumerDriverEvents {
  /** Called after each drain. A batch, an error or an offset may have arrived. */
  onReady(): void;
  /**
   * An assigned topic does not exist. Return true if the group handles that; otherwise its
   * partitions fail.
   */
  onTopicGone(): boolean;
}

export class ConsumerDriver {
  readonly core: FetchCore;
  readonly pauses: Pauses | undefined;
  readonly #cluster: ClusterClient;
  readonly #options: FetchCoreOptions;
  readonly #events: ConsumerDriverEvents;
  readonly #streams = new Map<BrokerId, FetchStream>();
  readonly #health: ConsumerHealth;
  readonly #reconnector: Reconnector;
  readonly #wakeTimer: WakeTimer;
  readonly #unknownTopics = new UnknownTopics();
  /** Since when each topic's metadata has lacked an assigned partition. */
  readonly #shortSinceMs = new Map<string, number>();
  readonly #closing = new AbortController();
  #drainScheduled = false;
  #metadataWanted = false;
  #refreshing = false;
  #closed = false;

  constructor(cluster: ClusterClient, options: FetchCoreOptions, events: ConsumerDriverEvents) {
    const { random } = cluster.environment;
    const stallMs = options.stallMs + random.below(Math.ceil(options.stallMs * STALL_SPREAD));
    this.core = new FetchCore({ ...options, stallMs });
    this.pauses = options.pauses;
    this.#cluster = cluster;
    this.#options = options;
    this.#wakeTimer = new WakeTimer(cluster.environment.timers, () => this.touch());
    this.#reconnector = new Reconnector(cluster, this.#closing.signal, (brokerId) => {
      this.core.onBrokerUp(brokerId);
      this.touch();
    });
    this.#health = new ConsumerHealth(cluster, this.#closing.signal, options.readCommitted);
    this.#events = events;
    cluster.keepTopics(this.#reads);
  }

  readonly #reads = (topic: string): boolean => this.core.reads(topic);

  /** Schedules a drain for this turn. */
  touch(): void {
    if (this.#drainScheduled || this.#closed) return;
    this.#drainScheduled = true;
    this.#cluster.environment.timers.yield().then(
      () => this.#drain(),
      () => undefined,
    );
  }

  /** Passes a topic's cached metadata to the core, or requests it if there is none. */
  publish(name: string): void {
    this.#unknownTopics.forget(name);
    const topic = this.#cluster.cache.topic(name);
    if (topic === undefined) {
      this.#wantMetadata();
      return;
    }
    this.core.identifyTopic(name, topic.id);
    this.core.updateLeaders(name, topic.partitions, this.#cluster.nowMs());
  }

  status(groupFailure: Error | undefined, options?: StatusOptions): ConsumerStatus {
    return this.#health.status(this.core.states(), groupFailure, options);
  }

  close(): void {
    this.#closed = true;
    this.#closing.abort();
    this.#wakeTimer.cancel();
    this.core.clear();
    for (const stream of this.#streams.values()) stream.close();
  }

  #drain(): void {
    this.#drainScheduled = false;
    if (this.#closed) return;
    const nowMs = this.#cluster.nowMs();
    const effects = this.core.drain(nowMs);
    for (const request of effects.requests) this.#request(request);
    this.#lookUp(effects.lookups);
    for (const reset of effects.resets) this.#health.reportReset(reset);
    if (effects.metadataWanted) this.#wantMetadata();
    else this.#metadataWanted = false;
    this.#wakeTimer.arm(effects.wakeAtMs, nowMs);
    if (this.#cluster.observer.wants("error")) this.#health.reportFailures(this.core.states());
    this.#events.onReady();
  }

  #request(request: FetchRequestEffect): void {
    const { brokerId } = request;
    const stream = this.#streams.get(brokerId) ?? this.#openStream(brokerId);
    const { maxPartitionFetchBytes, readCommitted = false } = this.#options;
    if (stream !== undefined) stream.send(request, maxPartitionFetchBytes, readCommitted);
    else {
      this.#onBrokerLost(
        brokerId,
        new OttlaError("LEADER_NOT_AVAILABLE", `broker ${brokerId} is not known`),
      );
    }
  }

  #openStream(brokerId: BrokerId): FetchStream | undefined {
    const connection = this.#cluster.connection(brokerId);
    if (connection === undefined) return undefined;
    const stream = new FetchStream(connection, {
      onHint: (handle, leader) => {
        const state = this.core.stateOf(handle);
        if (state === undefined) return;
        const { partition, topic } = state;
        if (this.#cluster.takeHint(topic, partition, leader)) this.publish(topic);
      },
      onFetched: (fetched) => {
        this.#count(fetched);
        this.core.onFetched(brokerId, fetched, this.#cluster.nowMs());
        this.touch();
      },
      onEnd: (error) => {
        if (this.#streams.get(brokerId) !== stream) return;
        this.#streams.delete(brokerId);
        this.#onBrokerLost(brokerId, error);
      },
    });
    this.#streams.set(brokerId, stream);
    return stream;
  }

  #count(fetched: readonly FetchedData[]): void {
    const { metrics } = this.#cluster.observer;
    if (metrics === undefined) return;
    for (const { batches, handle } of fetched) {
      const topic = this.core.stateOf(handle)?.topic;
      if (topic !== undefined) metrics.onFetched(topic, recordsIn(batches));
    }
  }

  #onBrokerLost(brokerId: BrokerId, error: OttlaError): void {
    if (this.#closed) return;
    if (isDenied(error)) this.core.failAll(error);
    const lost = new OttlaError("NETWORK_EXCEPTION", error.message, { cause: error });
    this.core.onBrokerLost(brokerId, lost, this.#cluster.nowMs());
    this.touch();
    this.#reconnector.start(brokerId);
  }

  #lookUp(lookups: readonly LookupEffect[]): void {
    const byBroker = new Map<BrokerId, LookupEffect[]>();
    for (const lookup of lookups) {
      const list = byBroker.get(lookup.brokerId);
      if (list === undefined) byBroker.set(lookup.brokerId, [lookup]);
      else list.push(lookup);
    }
    for (const [brokerId, list] of byBroker) {
      this.#lookUpAt(brokerId, list).catch((thrown: unknown) => {
        const error = toOttlaError(thrown);
        const nowMs = this.#cluster.nowMs();
        for (const { lookup, partition, topic } of list) {
          this.core.onOffset(topic, partition, lookup, { error }, nowMs);
        }
        this.touch();
      });
    }
  }

  async #lookUpAt(brokerId: BrokerId, lookups: readonly LookupEffect[]): Promise<void> {
    const connection = this.#cluster.connection(brokerId);
    if (connection === undefined) {
      throw new OttlaError("LEADER_NOT_AVAILABLE", `broker ${brokerId} is not known`);
    }
    const { requestTimeoutMs: timeoutMs } = this.#cluster.options;
    const partitions = lookups.map(({ partition, timestamp, topic }) => ({
      topic,
      partition,
      timestamp,
    }));
    const options = { timeoutMs, signal: this.#closing.signal };
    const { readCommitted = false } = this.#options;
    const response = await connection.call("ListOffsets", { partitions, readCommitted }, options);
    const nowMs = this.#cluster.nowMs();
    for (const { error, leader, offset, partition, topic } of response.partitions) {
      const lookup = lookups.find((each) => each.partition === partition && each.topic === topic);
      if (lookup === undefined) continue;
      if (this.#cluster.takeHint(topic, partition, leader)) this.publish(topic);
      const result =
        error === null ? { offset } : { error: errorFrom(error, `${topic}-${partition}: `) };
      this.core.onOffset(topic, partition, lookup.lookup, result, nowMs);
    }
    this.touch();
  }

  #wantMetadata(): void {
    this.#metadataWanted = true;
    if (this.#refreshing || this.#closed) return;
    this.#refreshing = true;
    this.#refreshWhileWanted().catch(() => undefined);
  }

  async #refreshWhileWanted(): Promise<void> {
    const { timers } = this.#cluster.environment;
    const sinceMs = this.#cluster.nowMs();
    while (this.#metadataWanted && !this.#closed) {
      const topics = this.core.topics();
      try {
        const response = await this.#cluster.refresh(topics, {
          timeoutMs: this.#cluster.options.requestTimeoutMs,
          signal: this.#closing.signal,
          allowAutoTopicCreation: false,
        });
        this.#onMetadata(response);
      } catch (thrown) {
        // Once the cluster has been reached, the consumer retries without a time limit.
        const error = toOttlaError(thrown);
        if (isDenied(error) || !this.#cluster.wasReached) this.core.failAll(error);
        this.touch();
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

  #onMetadata(response: MetadataResponse): void {
    const nowMs = this.#cluster.nowMs();
    for (const { error, name } of response.topics) {
      if (error === null) {
        this.publish(name);
        this.#checkCount(name, nowMs);
        continue;
      }
      const refusal = errorFrom(error);
      const isFinal = this.#unknownTopics.isFinal(name, refusal, nowMs);
      if (isDenied(refusal)) this.core.failTopic(name, refusal);
      else if (isFinal && !this.#events.onTopicGone()) this.core.failTopic(name, refusal);
    }
    this.#unknownTopics.retain(this.#reads);
    for (const name of this.#shortSinceMs.keys()) {
      if (!this.#reads(name)) this.#shortSinceMs.delete(name);
    }
    this.touch();
  }

  /** A partition that was added a moment ago may not have reached the broker that answers. */
  #checkCount(name: string, nowMs: number): void {
    const count = this.#cluster.cache.topic(name)?.partitions.length ?? 0;
    if (!this.core.readsBeyond(name, count)) {
      this.#shortSinceMs.delete(name);
      return;
    }
    const sinceMs = this.#shortSinceMs.get(name) ?? nowMs;
    this.#shortSinceMs.set(name, sinceMs);
    if (nowMs - sinceMs < UNKNOWN_TOPIC_MS || this.#events.onTopicGone()) return;
    this.#shortSinceMs.delete(name);
    this.core.failBeyond(name, count);
  }
}

/** Corrupt batches count as empty. The core reports them. */
function recordsIn(batches: Uint8Array): number {
  try {
    return splitBatches(batches).reduce(
      (sum, { header }) => sum + (isControl(header) ? 0 : header.recordsCount),
      0,
    );
  } catch {
    return 0;
  }
}
