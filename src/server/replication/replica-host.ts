/**
 * Manages one replica while it is assigned to this broker. The host opens the log, makes the
 * replica a leader or follower according to the metadata, and takes it offline and back online
 * after a storage error.
 *
 * Role changes are synchronous. Slow log operations (opening, truncating) are exclusive: the
 * replica has no role while one runs, and metadata changes are applied afterwards.
 */

import { assert } from "../../core/base/assert.ts";
import { exponentialBackoffMs } from "../../core/base/backoff.ts";
import type { TopicConfig } from "../../core/config/topic-config.ts";
import type { TopicImage } from "../../core/metadata/image.ts";
import { heldFrom, rewindDue } from "../../core/metadata/mirror-cuts.ts";
import { isMirror } from "../../core/metadata/mirrors.ts";
import type { PartitionState } from "../../core/metadata/records.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  type LogIndex,
  NONE,
  type Offset,
  type ProducerId,
} from "../../core/model/ids.ts";
import { buildMarker } from "../../core/record/markers.ts";
import { unwrittenMarkers } from "../../core/tier/joining.ts";
import { RetentionHold } from "../../core/tier/retention-hold.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Logs, PartitionLog, ReplicaName } from "../storage/log-api.ts";
import { FollowerReplica, type LogChange } from "./follower-replica.ts";
import { LeaderReplica } from "./leader-replica.ts";
import type { ElectedReplica, RestartPoint } from "./remote-part.ts";
import { ReplicaTier, type TierOwner } from "./replica-tier.ts";
import { abortRetiredTransactions } from "./retired-transactions.ts";
import { UnifiedLog } from "./unified-log.ts";

/** Without a reason, each abort builds an exception, which is half the cost of deleting a topic. */
const REPLICA_CLOSED = new OttlaError("ABORTED", "the replica was closed");

/** The replica's partition state and topic configuration, from the metadata. */
export interface Assignment {
  readonly state: PartitionState;
  readonly config: TopicConfig;
}

/** The host's interface to the rest of the broker. The replica manager implements it. */
export interface ReplicaOwner extends TierOwner {
  runningBackupOf(topic: string): string | undefined;
  topicOf(name: ReplicaName): TopicImage | undefined;
  readonly self: BrokerId;
  readonly logs: Logs;
  readonly lagTimeMaxMs: number;
  follow(replica: FollowerReplica): void;
  unfollow(replica: FollowerReplica): void;
  onFollowerDurable(replica: FollowerReplica): void;
  mayLead(replica: ElectedReplica): boolean;
  onLeaderStarted(replica: LeaderReplica): void;
  onIsrDue(replica: LeaderReplica): void;
  /** Producers with lower ids may have written to an earlier topic of this name. */
  inheritedProducersBelow(topic: string): ProducerId;
  /** Called when the log has been opened or reopened. */
  onOnline(host: ReplicaHost): void;
  /** Called when the log goes offline. The host reopens it automatically. */
  onOffline(host: ReplicaHost, error: OttlaError): void;
  /** Called when the disk is full and the replica must leave the ISR. The log stays open. */
  onDiskFull(host: ReplicaHost): void;
  /** Called when the replica must leave the ISR until its log is opened again. */
  onPaused(host: ReplicaHost): void;
  /** The index of the metadata image that the hosts were last given. */
  readonly metadataIndex: LogIndex;
  /** Whether an unclean election may have dropped committed records of this topic. */
  mayLoseCommitted(host: ReplicaHost): boolean;
  onDiverged(host: ReplicaHost): void;
}

export interface ReplicaHostOptions {
  readonly name: ReplicaName;
  readonly assignment: Assignment;
  /** Leader epochs up to this one belong to a previous incarnation. Never append in them. */
  readonly inheritedEpoch: LeaderEpoch;
  /** Resolves when an earlier replica of the same name has been removed. */
  readonly after: Promise<void>;
}

/** A replica with a full disk reports it again after this time if it is in the ISR. */
const DISK_FULL_REPORT_INTERVAL_MS = 2_000;
const ABORT_RETRY_MS = 10_000;
const PAUSE_POLL_MS = 5;
const REOPEN_BACKOFF = { firstMs: 1_000, maxMs: 30_000 };
/** How long an unreadable log is kept when the ISR is too small to do without it. */
const NEEDED_LOG_KEPT_MS = 300_000;

