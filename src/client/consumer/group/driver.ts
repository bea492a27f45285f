/**
 * Performs the I/O for `core/group-core.ts`. It subscribes and leaves, and passes the core's effects
 * to the coordinator session, the rebalance steps, the topic watch and a timer.
 */

import { onAbort } from "../../../adapters/system/on-abort.ts";
import type { OttlaError } from "../../../core/model/errors.ts";
import { NONE, uuidFrom } from "../../../core/model/ids.ts";
import { abortable } from "../../abort.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import { closedError } from "../../errors.ts";
import { GroupEvents } from "../../observability/group-events.ts";
import { WakeTimer } from "../../wake-timer.ts";
import { CoordinatorSession } from "./coordinator-session.ts";
import { GroupCore } from "./core/group-core.ts";
import type { GroupMetadata } from "./metadata.ts";
import { GroupOffsets } from "./offsets.ts";
import type { GroupDriverOptions, GroupParts } from "./parts.ts";
import { type RebalanceCallbacks, RebalanceSteps } from "./rebalance-steps.ts";
import { TopicWatch } from "./topic-watch.ts";

/** How long leaving waits for a pending member id. A healthy coordinator answers at once. */
const IDENTIFIED_MS = 1_000;
/**
 * How long leaving waits for a cooperative rebalance. Members rejoin at once, but one may be slow.
 */
const REBALANCED_MS = 1_000;
/** How long to wait for the coordinator when only the leave request remains. */
const LEAVE_MS = 300;
const MAX_PENDING_ERRORS = 16;

/** Wraps a thrown value, since a callback may throw anything. */
export interface Thrown {
  readonly error: unknown;
}

export class GroupDriver {
  readonly core: GroupCore;
  readonly offsets: GroupOffsets;
  readonly rebalance: RebalanceSteps;
  readonly #session: CoordinatorSession;
  readonly #cluster: ClusterClient;
  readonly #options: GroupDriverOptions;
  readonly #topics: TopicWatch;
  readonly #events: GroupEvents;
  readonly #closing = new AbortController();
  readonly #errors: Thrown[] = [];
  /** True until the topics that match a new pattern are known. */
  #subscribing = false;
  #pulls = 0;
  #waiting = 0;
  #drainScheduled = false;
  readonly #wakeTimer: WakeTimer;
  /**
   * Set when the application asks to leave. Revocation then does not wait for messages in progress.
   */
  #leaving = false;
  #closed = false;
  readonly #beforeDrain: ((nowMs: number) => void) | undefined;

  constructor(
    cluster: ClusterClient,
    options: GroupDriverOptions,
    beforeDrain?: (nowMs: number) => void,
  ) {
    this.#beforeDrain = beforeDrain;
    this.#cluster = cluster;
    this.#options = options;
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
    const parts: GroupParts = {
      cluster,
      options,
      core: this.core,
      events: this.#events,
      closing: this.#closing.signal,
      touch: () => this.touch(),
      report: (error) => this.#report(error),
      isSubscribed: () => this.isSubscribed,
      isLeaving: () => this.#leaving,
    };
    this.#session = new CoordinatorSession(parts);
    this.offsets = new GroupOffsets(parts);
    this.rebalance = new RebalanceSteps(parts, this.offsets);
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
    return this.rebalance.isAssigned && !this.#subscribing;
  }

  /** A string is a pattern for the broker. */
  subscribe(what: readonly string[] | RegExp | string, callbacks: RebalanceCallbacks): void {
    this.rebalance.callbacks = callbacks;
    // A new subscription discards the errors of the previous one.
    this.#errors.length = 0;
    if (!this.isSubscribed) this.rebalance.begin(what);
    this.#leaving = false;
    this.#subscribing = what instanceof RegExp;
    this.#topics.follow(what);
    if (typeof what === "string") this.#subscribeTo([], what);
    else if (!(what instanceof RegExp)) this.#subscribeTo(what);
    this.touch();
  }

  #subscribeTo(topics: readonly string[], regex = ""): void {
    const { member } = this.core;
    member.subscribe(topics, this.#cluster.nowMs(), regex);
    if (!member.isStable) this.rebalance.isAssigned = false;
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
    if (isRebalancing()) await abortable(this.offsets.commitLast(), signal).catch(() => undefined);
    // The application may commit in `onRevoked`, so wait for the rebalance to finish.
    if (this.rebalance.callbacks.onRevoked !== undefined) {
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
    const isOver = () => this.isSubscribed || (member.isOut && !this.rebalance.isStepping);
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
    this.offsets.close();
    this.#session.close();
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
    if (this.#closed || (this.rebalance.isPreparing && this.isSubscribed)) return;
    const nowMs = this.#cluster.nowMs();
    this.#beforeDrain?.(nowMs);
    const busySinceMs = this.#options.deliveries.handlersSinceMs();
    this.core.member.onProgress(this.#pulls, this.#waiting > 0, nowMs, busySinceMs);
    const { drops, lookupWanted, sends, steps, topics, wakeAtMs } = this.core.drain(nowMs);
    this.#events.onMembership(this.core.member.failure);
    for (const brokerId of drops) this.#session.dropStream(brokerId);
    for (const send of sends) this.#session.send(send);
    if (lookupWanted) this.#session.lookUp();
    for (const step of steps) this.rebalance.take(step);
    this.#topics.watch(this.core.member.watchedTopics, topics?.request);
    this.#wakeTimer.arm(wakeAtMs, nowMs);
    this.#options.change.notify();
  }

  #report(error: unknown): void {
    this.#events.onError(error);
    // The application may not be iterating, so the list of pending errors is bounded.
    if (this.#errors.length < MAX_PENDING_ERRORS) this.#errors.push({ error });
    this.#options.change.notify();
  }
}

function thrownOf(error: OttlaError | undefined): Thrown | undefined {
  return error === undefined ? undefined : { error };
}
