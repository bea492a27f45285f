/**
 * Performs the I/O for `core/group-core.ts`: the Session stream, coordinator lookups, topic
 * metadata and timers. It also runs the steps of a rebalance in order: finish processing, commit,
 * call the application's callbacks, and stop or start fetching.
 */

import { OttlaError, toOttlaError } from "../../../model/errors.ts";
import { type BrokerId, NONE, uuidFrom } from "../../../model/ids.ts";
import { LIMITS } from "../../../model/limits.ts";
import type { Timer } from "../../../ports/clock.ts";
import { abortable, onAbort } from "../../abort.ts";
import type { ChangeSignal } from "../../change-signal.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import type { FetchedOffsetMessage, TopicPartitionMessage } from "../../cluster/messages.ts";
import { closedError, errorFrom } from "../../errors.ts";
import { GroupEvents } from "../../observability/group-events.ts";
import { WakeTimer } from "../../wake-timer.ts";
import type { PartitionState } from "../core/partition-state.ts";
import type { InputRange } from "../core/transform-inputs.ts";
import type { Deliveries } from "../core/unacknowledged.ts";
import type { ConsumerDriver } from "../driver.ts";
import type { OffsetToCommit } from "./core/commits.ts";
import { GroupCore } from "./core/group-core.ts";
import type { GroupStep } from "./core/member.ts";
import {
  flatten,
  NO_PARTITIONS,
  type PartitionLists,
  together,
  without,
} from "./core/partition-lists.ts";
import type { SendCallsEffect } from "./core/session-calls.ts";
import type { GroupMetadata } from "./metadata.ts";
import type { ResolvedGroupOptions } from "./options.ts";
import { SessionStream } from "./session-stream.ts";
import { TopicWatch } from "./topic-watch.ts";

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

export interface GroupDriverOptions extends ResolvedGroupOptions {
  readonly fetching: ConsumerDriver;
  readonly deliveries: Deliveries;
  readonly change: ChangeSignal;
  /** Where to begin without a committed offset. */
  readonly autoOffsetReset: "earliest" | "latest" | "none";
}

const OFFSETS_RETRY_MS = 200;
/** How long leaving waits for a pending member id. A healthy coordinator answers at once. */
const IDENTIFIED_MS = 1_000;
/**
 * How long leaving waits for a cooperative rebalance. Members rejoin at once, but one may be slow.
 */
const REBALANCED_MS = 1_000;
/** How long to wait for the coordinator when only the leave request remains. */
const LEAVE_MS = 300;
/**
 * How often unchanged offsets are committed again. It is far below any realistic offset retention.
 */
const RENEWAL_MS = 600_000;
const MAX_PENDING_ERRORS = 16;

/** Wraps a thrown value, since a callback may throw anything. */
export interface Thrown {
  readonly error: unknown;
}

export class GroupDriver {
  readonly core: GroupCore;
  readonly #cluster: ClusterClient;
  readonly #options: GroupDriverOptions;
  readonly #topics: TopicWatch;
  readonly #events: GroupEvents;
  readonly #closing = new AbortController();
  readonly #errors: Thrown[] = [];
  #session: { readonly brokerId: BrokerId; readonly stream: SessionStream } | undefined;
  #callbacks: RebalanceCallbacks = {};
  #steps: GroupStep[] = [];
  #stepping = false;
  /** Incremented each time partitions are lost. A step that is in progress then stops. */
  #losses = 0;
  /**
   * Partitions that the application was given and that are not revoked yet. Only their loss is
   * reported.
   */
  #given: PartitionLists = NO_PARTITIONS;
  #assigned = false;
  /** True until the topics that match a new pattern are known. */
  #subscribing = false;
  #pulls = 0;
  #waiting = 0;
  #drainScheduled = false;
  readonly #wakeTimer: WakeTimer;
  #commitTimer: Timer | undefined;
  /** The in-flight commits. */
  readonly #commits = new Set<Promise<void>>();
  #committing = false;
  #isAutoCommitting: boolean;
  /** Set while `transform` has a transaction, which must end before a partition is revoked. */
  #blocker: (() => void) | undefined;
  #renewedMs = 0;
  /**
   * Set when the application asks to leave. Revocation then does not wait for messages in progress.
   */
  #leaving = false;
  #closed = false;

