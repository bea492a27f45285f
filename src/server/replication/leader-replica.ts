/**
 * A partition that this broker leads in one leader epoch. It appends batches, tracks follower
 * progress, and notifies waiting producers, follower feeds and consumers when offsets advance.
 *
 * `PartitionLeader` computes the high watermark from two events: `onDurable` for the local log, and
 * `onFollowerProgress` for the others. `#onHighWatermark` then acknowledges the writes below it.
 */

import { assert } from "../../core/base/assert.ts";
import type { TopicConfig } from "../../core/config/topic-config.ts";
import { effectiveMinIsr } from "../../core/metadata/image-configs.ts";
import type { PartitionState } from "../../core/metadata/records.ts";
import type { ErrorCode } from "../../core/model/errors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerEpoch, BrokerId, LeaderEpoch, Offset } from "../../core/model/ids.ts";
import type { Wait } from "../../core/model/set-aside.ts";
import { type Batch, placeBatch } from "../../core/record/batch.ts";
import {
  type AppendTimes,
  checkAppendTimes,
  followedBy,
  withAppend,
} from "../../core/replica/append-times.ts";
import { FollowersCleaned, SHORTEST_ABSENCE_MS } from "../../core/replica/cleaned-offsets.ts";
import {
  type FollowerProgress,
  type IsrMember,
  type Leaving,
  PartitionLeader,
} from "../../core/replica/partition-leader.ts";
import { WriteWaits } from "../../core/replica/write-waits.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";
import type { PartitionLog, ReplicaName } from "../storage/log-api.ts";
import { AckQueue, type AckWaiter } from "./ack-queue.ts";
import type { LeaderTap } from "./leader-tap.ts";
import type { LeaderListener, ReadableReplica } from "./readable-replica.ts";
import type { UnifiedLog } from "./unified-log.ts";

export interface FollowerListener extends LeaderListener {
  onAppended(): void;
  /** Called when the result of `fetchLimitOf` may have risen without an append. */
  onLimitChanged(): void;
}

export interface LeaderReplicaOptions {
  readonly self: BrokerId;
  readonly name: ReplicaName;
  readonly log: PartitionLog;
  readonly unifiedLog: UnifiedLog;
  readonly state: PartitionState;
  readonly config: TopicConfig;
  readonly highWatermark: Offset;
  readonly lagTimeMaxMs: number;
  /** Called when a follower outside the ISR may have caught up. */
  readonly onIsrDue: (replica: LeaderReplica) => void;
  /** Called when the log refuses an append because the disk is full. */
  readonly onDiskFull: () => void;
  /** Called after a deletion. By then the replica may be a follower, or lead in a later epoch. */
  readonly onDeleted: () => void;
}

/** A follower leaves the ISR if its fetch stream stays broken for this long. */
const BROKEN_STREAM_MS = 2_000;

function directoryOf({ replicas, directories }: PartitionState, id: BrokerId): string | undefined {
  return directories[replicas.indexOf(id)];
}

export class LeaderReplica implements ReadableReplica {
  readonly name: ReplicaName;
  readonly log: PartitionLog;
  readonly unifiedLog: UnifiedLog;
  readonly leaderEpoch: LeaderEpoch;
  /** The log end when this replica became leader. */
  readonly epochStartOffset: Offset;
  readonly #ports: Ports;
  readonly #core: PartitionLeader;
  readonly #waits: WriteWaits;
  readonly #cleaned: FollowersCleaned;
  readonly #onIsrDue: (replica: LeaderReplica) => void;
  readonly #onDiskFull: () => void;
  readonly #onDeleted: () => void;
  readonly #feeds = new Map<BrokerId, FollowerListener>();
  /** This broker, and the followers that have fetched in this epoch. */
  readonly #matched: Set<BrokerId>;
  readonly #readers = new Set<LeaderListener>();
  readonly #highWatermarkWaiters = new AckQueue();
  readonly #isrWaiters = new AckQueue();
  readonly #localDiskWaiters = new AckQueue();
  /** DeleteRecords requests. */
  readonly #lowWatermarkWaiters = new AckQueue();
  #config: TopicConfig;
  #state: PartitionState;
  #expiry: { readonly timer: Timer; readonly atMs: number } | undefined;
  /** Runs while compaction still waits for a replica that a reassignment has removed. */
  #removalTimer: Timer | undefined;
  /** Runs while the high watermark waits for a follower that is about to join the ISR. */
  #joiningTimer: Timer | undefined;
  #closed = false;
  /** When the local disk last made progress. Initially, when this replica became leader. */
  diskProgressMs: number;
  /** Backoff after a refused ISR proposal. Without it every progress report would cause a retry. */
  isrNotBeforeMs = 0;
  /** Set only while a record is traced. */
  tap: LeaderTap | undefined;

