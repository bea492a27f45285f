/**
 * Decides what a queue consumer sends to each leader. It does no I/O and reads no clock.
 *
 * An acquired record is withheld from other members, so credit is scarce. Leaders with a backlog
 * share the credit, and answer at once. A leader without a backlog gets a watch, which locks nothing.
 * With priorities, only the leaders with the most urgent backlog get credit, and each other leader
 * watches for jobs that are more urgent than its own.
 */

import { OttlaError } from "../../../core/model/errors.ts";
import { type BrokerId, NONE, partitionKey } from "../../../core/model/ids.ts";
import type {
  ShareCallMessage,
  SharePartitionResultMessage,
  ShareResponse,
} from "../../cluster/messages.ts";
import { errorFrom, isDenied } from "../../errors.ts";
import { failureAfter, isLeaderLost } from "./failure.ts";
import type { HeldRecord, LedPartition, LockTerms, QueuePartition } from "./held-record.ts";
import { type FetchPlan, LeaderStream, type PartitionState, STALL_MS } from "./leader-stream.ts";
import { type LockEvents, type LockOptions, Locks } from "./locks.ts";
import { Outbox, type OutboxOptions, type Parcel } from "./outbox.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** The timeout of a broker that leads none of the assigned partitions any more. It may be frozen. */
const FORMER_LEADER_MS = 3_000;
/** How long brokers get to answer after the process was blocked, or a partition has moved. */
const RECOVERY_MS = 3_000;
/** A member tells leaders that it is full only after this long, so that quick jobs cost no messages. */
const FULL_MS = 25;
/** Errors of a stream that opening another one cannot cure. */
const FATAL = new Set(["INVALID_GROUP_ID", "INVALID_REQUEST"]);

export interface QueueCoreOptions extends LockOptions, OutboxOptions {
  /** Topics, the most urgent first. Default: all are alike. */
  readonly priorities?: readonly string[] | undefined;
}

/** The core calls these during its own methods. They must not call the core. */
export interface QueueEffects extends LockEvents {
  /** Opens the leader's stream if there is none. */
  send(brokerId: BrokerId, calls: readonly ShareCallMessage[]): void;
  closeStream(brokerId: BrokerId): void;
  /** The known leaders may be stale. */
  refreshMetadata(): void;
  onFatal(error: OttlaError): void;
}

/** The records that one response acquired in one partition. */
export interface Acquired {
  readonly batches: readonly Uint8Array[];
  /** Ascending. */
  readonly records: readonly HeldRecord[];
}

export class QueueCore {
  readonly locks: Locks;
  /** The last time that the event loop was blocked for longer than a lock lasts. */
  longBlock:
    | { readonly blockedMs: number; readonly endMs: number; hasLostLocks?: true }
    | undefined;
  /** Whether an operator has paused the group. */
  isPaused = false;
  readonly #options: QueueCoreOptions;
  readonly #effects: QueueEffects;
  readonly #outbox: Outbox;
  readonly #partitions = new Map<string, PartitionState>();
  /** In the order of their turns: a leader that gets credit moves to the end. */
  readonly #leaders = new Map<BrokerId, LeaderStream>();
  #byLeader = new Map<BrokerId, PartitionState[]>();
  #assigned: readonly PartitionState[] = [];
  #topicOrder: readonly string[] = [];
  #wakeAtMs = NEVER;
  #fullSinceMs: number | undefined;
  #recoveredAtMs = 0;
  #lockDurationMs = NEVER;
  #isStopped = false;

  constructor(options: QueueCoreOptions, effects: QueueEffects) {
    this.#options = options;
    this.#effects = effects;
    this.locks = new Locks(options, effects);
    this.#outbox = new Outbox(this.locks, options);
  }