  constructor(cluster: ClusterClient, options: GroupDriverOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#isAutoCommitting = options.enableAutoCommit;
    this.#wakeTimer = new WakeTimer(cluster.environment.timers, () => this.touch());
    this.#events = new GroupEvents(cluster.observer, options.core.groupId);
    const { protocol, remoteAssignor } = options;
    const newMemberId = () => uuidFrom(cluster.environment.random.bytes(16));
    const consumer = protocol === "consumer" ? { newMemberId, remoteAssignor } : undefined;
    this.core = new GroupCore(options.core, consumer);
    this.#topics = new TopicWatch(cluster, {
      maxAgeMs: options.metadataMaxAgeMs,
      signal: this.#closing.signal,
      onTopics: (names, counts, request) => {
        const nowMs = cluster.nowMs();
        if (names !== undefined) {
          if (this.#subscribing) this.#subscribeTo(names);
          else this.core.member.follow(names, nowMs);
          this.#subscribing = false;
        }
        this.core.onTopics(counts, request, nowMs);
        this.touch();
      },
      onUnreachable: (error) => this.#report(error),
    });
    if (options.enableAutoCommit) {
      this.#commitTimer = cluster.environment.timers.every(options.autoCommitIntervalMs, () =>
        this.#autoCommit(),
      );
    }
  }

  get isSubscribed(): boolean {
    return this.core.member.isSubscribed || this.#topics.pattern !== undefined;
  }

  /** Whether the consumer is in the group or still leaving it. */
  get isIn(): boolean {
    return this.isSubscribed || !this.core.member.isOut;
  }

  get isLeaving(): boolean {
    return this.#leaving && this.isIn;
  }

  /** Whether the first assignment since `subscribe` has been applied. */
  get isAssigned(): boolean {
    return this.#assigned && !this.#subscribing;
  }

  /** A string is a pattern for the broker. */
  subscribe(what: readonly string[] | RegExp | string, callbacks: RebalanceCallbacks): void {
    this.#callbacks = callbacks;
    // A new subscription discards the errors of the previous one.
    this.#errors.length = 0;
    if (!this.isSubscribed) this.#assigned = false;
    this.#leaving = false;
    this.#subscribing = what instanceof RegExp;
    if (what instanceof RegExp) this.#topics.follow(what);
    else {
      this.#topics.follow(undefined);
      if (typeof what === "string") this.#subscribeTo([], what);
      else this.#subscribeTo(what);
    }
    this.touch();
  }

  #subscribeTo(topics: readonly string[], regex = ""): void {
    const { member } = this.core;
    member.subscribe(topics, this.#cluster.nowMs(), regex);
    if (!member.isStable) this.#assigned = false;
  }

  /**
   * Revokes all partitions and leaves the group. Resolves when that is done or the signal aborts.
   */
  async leave(signal: AbortSignal): Promise<void> {
    this.#leaving = true;
    const forget = onAbort(signal, () => this.#options.change.notify());
    await this.#leaveBefore(signal).finally(forget);
  }

  async #leaveBefore(signal: AbortSignal): Promise<void> {
    const { member } = this.core;
    // During a cooperative rebalance, the group may be in a generation that this member does not
    // know yet. Commit first, because it could not commit after dropping out.
    const isRebalancing = () => !member.isStable && member.owned.length > 0;
    if (isRebalancing()) await abortable(this.commitLast(), signal).catch(() => undefined);
    // The application may commit in `onRevoked`, so wait for the rebalance to finish.
    if (this.#callbacks.onRevoked !== undefined) {
      this.#options.change.notify();
      await this.#changes(REBALANCED_MS, () => isRebalancing() && this.#leaving && !signal.aborted);
    }
    await this.#identified(signal);
    // The application has subscribed again meanwhile.
    if (!this.#leaving) return;
    this.#topics.stop();
    member.leave(this.#cluster.nowMs());
    this.touch();
    this.#options.change.notify();
    // The member has left, or the application has subscribed again.
    const isOver = () => this.isSubscribed || (member.isOut && !this.#stepping);
    while (!isOver() && !signal.aborted && !this.#closed) await this.#options.change.next;
    if (!isOver() && !this.#closed) await this.#abandon();
  }

  /**
   * Leaves without an orderly revocation. Otherwise the group would wait for this member's session
   * timeout.
   */
  async #abandon(): Promise<void> {
    const { member } = this.core;
    member.abandon(this.#cluster.nowMs());
    this.touch();
    // Wait for the drain that stops fetching, so that it cannot remove partitions from a later
    // `assign`.
    await this.#changes(
      LEAVE_MS,
      () =>
        this.#drainScheduled ||
        (!member.isOut && !this.isSubscribed && this.core.coordinator !== undefined),
    );
  }

  /**
   * Waits for a member id that has been requested. Without the id, the member cannot leave, and a
   * rebalance in progress would wait for it.
   */
  async #identified(signal: AbortSignal): Promise<void> {
    const { core: options } = this.#options;
    const { member } = this.core;
    if (options.groupInstanceId !== null) return;
    const isAsked = () =>
      member.memberId === "" && !member.isOut && this.core.coordinator !== undefined;
    await this.#changes(IDENTIFIED_MS, () => isAsked() && this.#leaving && !signal.aborted);
  }

  /** Waits while `holds` returns true, for at most `withinMs`. */
  async #changes(withinMs: number, holds: () => boolean): Promise<void> {
    const { change } = this.#options;
    let late = false;
    const timer = this.#cluster.environment.timers.after(withinMs, () => {
      late = true;
      change.notify();
    });
    while (holds() && !late && !this.#closed) await change.next;
    timer.cancel();
  }

  close(): void {
    this.#closed = true;
    this.core.failAll(closedError("consumer"), this.#cluster.nowMs());
    this.#closing.abort();
    this.#wakeTimer.cancel();
    this.#commitTimer?.cancel();
    this.#session?.stream.close();
    this.#options.change.notify();
  }

  /** Records that the application requested a message. */
  pulled(): void {
    this.#pulls++;
  }

  /**
   * Records that the application is waiting for a message, until the returned function is called.
   */
  waits(): () => void {
    this.#waiting++;
    // A member that left after `maxPollIntervalMs` must rejoin now. Otherwise the next drain is
    // soon enough.
    if (this.core.member.isOut) this.touch();
    return () => {
      this.#waiting--;
    };
  }

  /** Returns the next error for the iteration to throw. */
  takeError(): Thrown | undefined {
    return this.#errors.shift() ?? thrownOf(this.core.member.takeFailure());
  }

  get failure(): Thrown | undefined {
    return this.#errors[0] ?? thrownOf(this.core.member.failure);
  }

  /** Rejects with the first partition's error. The other partitions may have been committed. */
  commit(offsets: readonly OffsetToCommit[]): Promise<void> {
    const committing = this.#commitAll(offsets).finally(() => this.#commits.delete(committing));
    this.#commits.add(committing);
    return committing;
  }

  async #commitAll(offsets: readonly OffsetToCommit[]): Promise<void> {
    for (let at = 0; at < offsets.length; at += LIMITS.offsetsPerRequestCount) {
      await this.#commitSome(offsets.slice(at, at + LIMITS.offsetsPerRequestCount));
    }
  }

  /** Commits processed offsets that are not known to be committed. Default: for all partitions. */
  async commitProcessed(
    states: readonly PartitionState[] = this.#options.fetching.core.states(),
  ): Promise<void> {
    const offsets: OffsetToCommit[] = [];
    for (const state of states) {
      const processed = this.#options.deliveries.processed(state);
      if (processed === undefined || processed.offset === state.committed) continue;
      const { partition, topic, topicId } = state;
      offsets.push({ topic, topicId, partition, ...processed, metadata: "" });
    }
    if (offsets.length > 0) await this.commit(offsets);
  }

  /**
   * Ends automatic commits permanently, and waits for commits in flight. Any of them could overwrite
   * the offsets of a transaction, or commit input whose output is then aborted.
   */
  async stopAutoCommit(): Promise<void> {
    this.#isAutoCommitting = false;
    this.#commitTimer?.cancel();
    await this.#commitsSettled();
  }

  /** Makes a revocation call `hurry`, and then wait until the returned function is called. */
  blockRevocation(hurry: () => void): () => void {
    this.#blocker = hurry;
    return () => {
      this.#blocker = undefined;
      this.#options.change.notify();
    };
  }

  /** Who commits in a transaction now. "wait" and "none" are as in `CommitIdentity`. */
  transactionGroup(): (GroupMetadata & { readonly groupId: string }) | "wait" | "none" {
    const identity = this.#closed ? "none" : this.core.commitIdentity();
    if (typeof identity === "string") return identity;
    const isMember = identity.generationId !== NONE;
    return isMember
      ? this.metadata(identity)
      : { groupId: this.#options.core.groupId, ...identity };
  }

  metadata({
    generationId,
    memberId,
  }: GroupMetadata): GroupMetadata & { readonly groupId: string } {
    const { groupId, groupInstanceId } = this.#options.core;
    const instance = groupInstanceId === null ? {} : { groupInstanceId };
    return { groupId, ...instance, memberId, generationId };
  }

  /** Records offsets that a transaction has committed. */
  onCommitted(ranges: readonly InputRange[]): void {
    for (const { end, state } of ranges) state.committed = end;
    const offsets = ranges.map(({ end: offset, state: { partition, topic } }) => ({
      topic,
      partition,
      offset,
    }));
    this.#events.onCommit(offsets, undefined);
  }

  /** Makes the final commit and waits for all in-flight commits. */
  async commitLast(): Promise<void> {
    if (this.#isAutoCommitting) await this.commitProcessed();
    await this.#commitsSettled();
  }

  /**
   * Waits for commits that the application did not await, so that they finish before revocation.
   */
  async #commitsSettled(): Promise<void> {
    await Promise.allSettled(this.#commits);
  }

  /** In the order of the partitions. Rejects after `requestTimeoutMs`, or with the group's error. */
  async committed(
    partitions: readonly TopicPartitionMessage[],
  ): Promise<readonly FetchedOffsetMessage[]> {
    const deadlineMs = this.#cluster.nowMs() + this.#options.core.requestTimeoutMs;
    const found: FetchedOffsetMessage[] = [];
    for (let at = 0; at < partitions.length; ) {
      const some = partitions.slice(at, at + LIMITS.offsetsPerRequestCount);
      const offsets = await this.#fetchOffsets(some);
      const failed = offsets.find(({ error }) => error !== null)?.error;
      if (failed !== undefined && failed !== null) {
        const error = errorFrom(failed);
        if (!error.retriable || this.#cluster.nowMs() >= deadlineMs) throw error;
        // A commit of this offset is in flight.
        const { timers } = this.#cluster.environment;
        await timers.sleep(OFFSETS_RETRY_MS, this.#closing.signal);
        continue;
      }
      found.push(...offsets);
      at += some.length;
    }
    return found;
  }

  /**
   * Refreshes metadata after an assigned topic was deleted, so that the group leader notices soon.
   */
  refreshTopics(): void {
    this.#topics.refreshNow();
  }

  /** Schedules a drain for this turn. */
  touch(): void {
    if (this.#drainScheduled || this.#closed) return;
    this.#drainScheduled = true;
    this.#cluster.environment.timers.yield().then(
      () => this.#drain(),
      () => undefined,
    );
  }

  #drain(): void {
    this.#drainScheduled = false;
    if (this.#closed) return;
    const nowMs = this.#cluster.nowMs();
    const busySinceMs = this.#options.deliveries.concurrentSinceMs();
    this.core.member.onProgress(this.#pulls, this.#waiting > 0, nowMs, busySinceMs);
    const { drops, lookupWanted, sends, steps, topics, wakeAtMs } = this.core.drain(nowMs);
    this.#events.onMembership(this.core.member.failure);
    for (const brokerId of drops) this.#dropStream(brokerId);
    for (const send of sends) this.#send(send);
    if (lookupWanted) this.#lookUp();
    for (const step of steps) this.#take(step);
    this.#topics.watch(this.core.member.watchedTopics, topics?.request);
    this.#wakeTimer.arm(wakeAtMs, nowMs);
    this.#options.change.notify();
  }

  #send(effect: SendCallsEffect): void {
    const { brokerId } = effect;
    if (this.#session !== undefined && this.#session.brokerId !== brokerId) {
      this.#dropStream(this.#session.brokerId);
    }
    this.#session ??= this.#openStream(brokerId);
    if (this.#session !== undefined) this.#session.stream.send(effect);
    else
      this.#lost(
        brokerId,
        new OttlaError("BROKER_NOT_AVAILABLE", `broker ${brokerId} is not known`),
      );
  }

  #openStream(
    brokerId: BrokerId,
  ): { readonly brokerId: BrokerId; readonly stream: SessionStream } | undefined {
    const connection = this.#cluster.connection(brokerId);
    if (connection === undefined) return undefined;
    const stream = new SessionStream(connection, {
      onAnswers: (answers) => {
        if (this.#session?.stream !== stream) return;
        this.core.onAnswers(brokerId, answers, this.#cluster.nowMs());
        this.touch();
      },
      onEnd: (error) => {
        if (this.#session?.stream !== stream) return;
        this.#session = undefined;
        this.#lost(brokerId, error);
      },
    });
    return { brokerId, stream };
  }

  #lost(brokerId: BrokerId, error: OttlaError): void {
    this.core.onStreamLost(brokerId, error, this.#cluster.nowMs());
    this.touch();
  }

  #dropStream(brokerId: BrokerId): void {
    if (this.#session?.brokerId !== brokerId) return;
    this.#session.stream.close();
    this.#session = undefined;
  }

  #lookUp(): void {
    this.#findCoordinator().then(
      () => this.touch(),
      (thrown: unknown) => {
        const error = toOttlaError(thrown);
        // Once the cluster has been reached, the consumer retries without a time limit.
        const final = !error.retriable || this.#cluster.cache.brokers().length === 0;
        this.core.onLookupFailed(error, { final }, this.#cluster.nowMs());
        this.touch();
      },
    );
  }

  async #findCoordinator(): Promise<void> {
    const { groupId, requestTimeoutMs: timeoutMs } = this.#options.core;
    const options = { timeoutMs, signal: this.#closing.signal, hedge: true };
    const response = await this.#cluster.find("FindCoordinator", { groupIds: [groupId] }, options);
    // A partitioned coordinator still names itself, so the next lookup goes to another broker.
    this.#cluster.rotateBroker();
    const found = response.coordinators[0];
    if (found === undefined || found.error !== null) {
      throw found?.error ? errorFrom(found.error) : noCoordinator(groupId);
    }
    if (found.coordinator === null) throw noCoordinator(groupId);
    const { brokerId, leaderEpoch } = found.coordinator;
    if (this.#cluster.cache.broker(brokerId) === undefined) {
      await this.#cluster.refresh([], {
        timeoutMs,
        signal: this.#closing.signal,
        allowAutoTopicCreation: false,
      });
    }
    this.core.onCoordinator({ brokerId, leaderEpoch }, this.#cluster.nowMs());
  }

  #report(error: unknown): void {
    this.#events.onError(error);
    // The application may not be iterating, so the list of pending errors is bounded.
    if (this.#errors.length < MAX_PENDING_ERRORS) this.#errors.push({ error });
    this.#options.change.notify();
  }

  #commitSome(offsets: readonly OffsetToCommit[]): Promise<void> {
    const { core } = this.#options.fetching;
    const states = offsets.map(({ partition, topic }) => core.state(topic, partition));
    // The committed offset is unknown until the response arrives, so a seek back meanwhile is
    // committed too.
    for (const state of states) if (state !== undefined) state.committed = undefined;
    return new Promise((resolve, reject) => {
      this.core.commit(offsets, this.#cluster.nowMs(), (error) => {
        this.#events.onCommit(offsets, error);
        if (error !== undefined) {
          reject(error);
          return;
        }
        for (const [index, { offset }] of offsets.entries()) {
          const state = states[index];
          if (state !== undefined) state.committed = offset;
        }
        resolve();
      });
      this.touch();
    });
  }

  #fetchOffsets(
    partitions: readonly TopicPartitionMessage[],
  ): Promise<readonly FetchedOffsetMessage[]> {
    return new Promise((resolve, reject) => {
      this.core.fetchOffsets(partitions, this.#cluster.nowMs(), (error, offsets) => {
        if (error === undefined) resolve(offsets);
        else reject(error);
      });
      this.touch();
    });
  }

  /**
   * Errors are ignored. The next commit covers the same offsets, or the records are delivered
   * again, which at-least-once delivery allows. A member that was removed from the group learns
   * that from other calls.
   */
  #autoCommit(): void {
    if (this.#committing || this.#closed) return;
    this.#committing = true;
    this.#renew();
    const done = () => {
      this.#committing = false;
    };
    this.commitProcessed().then(done, done);
  }

  /**
   * Commits unchanged offsets again for a manual assignment. The group is empty in that case, so
   * its offsets would expire after the retention time although the consumer is still running.
   */
  #renew(): void {
    const nowMs = this.#cluster.nowMs();
    if (this.isSubscribed || nowMs - this.#renewedMs < RENEWAL_MS) return;
    this.#renewedMs = nowMs;
    for (const state of this.#options.fetching.core.states()) state.committed = undefined;
  }

  /** A loss takes effect at once, even during another step. Other steps are queued. */
  #take(step: GroupStep): void {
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
    this.#runSteps().catch((thrown: unknown) => this.#report(thrown));
  }

  async #runSteps(): Promise<void> {
    for (;;) {
      const step = this.#steps.shift();
      if (step === undefined || this.#closed) break;
      if (step.kind === "assign") await this.#assign(step);
      else if (step.kind === "revoke") await this.#revoke(step);
      else {
        const { onLost, onRevoked } = this.#callbacks;
        const lost = this.#given;
        this.#given = NO_PARTITIONS;
        this.#events.onRebalance("lost", lost);
        if (lost.length > 0) await this.#call(onLost ?? onRevoked, lost);
      }
      this.core.member.onStepDone(step.id, this.#cluster.nowMs());
      this.touch();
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
    while (!this.#leaving && states.some((state) => deliveries.holds(state))) {
      await this.#deliveriesChanged(states);
      if (losses !== this.#losses || this.#closed) return;
    }
    const blocker = this.#blocker;
    blocker?.();
    while (blocker !== undefined && blocker === this.#blocker && !this.#closed) await change.next;
    if (this.#isAutoCommitting) await this.commitProcessed(states).catch(() => undefined);
    if (losses !== this.#losses || this.#closed) return;
    this.#given = without(this.#given, partitions);
    this.#events.onRebalance("revoked", partitions);
    await this.#call(this.#callbacks.onRevoked, partitions);
    await this.#commitsSettled();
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
    const offsets = await this.#committedWithRetries(flatten(partitions), losses);
    if (losses !== this.#losses || this.#closed) return;
    const states = offsets.map(({ leaderEpoch, offset, partition, topic, topicId }) => {
      const reset = autoOffsetReset === "earliest" ? "beginning" : "end";
      const start = offset < 0 ? reset : offset;
      const state = fetching.core.add(topic, partition, start, offset < 0 ? NONE : leaderEpoch);
      fetching.core.hold(state);
      if (offset >= 0) {
        state.committed = offset;
        // Use the commit's topic id. The cache may describe an earlier or later topic with this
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
    this.#events.onRebalance("assigned", partitions);
    await this.#call(this.#callbacks.onAssigned, partitions);
    if (losses !== this.#losses || this.#closed) return;
    for (const state of states) fetching.core.release(state);
    // If the subscription has changed since the join, another assignment follows.
    if (topics === this.core.member.subscribedTopics) this.#assigned = true;
    fetching.touch();
  }

  /** Fetches the committed offsets, and retries until it succeeds or the partitions are lost. */
  async #committedWithRetries(
    partitions: readonly TopicPartitionMessage[],
    losses: number,
  ): Promise<readonly FetchedOffsetMessage[]> {
    for (;;) {
      try {
        return await this.committed(partitions);
      } catch (thrown) {
        const error = toOttlaError(thrown);
        if (losses !== this.#losses || this.#closed) return [];
        if (!error.retriable) this.#report(error);
        await this.#cluster.environment.timers.sleep(OFFSETS_RETRY_MS, this.#closing.signal);
      }
    }
  }

  async #call(callback: RebalanceCallback | undefined, partitions: PartitionLists): Promise<void> {
    try {
      await callback?.(flatten(partitions));
    } catch (thrown) {
      // The whole group depends on the rebalance, so it continues. The iteration throws the error.
      this.#report(thrown);
    }
  }

  #statesOf(partitions: PartitionLists): PartitionState[] {
    return flatten(partitions)
      .map(({ partition, topic }) => this.#options.fetching.core.state(topic, partition))
      .filter((state) => state !== undefined);
  }
}

function thrownOf(error: OttlaError | undefined): Thrown | undefined {
  return error === undefined ? undefined : { error };
}

function noCoordinator(groupId: string): OttlaError {
  const message = `group ${groupId} has no coordinator at the moment`;
  return new OttlaError("COORDINATOR_NOT_AVAILABLE", message);
}
