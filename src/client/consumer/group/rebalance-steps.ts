/**
 * Runs the steps of a rebalance in order: finish processing, commit, call the application's
 * callbacks, and stop or start fetching.
 */

import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import type { TopicPartitionMessage } from "../../cluster/messages.ts";
import type { PartitionState } from "../core/partition-state.ts";
import type { GroupCore } from "./core/group-core.ts";
import type { GroupStep } from "./core/member.ts";
import {
  flatten,
  NO_PARTITIONS,
  type PartitionLists,
  together,
  without,
} from "./core/partition-lists.ts";
import { earliestOf, LatestStarts, type PartitionStart, startOf } from "./latest-starts.ts";
import { type GroupOffsets, OFFSETS_RETRY_MS } from "./offsets.ts";
import type { GroupDriverOptions, GroupParts } from "./parts.ts";

export type RebalanceCallback = (
  partitions: readonly TopicPartitionMessage[],
) => void | Promise<void>;

export interface RebalanceCallbacks {
  /**
   * Called when partitions are assigned, before any of their messages is delivered. It may seek.
   */
  readonly onAssigned?: RebalanceCallback;
  /**
   * Called before partitions are revoked, once their delivered messages are processed. It may still
   * commit.
   */
  readonly onRevoked?: RebalanceCallback;
  /**
   * Called when partitions were lost. Another member may already own them. Default: `onRevoked`.
   */
  readonly onLost?: RebalanceCallback;
}

export class RebalanceSteps {
  callbacks: RebalanceCallbacks = {};
  /** Set when an assignment for the current subscription has been applied. */
  isAssigned = false;
  readonly #parts: GroupParts;
  readonly #core: GroupCore;
  readonly #cluster: ClusterClient;
  readonly #options: GroupDriverOptions;
  readonly #offsets: GroupOffsets;
  readonly #latest: LatestStarts;
  #steps: GroupStep[] = [];
  #stepping = false;
  #preparingCount = 0;
  /** Incremented each time partitions are lost. A step that is in progress then stops. */
  #losses = 0;
  /**
   * Partitions that the application was given and that are not revoked yet. Only their loss is
   * reported.
   */
  #given: PartitionLists = NO_PARTITIONS;
  /** Set while `transform` has a transaction, which must end before a partition is revoked. */
  #blocker: (() => void) | undefined;