  constructor(ports: Ports, options: LeaderReplicaOptions) {
    const { log, state, config } = options;
    this.#ports = ports;
    this.name = options.name;
    this.unifiedLog = options.unifiedLog;
    this.log = log;
    this.leaderEpoch = state.leaderEpoch;
    this.epochStartOffset = log.logEndOffset;
    this.#config = config;
    this.#matched = new Set([options.self]);
    this.#state = state;
    this.#onIsrDue = options.onIsrDue;
    this.#onDiskFull = options.onDiskFull;
    this.#onDeleted = options.onDeleted;
    this.diskProgressMs = ports.clock.monotonicMs();
    this.#waits = new WriteWaits(options.self);
    this.#cleaned = new FollowersCleaned(options.self, state.replicas, log.compaction);
    log.compaction.onCleaned = () => this.#announceCleaned();
    this.#core = new PartitionLeader({
      self: options.self,
      leaderEpoch: state.leaderEpoch,
      state,
      minIsr: effectiveMinIsr(config.minInsyncReplicas, state),
      logStartOffset: log.logStartOffset,
      logEndOffset: log.logEndOffset,
      durableEndOffset: log.durableEndOffset,
      highWatermark: options.highWatermark,
      nowMs: ports.clock.monotonicMs(),
      lagTimeMaxMs: options.lagTimeMaxMs,
      brokenStreamMs: BROKEN_STREAM_MS,
    });
    log.saveHighWatermark(this.#core.highWatermark);
  }

  get closed(): boolean {
    return this.#closed;
  }
  get config(): TopicConfig {
    return this.#config;
  }
  get highWatermark(): Offset {
    return this.#core.highWatermark;
  }
  get allCleanedOffset(): Offset {
    return this.#cleaned.allCleanedOffset;
  }
  get underMinIsr(): boolean {
    return this.#core.underMinIsr;
  }
  get isr(): readonly BrokerId[] {
    return this.#core.isr;
  }
  /** False while a previous leader may have exposed records above this leader's high watermark. */
  get settled(): boolean {
    return this.#core.settled;
  }
  get partitionEpoch(): number {
    return this.#core.partitionEpoch;
  }
  followers(): ReturnType<PartitionLeader["followers"]> {
    return this.#core.followers();
  }
  fetchLimitOf(id: BrokerId): Offset {
    return this.#core.fetchLimitOf(id);
  }
  /** The numbers of produce and DeleteRecords requests that are waiting for a response. */
  get waiting(): { readonly producesCount: number; readonly deletesCount: number } {
    return {
      producesCount:
        this.#highWatermarkWaiters.size + this.#isrWaiters.size + this.#localDiskWaiters.size,
      deletesCount: this.#lowWatermarkWaiters.size,
    };
  }

  /**
   * Whether every in-sync follower has truncated its log to this leader's. A mirror takes no batch
   * before that: its batches keep the source's epochs, so a follower could not tell them from another
   * version of the same offsets, which the last leader got before the source compacted them.
   */
  get hasMatchedFollowers(): boolean {
    return this.#core.maximalIsr.every((id) => this.#matched.has(id));
  }

  /** Whether the follower may have such another version. A replica that can be elected never has. */
  mayHaveOtherCopy(id: BrokerId): boolean {
    const { elr, failed = [], isr } = this.#state;
    return ![...this.#matched, ...isr, ...elr, ...failed].includes(id);
  }

  /** Assigns the batch its offsets and leader epoch, appends it and returns its base offset. */
  append(batch: Batch): Offset {
    const { log, unifiedLog } = this;
    const placed = placeBatch(batch, {
      baseOffset: log.logEndOffset,
      leaderEpoch: this.leaderEpoch,
    });
    const times = withAppend(log.appendTimes, placed.header, {
      nowMs: this.#ports.clock.wallMs(),
      retentionMs: this.config.retentionMs,
      logStartOffset: unifiedLog.logStartOffset,
    });
    if (times !== log.appendTimes) log.setAppendTimes(times);
    return this.appendPlaced([placed]);
  }

  /** Before copied batches. The times of earlier records stay, because a mirror may outlast its source's. */
  takeAppendTimes(copied: AppendTimes): void {
    checkAppendTimes(copied);
    const { log, unifiedLog } = this;
    if (copied.length > 0)
      log.setAppendTimes(followedBy(log.appendTimes, copied, unifiedLog.logStartOffset));
  }

  /** Appends all the batches or none. Only a restore or a mirror passes older epochs, and its records keep their age. */
  appendPlaced(batches: readonly Batch[]): Offset {
    assert(!this.#closed, "a replica appends only while it leads");
    const baseOffset = this.log.logEndOffset;
    try {
      this.log.append(batches);
    } catch (thrown) {
      if (toOttlaError(thrown).code === "DISK_FULL") this.#onDiskFull();
      throw thrown;
    }
    this.tap?.onAppended(baseOffset, this.log.logEndOffset);
    const nowMs = this.#ports.clock.monotonicMs();
    this.#core.onAppend(this.log.logEndOffset, nowMs);
    this.#waits.onAppend(this.log.logEndOffset, nowMs);
    // Followers get the batch before it is durable here, so that the fsyncs overlap. That is safe because
    // the high watermark waits for this disk too.
    for (const feed of this.#feeds.values()) feed.onAppended();
    return baseOffset;
  }

  /** Settles the waiter when its records are committed. No clean election loses them after that. */
  waitForHighWatermark(waiter: AckWaiter): void {
    this.#waitIn(this.#highWatermarkWaiters, this.#core.highWatermark, waiter);
  }

  /** Settles the waiter when its records are durable on the ISR, also below `min.insync.replicas`. */
  waitForIsr(waiter: AckWaiter): void {
    this.#waitIn(this.#isrWaiters, this.#core.isrEndOffset, waiter);
  }

  /** Settles the waiter when its records are durable on this broker. The next leader may lack them. */
  waitForLocalDisk(waiter: AckWaiter): void {
    this.#waitIn(this.#localDiskWaiters, this.log.durableEndOffset, waiter);
  }

  #waitIn(queue: AckQueue, reached: Offset, given: AckWaiter): void {
    const waiter = this.tap?.watch(given) ?? given;
    if (waiter.endOffset <= reached) {
      waiter.settle(undefined);
      return;
    }
    queue.push(waiter);
    this.#armExpiry(waiter.deadlineMs);
  }

  /** Called when the local durable end offset has advanced. */
  onDurable(): void {
    this.tap?.onReached("durable", this.log.durableEndOffset);
    this.diskProgressMs = this.#ports.clock.monotonicMs();
    this.#waits.onDurable(this.#state.leader, this.log.durableEndOffset, this.diskProgressMs);
    this.#advance(this.#core.onOwnDurable(this.log.durableEndOffset));
    if (this.#localDiskWaiters.size > 0) this.#localDiskWaiters.release(this.log.durableEndOffset);
  }

  onMetadata(state: PartitionState, config: TopicConfig): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const before = this.#core.isr;
    this.#config = config;
    const rose = this.#core.onMetadata(
      state,
      effectiveMinIsr(config.minInsyncReplicas, state),
      nowMs,
    );
    this.#countIsrChange(before, state.isr);
    this.#dropOutdated(this.#state, state);
    if (!this.#closed) this.#onReplicas(this.#state.replicas, state.replicas);
    this.#state = state;
    this.#advance(rose);
    // A wait that began below min.insync.replicas may end sooner now.
    this.#joiningTimer?.cancel();
    this.#joiningTimer = undefined;
    if (!this.#closed) this.#armJoining();
    this.#onLowWatermark();
    for (const feed of this.#feeds.values()) feed.onLimitChanged();
  }

  /**
   * Ends the fetches of followers whose reported progress may no longer be valid, so that they
   * restart.
   *
   * - The controller clears the directory of a replica whose storage failed, and that log may come
   *   back shorter.
   * - If partition epochs were skipped, they may have contained both a failure and the recovery.
   * - A removed replica may be assigned again before it learns of its removal.
   */
  #dropOutdated(before: PartitionState, after: PartitionState): void {
    const skipped = after.partitionEpoch > before.partitionEpoch + 1;
    for (const [id, feed] of [...this.#feeds]) {
      const failed = directoryOf(before, id) !== "" && directoryOf(after, id) === "";
      if (!after.replicas.includes(id)) feed.onLeaderGone("NOT_LEADER_OR_FOLLOWER");
      else if (failed || (skipped && !after.isr.includes(id))) {
        feed.onLeaderGone("KAFKA_STORAGE_ERROR");
      }
    }
  }

  /** Starts a follower's fetch, replacing any earlier fetch of the same follower. */
  attachFollower(
    id: BrokerId,
    start: { readonly brokerEpoch: BrokerEpoch; readonly fetchOffset: Offset },
    feed: FollowerListener,
  ): void {
    assert(!this.#closed, "a follower fetches only from a replica that leads");
    this.#feeds.set(id, feed);
    this.#matched.add(id);
    this.#waits.start(id);
    // The follower may have lost its log since its last report.
    this.#cleaned.onReport(id, 0);
    this.#core.onStreamStarted(id, start, this.#ports.clock.monotonicMs());
  }

  detachFollower(id: BrokerId, feed: FollowerListener): void {
    if (this.#feeds.get(id) !== feed) return;
    this.#feeds.delete(id);
    this.#waits.stop(id);
    this.#advance(this.#core.onStreamBroken(id, this.#ports.clock.monotonicMs()));
  }

  onFollowerProgress(
    id: BrokerId,
    feed: FollowerListener,
    progress: FollowerProgress,
    cleanedOffset: Offset = 0,
  ): void {
    if (this.#closed || this.#feeds.get(id) !== feed) return;
    this.tap?.onReached("replicated", progress.durableEnd, id);
    if (this.#cleaned.onReport(id, cleanedOffset)) this.#announceCleaned();
    const nowMs = this.#ports.clock.monotonicMs();
    this.#waits.onDurable(id, progress.durableEnd, nowMs);
    this.#advance(this.#core.onProgress(id, progress, nowMs));
    this.#onLowWatermark();
    if (this.#core.isr.includes(id)) return;
    this.#onIsrDue(this);
    this.#armJoining();
  }

  #onReplicas(before: readonly BrokerId[], replicas: readonly BrokerId[]): void {
    this.#cleaned.add(replicas);
    if (before.every((id) => replicas.includes(id))) return;
    this.#removalTimer?.cancel();
    this.#removalTimer = this.#ports.timers.after(SHORTEST_ABSENCE_MS, () => {
      this.#cleaned.onReplicas(this.#state.replicas);
      this.#announceCleaned();
    });
  }

  #announceCleaned(): void {
    for (const feed of this.#feeds.values()) feed.onWatermark();
  }

  addReader(reader: LeaderListener): void {
    this.#readers.add(reader);
  }

  wakeReaders(): void {
    for (const reader of this.#readers) reader.onWatermark();
  }

  lockedCountOf(groupId: string): number {
    let count = 0;
    for (const reader of this.#readers) count += reader.lockedCountOf?.(groupId) ?? 0;
    return count;
  }

  removeReader(reader: LeaderListener): void {
    this.#readers.delete(reader);
  }

  proposeIsr(
    epochOf: (id: BrokerId) => BrokerEpoch | undefined,
    slow: ReadonlySet<BrokerId>,
    roundTripMs?: (id: BrokerId) => number,
  ): readonly IsrMember[] | undefined {
    const nowMs = this.#ports.clock.monotonicMs();
    const members = this.#core.proposeIsr(nowMs, epochOf, slow, roundTripMs);
    for (const feed of this.#feeds.values()) feed.onLimitChanged();
    return members;
  }

  get isComplete(): boolean {
    return this.#core.isComplete;
  }

  laggingMembers(nowMs: number): readonly BrokerId[] {
    return this.#core.laggingMembers(nowMs);
  }

  get leaving(): readonly Leaving[] {
    return this.#core.leaving;
  }

  /** A replica that is catching up delays no write. One that is set aside is timed for its return. */
  takeWaits(nowMs: number, slow: ReadonlySet<BrokerId>): readonly Wait[] {
    const { adding, isr } = this.#state;
    return this.#waits.take(
      nowMs,
      (id) => isr.includes(id) || (slow.has(id) && !adding.includes(id)),
    );
  }

  onProposalRefused(): void {
    if (!this.#closed) this.#advance(this.#core.onProposalRefused());
  }

  onProposalLost(): void {
    this.#core.onProposalLost();
  }

  /** The smallest log start offset among the replicas that could become the next leader. */
  get lowWatermark(): Offset {
    return this.#core.lowWatermark;
  }

  /**
   * Implements DeleteRecords. Resolves once the low watermark reaches `offset`, so that no cleanly
   * elected leader serves records below it. Rejects with OFFSET_OUT_OF_RANGE if `offset` is above
   * the high watermark. After REQUEST_TIMED_OUT the deletion still continues.
   */
  async deleteBefore(offset: Offset, deadlineMs: number): Promise<void> {
    await this.raiseLogStart(offset);
    if (this.#closed)
      throw new OttlaError("NOT_LEADER_OR_FOLLOWER", "this replica is no longer the leader");
    if (this.lowWatermark >= offset) return;
    await new Promise<void>((resolve, reject) => {
      const settle = (error: ErrorCode | undefined): void => {
        if (error === undefined) resolve();
        else
          reject(
            new OttlaError(error, `not all eligible replicas have deleted records below ${offset}`),
          );
      };
      this.#lowWatermarkWaiters.push({ endOffset: offset, deadlineMs, settle });
      this.#armExpiry(deadlineMs);
    });
  }

  /** Resolves once the new log start is durable locally. Followers learn it from the next frame. */
  async raiseLogStart(offset: Offset): Promise<void> {
    if (offset > this.#core.highWatermark) {
      throw new OttlaError(
        "OFFSET_OUT_OF_RANGE",
        `offset ${offset} is above the high watermark ${this.#core.highWatermark}`,
      );
    }
    await this.log.raiseLogStart(offset);
    this.#onDeleted();
  }

  onLogStartRaised(): void {
    if (this.#closed) return;
    this.#core.onLogStartRaised(this.log.logStartOffset);
    for (const feed of this.#feeds.values()) feed.onWatermark();
  }

  /**
   * Fails all waiters with `error`. Their appended records may or may not survive: the next leader can
   * write other records at the same offsets, so no later high watermark may acknowledge them.
   */
  close(error: ErrorCode): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#cleaned.close();
    this.#removalTimer?.cancel();
    this.#expiry?.timer.cancel();
    this.#joiningTimer?.cancel();
    this.#highWatermarkWaiters.failAll(error);
    this.#isrWaiters.failAll(error);
    this.#localDiskWaiters.failAll(error);
    this.#lowWatermarkWaiters.failAll(error);
    const listeners = [...this.#feeds.values(), ...this.#readers];
    this.#feeds.clear();
    this.#readers.clear();
    for (const listener of listeners) listener.onLeaderGone(error);
  }

  #advance(hasHighWatermarkRisen: boolean): void {
    if (hasHighWatermarkRisen) this.#onHighWatermark();
    if (this.#isrWaiters.size > 0) this.#isrWaiters.release(this.#core.isrEndOffset);
  }

  #onHighWatermark(): void {
    this.tap?.onReached("committed", this.#core.highWatermark);
    const { highWatermark } = this.#core;
    this.#highWatermarkWaiters.release(highWatermark);
    this.log.saveHighWatermark(highWatermark);
    this.#waits.onCommitted(this.#core, this.#ports.clock.monotonicMs());
    for (const feed of this.#feeds.values()) feed.onWatermark();
    this.wakeReaders();
  }

  #armJoining(): void {
    const atMs = this.#core.joiningUntilMs;
    if (this.#joiningTimer !== undefined || atMs === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.max(0, atMs - this.#ports.clock.monotonicMs());
    this.#joiningTimer = this.#ports.timers.after(delayMs, () => {
      this.#joiningTimer = undefined;
      this.#advance(this.#core.endJoining(this.#ports.clock.monotonicMs()));
      this.#armJoining();
    });
  }

  #onLowWatermark(): void {
    if (this.#lowWatermarkWaiters.size > 0) this.#lowWatermarkWaiters.release(this.lowWatermark);
  }

  #countIsrChange(before: readonly BrokerId[], after: readonly BrokerId[]): void {
    if (before === after) return;
    if (before.some((id) => !after.includes(id))) {
      this.#ports.meter.count("kafka_server_replicamanager_isrshrinks_total", {}, 1);
    }
    if (after.some((id) => !before.includes(id))) {
      this.#ports.meter.count("kafka_server_replicamanager_isrexpands_total", {}, 1);
    }
  }

  /** All waiters share one timer, set to the earliest deadline. It is not cancelled on success. */
  #armExpiry(atMs: number): void {
    if (this.#expiry !== undefined && this.#expiry.atMs <= atMs) return;
    this.#expiry?.timer.cancel();
    const delayMs = Math.max(0, atMs - this.#ports.clock.monotonicMs());
    this.#expiry = { atMs, timer: this.#ports.timers.after(delayMs, () => this.#expire()) };
  }

  #expire(): void {
    this.#expiry = undefined;
    const nowMs = this.#ports.clock.monotonicMs();
    const late = this.#core.underMinIsr ? "NOT_ENOUGH_REPLICAS_AFTER_APPEND" : "REQUEST_TIMED_OUT";
    this.#highWatermarkWaiters.expire(nowMs, late);
    this.#isrWaiters.expire(nowMs, "REQUEST_TIMED_OUT");
    this.#localDiskWaiters.expire(nowMs, "REQUEST_TIMED_OUT");
    this.#lowWatermarkWaiters.expire(nowMs, "REQUEST_TIMED_OUT");
    const next = Math.min(
      this.#highWatermarkWaiters.earliestDeadlineMs(),
      this.#isrWaiters.earliestDeadlineMs(),
      this.#localDiskWaiters.earliestDeadlineMs(),
      this.#lowWatermarkWaiters.earliestDeadlineMs(),
    );
    if (next !== Number.POSITIVE_INFINITY) this.#armExpiry(next);
  }
}