  /** Replaces the partitions to fetch from. Records that are held can still be acknowledged. */
  assign(
    partitions: readonly QueuePartition[],
    leaderOf: (partition: QueuePartition) => BrokerId,
    nowMs: number,
  ): void {
    this.#assigned = partitions.map(({ partition, topic, topicId }) => {
      const key = partitionKey(topicId, partition);
      const state = this.#partitions.get(key) ?? {
        topic,
        topicId,
        partition,
        leader: NONE,
        isAwaited: false,
        failure: undefined,
      };
      this.#partitions.set(key, state);
      return state;
    });
    const awaited = new Set(this.#isStopped ? [] : this.#assigned);
    const moved = new Set<QueuePartition>();
    const topicIds = new Map(partitions.map(({ topic, topicId }) => [topic, topicId]));
    this.#topicOrder = this.#options.priorities?.map((topic) => topicIds.get(topic) ?? "") ?? [];
    for (const [key, state] of this.#partitions) {
      state.isAwaited = awaited.has(state);
      const isRecreated = (topicIds.get(state.topic) ?? state.topicId) !== state.topicId;
      if (isRecreated && !state.isAwaited && !this.locks.holdsAnyOf(state)) {
        this.#partitions.delete(key);
        continue;
      }
      const leader = leaderOf(state);
      if (leader === state.leader) continue;
      state.leader = leader;
      state.failure = undefined;
      moved.add(state);
      if (leader !== NONE && !this.#leaders.has(leader))
        this.#leaders.set(leader, new LeaderStream(leader));
    }
    this.#byLeader = Map.groupBy(this.#assigned, ({ leader }) => leader);
    if (moved.size === 0) return;
    for (const record of this.locks.open()) {
      if (!moved.has(record.place)) continue;
      record.expiresAtMs = Math.max(record.expiresAtMs, nowMs + RECOVERY_MS);
      this.locks.reclaim(record, nowMs);
    }
  }

  /**
   * The process could neither send nor read until now, so silence says nothing about a broker. Closing
   * a stream for it would give up locks that are still valid.
   */
  onBlocked(blockedMs: number, nowMs: number): void {
    if (this.locks.count > 0 && blockedMs >= this.#lockDurationMs)
      this.longBlock = { blockedMs, endMs: nowMs };
    this.#recoveredAtMs = nowMs + RECOVERY_MS;
    for (const record of this.locks.open()) {
      if (record.state === "begun")
        record.expiresAtMs = Math.max(record.expiresAtMs, this.#recoveredAtMs);
    }
  }

  /** Sends what is due, and returns when to step again. `takersCount` is undefined if nothing reads. */
  step(takersCount: number | undefined, nowMs: number): number {
    const { locks } = this;
    this.#wakeAtMs = NEVER;
    for (const leader of this.#leaders.values()) this.#checkDeadlines(leader, nowMs);
    const parcels = this.#outbox.take(this.#readyAtMs, nowMs);
    for (const [brokerId, own] of Map.groupBy(parcels, (parcel) => parcel.brokerId)) {
      this.#leaders.get(brokerId)?.acknowledge(own);
    }
    this.#isBefore(locks.isolation.advance(nowMs), nowMs);
    const isShut =
      takersCount === undefined || this.#isBefore(locks.isolation.aloneUntilMs(), nowMs);
    const wantedCount = isShut ? 0 : takersCount + locks.aheadCount - locks.waitingCount;
    this.#fetchAll(Math.max(0, wantedCount), nowMs);
    for (const leader of this.#leaders.values()) {
      const calls = leader.takeCalls();
      if (calls.length === 0) continue;
      this.#effects.send(leader.brokerId, calls);
      this.#isBefore(nowMs + STALL_MS, nowMs);
    }
    return Math.min(this.#wakeAtMs, locks.dueAtMs, this.#outbox.dueAtMs);
  }

  onResponse(brokerId: BrokerId, response: ShareResponse, nowMs: number): Acquired[] {
    const leader = this.#leaders.get(brokerId);
    if (leader === undefined) return [];
    leader.failure = undefined;
    leader.isSilent = false;
    leader.hasAnswered = true;
    const parcels = leader.acknowledges.get(response.correlationId);
    if (parcels !== undefined) {
      leader.acknowledges.delete(response.correlationId);
      this.#onAcknowledged(parcels, response, nowMs);
      return [];
    }
    leader.isInterrupted = false;
    // A distant leader's watch may be replaced before each of its answers arrives.
    if (response.readyCount > 0) {
      leader.hasBacklog = true;
      leader.rank = response.readyRank ?? 0;
    }
    const { fetch } = leader;
    if (fetch?.id !== response.correlationId) return [];
    const { partitions } = response;
    const terms = { ...response, partitions: undefined };
    const times = { lockedMs: leader.onFetched(fetch, terms, nowMs), nowMs };
    const acquired = partitions.map((result) => ({
      batches: result.batches,
      records: this.#onFetched(brokerId, result, terms, times),
    }));
    for (const state of fetch.partitions) {
      if (state.failure !== undefined && state.failure.retryAtMs <= nowMs)
        state.failure = undefined;
    }
    const count = acquired.reduce((sum, { records }) => sum + records.length, 0);
    if (fetch.credit > 0) leader.hasBacklog = count >= fetch.credit || response.readyCount > 0;
    const rank = response.readyRank ?? undefined;
    if (fetch.mode === "take" && rank !== undefined) {
      leader.hasBacklog = rank < fetch.topicOrder.length;
      leader.rank = rank;
    }
    if (count > 0) this.#lockDurationMs = terms.lockDurationMs;
    this.isPaused = response.paused;
    return acquired.filter(({ records }) => records.length > 0);
  }

  /** A response is still arriving, and the driver has told the broker, which then renews all locks. */
  onReceiving(brokerId: BrokerId, nowMs: number): void {
    this.#leaders.get(brokerId)?.onReceiving(nowMs);
    for (const record of this.locks.open()) {
      if (brokerId === record.place.leader) this.locks.onReceiving(record, nowMs);
    }
  }

  /** Outcomes in flight may have been stored, and locks may have gone to the next leader. */
  onStreamEnd(brokerId: BrokerId, error: OttlaError, nowMs: number): void {
    const leader = this.#leaders.get(brokerId);
    if (leader === undefined) return;
    this.#reset(leader, error, nowMs);
    this.#doubtLocks(brokerId, undefined, nowMs);
    if (isDenied(error) || FATAL.has(error.code)) this.#effects.onFatal(error);
    else this.#effects.refreshMetadata();
  }

  /** A broker that stops closes its streams. One that falls silent may still serve other members. */
  isCutOffFrom({ leader }: LedPartition): boolean {
    return this.#leaders.get(leader)?.isSilent === true;
  }

  /** From now on, locks and outcomes wait for a leader only until their deadlines. */
  stop(): void {
    this.#isStopped = true;
    for (const state of this.#assigned) state.isAwaited = false;
  }

  /** Closes every stream, and ends every record with `error`. */
  close(error: OttlaError, nowMs: number): void {
    this.assign([], () => NONE, nowMs);
    for (const leader of this.#leaders.values()) this.#reset(leader, error, nowMs);
    this.#outbox.loseAll(error, nowMs);
  }

  /** Whether an outcome, or a fetch that may acquire records, has no response yet. */
  isBusy(): boolean {
    return (
      this.locks.count > 0 ||
      [...this.#leaders.values()].some(
        ({ fetch }) => fetch?.isStalled === false && fetch.mode === "take",
      )
    );
  }

  /** Names the partitions that have failed since before `sinceMs`. */
  problems(sinceMs: number): string[] {
    return this.#assigned.flatMap(({ failure: own, leader: brokerId, partition, topic }) => {
      const leader = this.#leaders.get(brokerId);
      const failure = own ?? leader?.failure;
      const name = `${topic}-${partition}`;
      if (failure !== undefined && failure.sinceMs < sinceMs) {
        return [`${name} cannot be fetched: ${failure.error.message}`];
      }
      if (leader === undefined) return [`${name} has no leader`];
      const isLate = leader.fetch?.isStalled === true && leader.fetch.sentMs < sinceMs;
      return isLate ? [`the leader of ${name} does not answer`] : [];
    });
  }

  readonly #readyAtMs = (brokerId: BrokerId): number =>
    brokerId === NONE ? NEVER : (this.#leaders.get(brokerId)?.failure?.retryAtMs ?? 0);

  #reset(
    { acknowledges, brokerId, failure, isSilent }: LeaderStream,
    error: OttlaError,
    nowMs: number,
  ): void {
    this.#effects.closeStream(brokerId);
    const next = new LeaderStream(brokerId);
    next.isSilent = isSilent;
    next.failure = failureAfter(failure, error, nowMs);
    this.#leaders.set(brokerId, next);
    for (const parcel of [...acknowledges.values()].flat())
      this.#outbox.onFailed(parcel, error, nowMs);
  }

  /** The broker has let go of the member's locks, in one partition or in all. */
  #doubtLocks(brokerId: BrokerId, only: QueuePartition | undefined, nowMs: number): void {
    const isMeant = (record: HeldRecord): boolean =>
      (only ?? record.place) === record.place && brokerId === record.place.leader;
    for (const record of this.locks.open().filter(isMeant)) {
      // If its lock is gone, another worker may already run a record that has not begun here.
      if (record.state === "waiting") this.locks.postpone(record, 0);
      else this.locks.reclaim(record, nowMs);
    }
  }

  /** Whether `atMs` is in the future. If so, the core asks to be woken then. */
  #isBefore(atMs: number | undefined, nowMs: number): boolean {
    if (atMs === undefined || atMs <= nowMs) return false;
    this.#wakeAtMs = Math.min(this.#wakeAtMs, atMs);
    return true;
  }

  #checkDeadlines(leader: LeaderStream, nowMs: number): void {
    const { brokerId, fetch } = leader;
    const { requestTimeoutMs } = this.#options;
    const isFormer = this.#assigned.length > 0 && !this.#byLeader.has(brokerId);
    const limitMs = isFormer ? Math.min(FORMER_LEADER_MS, requestTimeoutMs) : requestTimeoutMs;
    const atMs = Math.max(leader.owedSinceMs() + limitMs, isFormer ? 0 : this.#recoveredAtMs);
    if (!this.#isBefore(atMs, nowMs)) {
      const message = `broker ${brokerId} did not answer within ${limitMs} ms`;
      this.onStreamEnd(brokerId, new OttlaError("REQUEST_TIMED_OUT", message), nowMs);
    } else if (fetch !== undefined && !this.#isBefore(fetch.stallAtMs, nowMs)) {
      fetch.isStalled = true;
      const heardMs = Math.max(fetch.sentMs, leader.receivingMs);
      const silentAtMs = Math.max(heardMs + RECOVERY_MS, this.#recoveredAtMs);
      leader.isSilent ||= leader.hasAnswered && nowMs >= silentAtMs;
      fetch.stallAtMs = nowMs + STALL_MS;
      this.#isBefore(fetch.stallAtMs, nowMs);
      this.#effects.refreshMetadata();
    }
  }

  #onAcknowledged(parcels: readonly Parcel[], response: ShareResponse, nowMs: number): void {
    const errors = new Map<QueuePartition | undefined, OttlaError>();
    for (const { error, partition, topicId } of response.partitions) {
      if (error === null) continue;
      errors.set(this.#partitions.get(partitionKey(topicId, partition)), errorFrom(error));
    }
    for (const parcel of parcels) {
      const error = errors.get(parcel.place);
      if (error === undefined) this.#outbox.onConfirmed(parcel, response);
      else this.#outbox.onRefused(parcel, error, response, nowMs);
      if (error?.retriable === true) this.#effects.refreshMetadata();
    }
  }

  #onFetched(
    brokerId: BrokerId,
    result: SharePartitionResultMessage,
    terms: LockTerms,
    { lockedMs, nowMs }: { readonly lockedMs: number; readonly nowMs: number },
  ): HeldRecord[] {
    const place = this.#partitions.get(partitionKey(result.topicId, result.partition));
    if (place === undefined) return [];
    if (result.error !== null) {
      const error = errorFrom(result.error, `${place.topic}-${place.partition}: `);
      if (place.leader === brokerId) place.failure = failureAfter(place.failure, error, nowMs);
      if (isLeaderLost(error)) this.#doubtLocks(brokerId, place, nowMs);
      if (isDenied(error)) this.#effects.onFatal(error);
      else this.#effects.refreshMetadata();
    }
    const { deliveryCountLimit } = terms;
    const records: HeldRecord[] = [];
    for (const range of result.acquired) {
      const { deliveryCount, firstOffset, isolationMs, lastOffset, suspect } = range;
      const isLastDelivery = deliveryCountLimit > 0 && deliveryCount >= deliveryCountLimit;
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const acquisition = {
          place,
          offset,
          deliveryCount,
          isLastDelivery,
          isSuspect: suspect,
          suspectLimit: range.companyLimit,
          isolationMs,
          unsettledCount: range.unsettledCount,
          terms,
        };
        records.push(this.locks.acquire(acquisition, lockedMs, nowMs));
      }
    }
    return records;
  }

  #fetchAll(missing: number, nowMs: number): void {
    this.#fullSinceMs = missing > 0 ? undefined : (this.#fullSinceMs ?? nowMs);
    const skipIsolated = this.locks.isolation.isFull;
    const topicOrder = this.#topicOrder;
    const [bestRank = NEVER, secondRank = topicOrder.length - 1] = this.#backlogRanks();
    let free = missing;
    const backlogs: [LeaderStream, PartitionState[]][] = [];
    for (const leader of this.#leaders.values()) {
      const { fetch } = leader;
      if (fetch?.mode === "take") {
        free -= fetch.isStalled ? 0 : fetch.credit;
        continue;
      }
      const partitions = (this.#byLeader.get(leader.brokerId) ?? []).filter(
        ({ failure }) => !this.#isBefore(failure?.retryAtMs, nowMs),
      );
      if (partitions.length === 0) leader.stopFetch();
      else if (this.#isAvailable(leader, nowMs)) {
        const { hasBacklog, rank } = leader;
        if (hasBacklog && missing > 0 && rank <= bestRank) backlogs.push([leader, partitions]);
        else {
          const credit = hasBacklog ? 0 : missing;
          const topicsCount = hasBacklog ? rank : topicOrder.length;
          const plan = { credit, partitions, skipIsolated, topicOrder, topicsCount };
          this.#watch(leader, { mode: "watch", ...plan }, nowMs);
        }
      }
    }
    for (const [index, [leader, partitions]] of backlogs.entries()) {
      if (free <= 0) break;
      const credit = Math.ceil(free / (backlogs.length - index));
      free -= credit;
      const topicsCount = secondRank + 1;
      leader.startFetch(
        { mode: "take", credit, partitions, skipIsolated, topicOrder, topicsCount },
        nowMs,
      );
      this.#leaders.delete(leader.brokerId);
      this.#leaders.set(leader.brokerId, leader);
    }
  }

  /** Ascending. A leader that fails or is silent holds up no other. */
  #backlogRanks(): number[] {
    if (this.#topicOrder.length === 0) return [];
    return [...this.#leaders.values()]
      .filter(({ failure, fetch, hasBacklog }) => hasBacklog && !failure && !fetch?.isStalled)
      .filter(({ brokerId }) => this.#byLeader.get(brokerId)?.some(({ failure }) => !failure))
      .map(({ rank }) => rank)
      .sort((left, right) => left - right);
  }

  /** A silent leader's watch is not replaced again and again, because it would never time out. */
  #isAvailable({ failure, fetch, isInterrupted }: LeaderStream, nowMs: number): boolean {
    return (
      !isInterrupted && fetch?.isStalled !== true && !this.#isBefore(failure?.retryAtMs, nowMs)
    );
  }

  /** A full member watches without credit, so that it learns at once when its locks move. */
  #watch(leader: LeaderStream, plan: FetchPlan, nowMs: number): void {
    const { fetch } = leader;
    const isFull = plan.credit === 0;
    const isCurrent =
      fetch === undefined
        ? isFull && this.locks.count === 0
        : (fetch.credit === 0) === isFull &&
          fetch.skipIsolated === plan.skipIsolated &&
          fetch.topicsCount === plan.topicsCount &&
          leader.fetches(plan.partitions);
    const dueMs = plan.topicsCount > 0 ? nowMs : (this.#fullSinceMs ?? -NEVER) + FULL_MS;
    if (isCurrent || this.#isBefore(dueMs, nowMs)) return;
    leader.startFetch(plan, nowMs);
  }
}