  constructor(parts: GroupParts, offsets: GroupOffsets) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#cluster = parts.cluster;
    this.#options = parts.options;
    this.#offsets = offsets;
    this.#latest = new LatestStarts(parts, offsets);
  }

  /** The consumer subscribes from outside the group. */
  begin(subscription: readonly string[] | RegExp | string): void {
    this.isAssigned = false;
    if (this.#options.autoOffsetReset !== "latest") return;
    this.#preparingCount++;
    void this.#latest.begin(subscription).then(() => {
      this.#preparingCount--;
      this.#parts.touch();
    });
  }

  /** While this is true, the member must not join. */
  get isPreparing(): boolean {
    return this.#preparingCount > 0;
  }

  get isStepping(): boolean {
    return this.#stepping;
  }

  /** Makes a revocation call `hurry`, and then wait until the returned function is called. */
  blockRevocation(hurry: () => void): () => void {
    this.#blocker = hurry;
    return () => {
      this.#blocker = undefined;
      this.#options.change.notify();
    };
  }

  /** A loss takes effect at once, even during another step. Other steps are queued. */
  take(step: GroupStep): void {
    if (step.kind === "lost") {
      this.#losses++;
      this.#steps = [];
      for (const state of this.#statesOf(step.partitions))
        this.#options.fetching.core.remove(state);
      this.#options.fetching.touch();
    }
    this.#steps.push(step);
    if (this.#stepping) return;
    this.#stepping = true;
    this.#runSteps().catch((thrown: unknown) => this.#parts.report(thrown));
  }

  async #runSteps(): Promise<void> {
    for (;;) {
      const step = this.#steps.shift();
      if (step === undefined || this.#parts.closing.aborted) break;
      if (step.kind === "assign") await this.#assign(step);
      else if (step.kind === "revoke") await this.#revoke(step);
      else {
        const { onLost, onRevoked } = this.callbacks;
        const lost = this.#given;
        this.#given = NO_PARTITIONS;
        this.#parts.events.onRebalance("lost", lost);
        if (lost.length > 0) await this.#call(onLost ?? onRevoked, lost);
      }
      this.#core.member.onStepDone(step.id, this.#cluster.nowMs());
      this.#parts.touch();
    }
    // Cleared in the same tick as the loop's check, so that a later step starts a new loop.
    this.#stepping = false;
    this.#options.change.notify();
  }

  async #revoke({ partitions }: GroupStep): Promise<void> {
    const { change, fetching, deliveries } = this.#options;
    const losses = this.#losses;
    const states = this.#statesOf(partitions);
    for (const state of states) fetching.core.hold(state);
    fetching.touch();
    while (!this.#parts.isLeaving() && states.some((state) => deliveries.holds(state))) {
      await this.#deliveriesChanged(states);
      if (losses !== this.#losses || this.#parts.closing.aborted) return;
    }
    const blocker = this.#blocker;
    blocker?.();
    while (blocker !== undefined && blocker === this.#blocker && !this.#parts.closing.aborted)
      await change.next;
    if (this.#offsets.isAutoCommitting)
      await this.#offsets.commitProcessed(states).catch(() => undefined);
    if (losses !== this.#losses || this.#parts.closing.aborted) return;
    this.#given = without(this.#given, partitions);
    this.#parts.events.onRebalance("revoked", partitions);
    await this.#call(this.callbacks.onRevoked, partitions);
    await this.#offsets.commitsSettled();
    for (const state of states) fetching.core.remove(state);
  }

  /**
   * Waits for a change in the deliveries. The application may have abandoned one iterator while
   * another keeps polling, so a delivery blocks revocation for at most `maxPollIntervalMs`. It
   * stays unacknowledged, and the partition's next owner receives it again.
   */
  async #deliveriesChanged(states: readonly PartitionState[]): Promise<void> {
    const { change, core, deliveries } = this.#options;
    const { timers } = this.#cluster.environment;
    const nowMs = this.#cluster.nowMs();
    let sinceMs: number | undefined;
    for (const state of states) {
      const next = deliveries.expire(state, nowMs - core.maxPollIntervalMs);
      if (next !== undefined) sinceMs = Math.min(sinceMs ?? next, next);
    }
    if (sinceMs === undefined) return;
    const waitMs = Math.ceil(sinceMs + core.maxPollIntervalMs - nowMs);
    const timer = timers.after(waitMs, () => change.notify());
    await change.next;
    timer.cancel();
  }

  async #assign({ partitions, topics }: GroupStep): Promise<void> {
    const { autoOffsetReset, fetching } = this.#options;
    const losses = this.#losses;
    const starts = await this.#starts(partitions, losses);
    if (starts === undefined || losses !== this.#losses || this.#parts.closing.aborted) return;
    const states = starts.map(({ isCommitted, leaderEpoch, partition, start, topic, topicId }) => {
      const state = fetching.core.add(topic, partition, start, leaderEpoch);
      fetching.core.hold(state);
      if (typeof start === "number") {
        if (isCommitted) state.committed = start;
        // Use the offset's topic id. The cache may describe an earlier or later topic with this
        // name.
        state.topicId = topicId;
      } else if (autoOffsetReset === "none") {
        const message = `${topic}-${partition}: the group has committed no offset, and autoOffsetReset is none`;
        fetching.core.failPartition(state, new OttlaError("OFFSET_OUT_OF_RANGE", message));
      }
      return state;
    });
    for (const { topic } of partitions) fetching.publish(topic);
    fetching.touch();
    this.#given = together(this.#given, partitions);
    this.#parts.events.onRebalance("assigned", partitions);
    await this.#call(this.callbacks.onAssigned, partitions);
    if (losses !== this.#losses || this.#parts.closing.aborted) return;
    for (const state of states) fetching.core.release(state);
    // If the subscription has changed since the join, another assignment follows.
    if (topics === this.#core.member.subscribedTopics) this.isAssigned = true;
    fetching.touch();
  }

  /** Finds where the partitions start, and retries until it succeeds or they are lost. */
  async #starts(
    partitions: PartitionLists,
    losses: number,
  ): Promise<readonly PartitionStart[] | undefined> {
    for (;;) {
      try {
        const offsets = await this.#offsets.committed(flatten(partitions));
        const { autoOffsetReset } = this.#options;
        if (autoOffsetReset === "earliest") return offsets.map(earliestOf);
        if (autoOffsetReset === "none") return offsets.map((one) => startOf(one, "beginning"));
        return await this.#latest.find(offsets, () => losses === this.#losses);
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (losses !== this.#losses || this.#parts.closing.aborted) return undefined;
        if (!error.retriable) this.#parts.report(error);
        await this.#cluster.environment.timers.sleep(OFFSETS_RETRY_MS, this.#parts.closing);
      }
    }
  }

  async #call(callback: RebalanceCallback | undefined, partitions: PartitionLists): Promise<void> {
    try {
      await callback?.(flatten(partitions));
    } catch (thrown) {
      // The whole group depends on the rebalance, so it continues. The iteration throws the error.
      this.#parts.report(thrown);
    }
  }

  #statesOf(partitions: PartitionLists): PartitionState[] {
    return flatten(partitions)
      .map(({ partition, topic }) => this.#options.fetching.core.state(topic, partition))
      .filter((state) => state !== undefined);
  }
}