export class ReplicaHost {
  readonly name: ReplicaName;
  /** Resolves after the first attempt to open the log, whether or not it succeeded. */
  readonly firstOpened: Promise<void>;
  /** Each is called once, in a microtask after `isOpening` has ended. */
  readonly onOpened = new Set<() => void>();
  readonly #ports: Ports;
  readonly #owner: ReplicaOwner;
  readonly #tier: ReplicaTier;
  readonly #retentionHold = new RetentionHold();
  readonly #abort = new AbortController();
  #assignment: Assignment;
  /** A reopened log may lead only in epochs above the last one known before it was reopened. */
  #inheritedEpoch: LeaderEpoch;
  /**
   * A log that lost records may lead only from this metadata index on, where the controller knows
   * of the loss. Earlier elections assumed a complete log. Infinity until the loss is reported.
   */
  #leadsFromIndex: LogIndex = 0;
  #log: PartitionLog | undefined;
  #leader: LeaderReplica | undefined;
  #follower: FollowerReplica | undefined;
  #highWatermark: Offset = 0;
  /** The running exclusive log operation. The replica has no role until it ends. */
  #work: Promise<void>;
  #working = true;
  #raisingStart: Promise<void> | undefined;
  #restartedAt: RestartPoint | undefined;
  #hasFollowed = false;
  #offline = false;
  #diskFullReportedMs = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(ports: Ports, owner: ReplicaOwner, options: ReplicaHostOptions) {
    this.#ports = ports;
    this.#owner = owner;
    this.name = options.name;
    this.#tier = new ReplicaTier(owner, this);
    this.#assignment = options.assignment;
    this.#inheritedEpoch = options.inheritedEpoch;
    let opened = (): void => undefined;
    this.firstOpened = new Promise((resolve) => {
      opened = resolve;
    });
    this.#work = this.#orFatal(this.#open(options.after, opened));
  }

  get assignment(): Assignment {
    return this.#assignment;
  }
  get leader(): LeaderReplica | undefined {
    return this.#leader;
  }
  get follower(): FollowerReplica | undefined {
    return this.#follower;
  }
  /** Undefined while the log is being opened or is offline. */
  get log(): PartitionLog | undefined {
    return this.#log;
  }
  /** The log start that clients see. Undefined like `log`. */
  get logStartOffset(): Offset | undefined {
    return this.#log && new UnifiedLog(this.#log, this.#tier).logStartOffset;
  }
  get offline(): boolean {
    return this.#offline;
  }
  /** Whether the replica has been elected, and will lead in this epoch once its log is ready. */
  get isOpening(): boolean {
    if (this.#leader !== undefined || this.#closed || this.#offline) return false;
    const { leader, leaderEpoch } = this.#assignment.state;
    return leader === this.#owner.self && leaderEpoch > this.#inheritedEpoch;
  }
  /** Whether the log lost records and the controller does not know yet. */
  get lossUnreported(): boolean {
    return this.#leadsFromIndex === Number.POSITIVE_INFINITY;
  }
  /**
   * Whether the replica stays out of the ISR until its disk has space. If all disks are full, the
   * replicas would otherwise take turns in leaving and joining, and each turn writes metadata.
   */
  get waitsForSpace(): boolean {
    if (this.#log?.diskFull === undefined || this.lossUnreported) return false;
    const { isr, leader } = this.#assignment.state;
    return leader !== NONE && !isr.includes(this.#owner.self);
  }
  get #hasRole(): boolean {
    return this.#leader !== undefined || this.#follower !== undefined;
  }
  get highWatermark(): Offset {
    const role = this.#leader ?? this.#follower;
    return role?.highWatermark ?? this.#highWatermark;
  }

  assign(assignment: Assignment): void {
    const configChanged = assignment.config !== this.#assignment.config;
    this.#assignment = assignment;
    if (configChanged) this.#log?.configure(assignment.config);
    this.#reconcile();
  }

  onRemoteLogChanged(): void {
    this.#tier.onRemoteLogChanged();
    const log = this.#leader?.log;
    // A restore may commit a remote log for a new partition that already has a leader.
    if (log === undefined || log.logEndOffset > 0 || !this.#tier.mustRestart(log)) return;
    this.#dropRole("NOT_LEADER_OR_FOLLOWER");
    this.#reconcile();
  }

  wakeReaders(): void {
    (this.#leader ?? this.#follower)?.wakeReaders();
  }

  onLossReported(index: LogIndex): void {
    if (!this.lossUnreported) return;
    this.#leadsFromIndex = index;
    this.#reconcile();
  }

  /**
   * Stops leading because the controller has reported a newer leader epoch. The local metadata may
   * lag, for example on a stalled disk. A leader that continued would accept records that are later
   * discarded, and would serve stale data to consumers and groups.
   */
  resign(leader: LeaderReplica): void {
    if (this.#leader !== leader) return;
    this.#inheritedEpoch = Math.max(this.#inheritedEpoch, leader.leaderEpoch);
    this.#dropRole("NOT_LEADER_OR_FOLLOWER");
  }

  /** Waits until the log is open and its directory is in the metadata. Rejects if it is offline. */
  async idle(signal: AbortSignal): Promise<void> {
    while (!this.#isIdle(signal)) await this.#ports.timers.sleep(PAUSE_POLL_MS, signal);
  }

  /**
   * Runs `work`, which may close or move the log, and opens the log again. The replica is reported
   * as failed first. The controller then moves its leadership away and forgets its directory, so it
   * does not count on the replica if either drive is missing after a crash.
   */
  async pause(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    while (!this.#isIdle(signal)) await this.#ports.timers.sleep(PAUSE_POLL_MS, signal);
    this.#inheritedEpoch = Math.max(this.#inheritedEpoch, this.#assignment.state.leaderEpoch);
    this.#dropRole("NOT_LEADER_OR_FOLLOWER");
    this.#log = undefined;
    this.#owner.onPaused(this);
    const done = (async (): Promise<void> => {
      await this.#raisingStart;
      while (this.#hasKnownDirectory()) {
        if (this.#closed) throw new OttlaError("REPLICA_NOT_AVAILABLE", "the replica was closed");
        await this.#ports.timers.sleep(PAUSE_POLL_MS, signal);
      }
      await work();
    })();
    this.#run(() => done.catch(() => undefined));
    await done;
  }

  #isIdle(signal: AbortSignal): boolean {
    signal.throwIfAborted();
    if (this.#closed || this.#offline) {
      throw new OttlaError("REPLICA_NOT_AVAILABLE", "the replica is offline or was removed");
    }
    const isReported = this.#hasKnownDirectory() || this.waitsForSpace;
    return !this.#working && !this.lossUnreported && isReported;
  }

  #hasKnownDirectory(): boolean {
    const { directories, replicas } = this.#assignment.state;
    return directories[replicas.indexOf(this.#owner.self)] !== "";
  }

  /** Drops the role and releases the log. With `remove`, it also deletes the log's data. */
  async close(options: { readonly remove: boolean; readonly error: ErrorCode }): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#dropRole(options.error);
    this.#announceOpened();
    this.#abort.abort(REPLICA_CLOSED);
    this.#tier.close();
    await this.#work;
    await this.#raisingStart;
    this.#log = undefined;
    if (options.remove) await this.#owner.logs.delete(this.name);
  }

  /**
   * Rolls and deletes segments according to the topic's retention, and expires producers that have
   * been idle since `producersIdleSinceMs`. Does nothing while the replica is offline or in an
   * exclusive operation.
   */
  async applyRetention(nowMs: number, producersIdleSinceMs: number): Promise<void> {
    const log = this.#log;
    if (log === undefined || this.#working) return;
    log.producers.expire(producersIdleSinceMs);
    const before = log.logStartOffset;
    await this.#retain(log, nowMs, 0);
    if (log.logStartOffset > before) this.#onLogStartRaised();
  }

  /** Deletes the local records of a tiered topic that the store holds and local retention has expired. */
  async applyLocalRetention(nowMs: number): Promise<void> {
    const log = this.#log;
    if (log === undefined || this.#working) return;
    const confirmedEnd = await this.#tier.confirm(log, this.#leader !== undefined);
    if (confirmedEnd === 0 || this.#log !== log || this.#working || this.#closed) return;
    const before = log.logStartOffset;
    await this.#retain(log, nowMs, confirmedEnd);
    if (log.logStartOffset > before) this.#onLogStartRaised();
  }

  #retain(log: PartitionLog, nowMs: number, confirmedEnd: Offset): Promise<void> {
    const isHeld = this.#isRetentionHeld(log);
    const highWatermark = Math.min(this.highWatermark, log.compaction.heldFrom());
    const at = { nowMs, confirmedEnd, isHeld, highWatermark };
    return this.#tier.applyRetention(log, this.#assignment.config, at);
  }

  #isRetentionHeld({ isDiskFull }: PartitionLog): boolean {
    const { clock, objects } = this.#ports;
    if (objects === undefined) return false;
    // A follower's metadata may be too old to show a backup, so it only follows the leader's log start.
    if (this.#leader === undefined && this.#tier.committed() === undefined) return !isDiskFull;
    const backupId = this.#owner.runningBackupOf(this.name.topic);
    return this.#retentionHold.isHeld(backupId, isDiskFull, clock.monotonicMs());
  }

  #onLogStartRaised(): void {
    this.#leader?.onLogStartRaised();
    // The follower reports its new log start now. A later frame with the leader's log start would
    // change nothing and trigger no report, so the leader would wait in vain.
    if (this.#follower !== undefined) this.#owner.onFollowerDurable(this.#follower);
  }

  /**
   * Opens the log, retrying with backoff until it succeeds or the host is closed. It then takes a
   * role, which may start the next exclusive operation, so it must not be the work of a `#run`.
   */
  async #open(after: Promise<void>, opened: () => void): Promise<void> {
    await after;
    let retriesCount = 0;
    const sinceMs = this.#ports.clock.monotonicMs();
    while (!this.#closed) {
      try {
        const inheritedBelow = this.#owner.inheritedProducersBelow(this.name.topic);
        // The callback runs when the attempt fails. On a bad disk that takes long, and the leader
        // may be gone by then.
        const log = await this.#owner.logs.open(
          this.name,
          this.#assignment.config,
          () => this.#isDispensable(this.#ports.clock.monotonicMs() - sinceMs),
          inheritedBelow,
        );
        // An empty log of release 0.5.0 or earlier has no stored bound.
        log.producers.inherit(inheritedBelow);
        this.#adopt(log);
        opened();
        return;
      } catch (thrown) {
        this.#setOffline(toOttlaError(thrown));
        opened();
      }
      const pauseMs = exponentialBackoffMs(REOPEN_BACKOFF, retriesCount++);
      await this.#ports.timers.sleep(pauseMs, this.#abort.signal).catch(() => undefined);
    }
    opened();
  }

  /**
   * Whether the local log may be discarded and copied again from the leader.
   *
   * An ISR or ELR member must keep its log. It could be elected before the controller learns of the
   * loss, and it may hold the last copy of acknowledged records. The same holds for a replica in
   * `failed`, which is listed there because the ISR has been too small since. That replica keeps
   * its log for a while because a disk error may be transient, unless the log is known to be
   * damaged.
   */
  #isDispensable(unreadableMs: number): boolean {
    const { leader, isr, elr, failed = [] } = this.#assignment.state;
    const { logs, self } = this.#owner;
    const mayBeTransient = failed.includes(self) && !logs.isLost(this.name);
    if (mayBeTransient && unreadableMs < NEEDED_LOG_KEPT_MS) return false;
    return leader !== NONE && leader !== self && !isr.includes(self) && !elr.includes(self);
  }

  #adopt(log: PartitionLog): void {
    if (this.#closed) return;
    this.#log = log;
    log.compaction.heldFrom = () =>
      heldFrom(this.#owner.topicOf(this.name), this.name.partition, log);
    log.configure(this.#assignment.config);
    this.#highWatermark = Math.max(
      log.logStartOffset,
      Math.min(log.savedHighWatermark, log.durableEndOffset),
    );
    log.onDurable = () => {
      if (this.#log === log) this.#onDurable();
    };
    log.onFailure = (error) => {
      if (this.#log === log) this.#onFailure(error);
    };
    this.#working = false;
    this.#offline = false;
    this.#leadsFromIndex = this.#owner.logs.isLost(this.name) ? Number.POSITIVE_INFINITY : 0;
    this.#owner.onOnline(this);
    this.#reconcile();
  }

  #onDurable(): void {
    if (this.#leader !== undefined) this.#leader.onDurable();
    else if (this.#follower !== undefined) {
      this.#follower.advance();
      this.#owner.onFollowerDurable(this.#follower);
    }
  }

  /**
   * Recent appends may be lost, so the replica leads again only once reopened, in a newer epoch.
   */
  #onFailure(error: OttlaError): void {
    this.#inheritedEpoch = Math.max(this.#inheritedEpoch, this.#assignment.state.leaderEpoch);
    this.#dropRole("KAFKA_STORAGE_ERROR");
    this.#log = undefined;
    this.#setOffline(error);
    if (this.#closed || this.#working) return;
    this.#run(() =>
      this.#ports.timers.sleep(REOPEN_BACKOFF.firstMs, this.#abort.signal).catch(() => undefined),
    );
  }

  /**
   * The stored data is intact and readable, so the log stays open. The replica still leaves the
   * ISR: a leader that cannot append must be replaced, and a follower must not block the high
   * watermark until the lag timeout. The last ISR member stays, because no other replica has the
   * data.
   */
  #onDiskFull(): void {
    const { isr } = this.#assignment.state;
    const nowMs = this.#ports.clock.monotonicMs();
    if (isr.length < 2 || !isr.includes(this.#owner.self)) return;
    if (nowMs - this.#diskFullReportedMs < DISK_FULL_REPORT_INTERVAL_MS) return;
    this.#diskFullReportedMs = nowMs;
    this.#owner.onDiskFull(this);
  }

  #setOffline(error: OttlaError): void {
    if (this.#closed) return;
    const first = !this.#offline;
    this.#offline = true;
    if (first) this.#owner.onOffline(this, error);
    this.#announceOpened();
  }

  #announceOpened(): void {
    if (this.onOpened.size === 0) return;
    void Promise.resolve().then(() => {
      if (this.isOpening) return;
      const listeners = [...this.onOpened];
      this.onOpened.clear();
      for (const listener of listeners) listener();
    });
  }

  /** Takes the role that the metadata assigns, if the log's state allows it. */
  #reconcile(): void {
    this.#announceOpened();
    const log = this.#log;
    if (this.#closed || this.#working || log === undefined) return;
    const { state } = this.#assignment;
    const leads = state.leader === this.#owner.self;
    if (this.#leader !== undefined) {
      if (leads && this.#leader.leaderEpoch === state.leaderEpoch) {
        this.#leader.onMetadata(state, this.#assignment.config);
        return;
      }
      this.#dropRole("NOT_LEADER_OR_FOLLOWER");
    }
    if (this.#follower !== undefined) {
      const { leaderId, leaderEpoch } = this.#follower;
      if (leaderId === state.leader && leaderEpoch === state.leaderEpoch) return;
      this.#dropRole("NOT_LEADER_OR_FOLLOWER");
    }
    const rewindTo = rewindDue(this.#owner.topicOf(this.name), this.name.partition, log);
    if (rewindTo !== undefined) this.#rewind(log, rewindTo);
    else if (leads) this.#lead(log);
    else if (state.leader !== NONE) this.#followLeader(log);
  }

  /** Every replica does this itself, so that none can be elected with the removed records. */
  #rewind(log: PartitionLog, offset: Offset): void {
    const { topic, partition } = this.name;
    const fields = { topic, partition, offset, logEndOffset: log.logEndOffset };
    this.#ports.logger.info("rewinding the log to where the failover continues", fields);
    this.#run(async () => {
      try {
        await this.#raisingStart;
        await log.truncateTo(offset);
        if (this.#log === log)
          this.#highWatermark = Math.min(this.#highWatermark, log.logEndOffset);
      } catch (thrown) {
        if (this.#log === log) this.#onFailure(toOttlaError(thrown));
      }
    });
  }

  #lead(log: PartitionLog): void {
    const { state, config } = this.#assignment;
    if (state.leaderEpoch <= this.#inheritedEpoch) return;
    if (this.#owner.metadataIndex < this.#leadsFromIndex) return;
    if (state.leaderEpoch <= log.epochs.latest) {
      this.#ports.logger.error("cannot become leader: the log already has this or a later epoch", {
        topic: this.name.topic,
        partition: this.name.partition,
        leaderEpoch: state.leaderEpoch,
        logEpoch: log.epochs.latest,
      });
      return;
    }
    const elected = {
      name: this.name,
      log,
      leaderEpoch: state.leaderEpoch,
      // The saved one may lag, but an only replica has committed its whole log.
      highWatermark: state.replicas.length === 1 ? log.logEndOffset : this.#highWatermark,
      hasFollowed: this.#hasFollowed,
    };
    if (!this.#owner.mayLead({ ...elected, retry: () => this.#reconcile() })) return;
    if (this.#tier.mustRestart(log)) {
      this.#restartAtTieredEnd(log, () => this.#tier.leaderRestart());
      return;
    }
    assert(!this.#hasRole, "a replica drops its role before it leads");
    this.#leader = new LeaderReplica(this.#ports, {
      self: this.#owner.self,
      name: this.name,
      log,
      unifiedLog: new UnifiedLog(log, this.#tier),
      state,
      config,
      highWatermark: this.#highWatermark,
      lagTimeMaxMs: this.#owner.lagTimeMaxMs,
      onIsrDue: (replica) => this.#owner.onIsrDue(replica),
      onDiskFull: () => this.#onDiskFull(),
      onDeleted: () => this.#onLogStartRaised(),
    });
    const leader = this.#leader;
    this.#owner.onLeaderStarted(leader);
    const mark = this.#owner.topicOf(this.name)?.mirror;
    // A mirror gets its lost markers from the source again.
    if (isMirror(mark)) return;
    this.#writeLostMarkers(leader);
    if (mark !== undefined) this.#abortCopiedTransactions(leader);
  }

  /** Every leader of a promoted topic does this, because it may lack the markers of the one before. */
  #abortCopiedTransactions(leader: LeaderReplica): void {
    if (leader.closed) return;
    try {
      abortRetiredTransactions(this.#ports, leader);
    } catch (thrown) {
      const fields = { ...this.name, code: toOttlaError(thrown).code };
      this.#ports.logger.warn("could not abort the mirrored transactions; retrying", fields);
      this.#ports.timers.sleep(ABORT_RETRY_MS, this.#abort.signal).then(
        () => this.#abortCopiedTransactions(leader),
        () => undefined,
      );
    }
  }

  #writeLostMarkers(leader: LeaderReplica): void {
    const { endOffset: offset, markers } = this.#tier.committed() ?? {};
    // After a commit of release 0.3.0, only the footer has them.
    const lost = markers === undefined ? this.#restartedAt : { offset, markers };
    if (lost?.offset === undefined) return;
    // An older leader may have gone on without them.
    if (markers === undefined && lost.offset !== leader.log.logEndOffset) return;
    const { clock, codecs, logger } = this.#ports;
    try {
      for (const marker of unwrittenMarkers(leader.log, lost.offset, lost.markers)) {
        leader.append(buildMarker(marker, Math.floor(clock.wallMs()), codecs.crc32c));
      }
    } catch (thrown) {
      const fields = { ...this.name, code: toOttlaError(thrown).code };
      logger.warn("could not write the markers of tiered transactions", fields);
    }
  }

  #followLeader(log: PartitionLog): void {
    const { state } = this.#assignment;
    if (this.#tier.skipsTieredRecords(log, state.leaderEpoch)) {
      this.#restartAtTieredEnd(log, () => this.#tier.followerRestart(log.logEndOffset));
      return;
    }
    const follower = new FollowerReplica(this.#ports, {
      name: this.name,
      log,
      unifiedLog: new UnifiedLog(log, this.#tier),
      leaderId: state.leader,
      leaderEpoch: state.leaderEpoch,
      highWatermark: this.#highWatermark,
      mayLoseCommitted: () => this.#owner.mayLoseCommitted(this),
      onDiverged: () => this.#owner.onDiverged(this),
      divergesAt: () => this.#tier.divergesAt(log),
      isBeingAdded: () => this.#assignment.state.adding.includes(this.#owner.self),
      wasMirrored: () => this.#owner.topicOf(this.name)?.mirror !== undefined,
      deleteRetentionMs: () => this.#assignment.config.deleteRetentionMs,
      onChangeNeeded: (change) => this.#changeLog(follower, change),
      onLogStartDue: (offset) => this.#raiseLogStart(offset),
      onDiskFull: () => this.#onDiskFull(),
    });
    assert(!this.#hasRole, "a replica drops its role before it follows");
    this.#follower = follower;
    this.#owner.follow(follower);
  }

  #dropRole(error: ErrorCode): void {
    this.#highWatermark = this.highWatermark;
    const leader = this.#leader;
    const follower = this.#follower;
    this.#leader = undefined;
    this.#follower = undefined;
    leader?.close(error);
    if (follower === undefined) return;
    this.#hasFollowed ||= follower.hasHeardLeader;
    this.#owner.unfollow(follower);
    follower.close(error);
  }

  /** Truncates or resets the log. The fetcher has dropped the follower; it resumes afterwards. */
  #changeLog(follower: FollowerReplica, change: LogChange): void {
    if (this.#follower !== follower || change.action === "wait") return;
    const { log } = follower;
    this.#follower = undefined;
    follower.close("NOT_LEADER_OR_FOLLOWER");
    this.#ports.logger.info("truncating the log to match the leader", {
      topic: this.name.topic,
      partition: this.name.partition,
      action: change.action,
      offset: change.offset,
      logEndOffset: log.logEndOffset,
      leader: follower.leaderId,
      leaderEpoch: follower.leaderEpoch,
    });
    this.#run(async () => {
      try {
        await this.#raisingStart;
        if (change.action === "truncate") await log.truncateTo(change.offset);
        else {
          const skips = change.offset > log.logEndOffset && this.#tier.committed() !== undefined;
          const point =
            (skips ? await this.#tier.followerRestart(change.offset) : change) ?? change;
          await log.resetTo(point.offset, point.producers);
        }
        if (this.#log !== log) return;
        follower.onLogChanged();
        this.#highWatermark = follower.highWatermark;
      } catch (thrown) {
        // A failed log reports through `onFailure`. Any other error also takes the log offline.
        if (this.#log === log) this.#onFailure(toOttlaError(thrown));
      }
    });
  }

  #restartAtTieredEnd(log: PartitionLog, find: () => Promise<RestartPoint | undefined>): void {
    this.#run(async () => {
      try {
        await this.#raisingStart;
        const point = await find();
        if (point === undefined || this.#closed) return;
        const { topic, partition } = this.name;
        const { logStartOffset, logEndOffset } = log;
        const fields = { topic, partition, offset: point.offset, logStartOffset, logEndOffset };
        const level = logStartOffset < logEndOffset ? "warn" : "info";
        this.#ports.logger[level]("restarting the local log at the tiered end", fields);
        await log.resetTo(point.offset, point.producers);
        if (this.#log !== log) return;
        this.#restartedAt = point;
        this.#highWatermark = point.offset;
        log.saveHighWatermark(point.offset);
      } catch (thrown) {
        if (this.#log === log) this.#onFailure(toOttlaError(thrown));
      }
    });
  }

  /** Runs an exclusive log operation, reopens the log if necessary, and takes the assigned role. */
  #run(work: () => Promise<void>): void {
    assert(!this.#working, "one exclusive log operation at a time");
    assert(!this.#hasRole, "a replica has no role during an exclusive log operation");
    this.#working = true;
    this.#work = this.#orFatal(work().then(() => this.#resume()));
  }

  async #resume(): Promise<void> {
    if (this.#log === undefined) return this.#open(Promise.resolve(), () => undefined);
    this.#working = false;
    this.#reconcile();
  }

  #orFatal(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => this.#ports.fatal("a replica operation failed", error));
  }

  #raiseLogStart(offset: Offset): void {
    const log = this.#log;
    if (log === undefined || this.#raisingStart !== undefined) return;
    this.#raisingStart = log
      .raiseLogStart(offset)
      .catch((thrown: unknown) => {
        const { code, message } = toOttlaError(thrown);
        this.#ports.logger.warn("failed to advance the log start offset", { code, message });
      })
      .then(() => {
        this.#raisingStart = undefined;
        if (this.#log !== log) return;
        this.#follower?.advance();
        this.#onLogStartRaised();
      });
  }
}
