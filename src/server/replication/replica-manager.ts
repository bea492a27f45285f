/**
 * Creates and removes this broker's replicas and assigns their roles according to the metadata. It
 * starts only when the metadata contains this incarnation's registration, because earlier decisions
 * were made for a previous incarnation.
 */

import type { TopicConfig } from "../../core/config/topic-config.ts";
import { isBackupRunning } from "../../core/metadata/backups.ts";
import type { ControllerRequestName, ControllerRequests } from "../../core/metadata/commands.ts";
import { EMPTY_IMAGE, type MetadataImage, type TopicImage } from "../../core/metadata/image.ts";
import { predatesRewind } from "../../core/metadata/mirror-cuts.ts";
import { suspendedLimits } from "../../core/metadata/mirrors.ts";
import { isRecoveryBetween, isRecoveryBetweenEpochs } from "../../core/metadata/recoveries.ts";
import type { RemoteLog } from "../../core/metadata/remote-logs.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  type BrokerEpoch,
  type BrokerId,
  type IncarnationId,
  type LogIndex,
  NONE,
  type PartitionIndex,
  type ProducerId,
  partitionKey,
  type TopicId,
  type TopicPartition,
} from "../../core/model/ids.ts";
import type { SetAsideBroker, Wait } from "../../core/model/set-aside.ts";
import { dispensable } from "../../core/model/set-aside.ts";
import type { ReplicationDown, ReplicationUp } from "../../core/replica/messages.ts";
import { ProducerHistory } from "../../core/replica/producer-history.ts";
import { runningBackupOf } from "../../core/tier/backup-cut.ts";
import type { Timer } from "../../ports/clock.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { inParallel } from "../storage/in-parallel.ts";
import type { Logs, ReplicaName } from "../storage/log-api.ts";
import { ReplicationFetchers } from "./fetchers.ts";
import type { FollowerReplica } from "./follower-replica.ts";
import type { Lookup } from "./follower-stream.ts";
import { IsrProposals } from "./isr-proposals.ts";
import { JobThrottle } from "./job-throttle.ts";
import type { LeaderReplica } from "./leader-replica.ts";
import { isListed, ReplicationQuotas } from "./quotas.ts";
import type { ElectedReplica, RemoteTier } from "./remote-part.ts";
import { type Assignment, ReplicaHost, type ReplicaOwner } from "./replica-host.ts";
import { ReplicaReports } from "./replica-reports.ts";
import { type Outflow, ReplicationServer } from "./server.ts";

export interface ReplicaManagerOptions {
  readonly self: BrokerId;
  readonly incarnationId: IncarnationId;
  readonly logs: Logs;
  readonly tier: RemoteTier;
  readonly interBrokerListenerName: string;
  readonly lagTimeMaxMs: number;
  readonly retentionCheckIntervalMs: number;
  readonly producerIdExpirationMs: number;
  readonly brokerEpoch: () => BrokerEpoch;
  /** Whether the metadata has ever assigned a replica on disk to this broker. Default: true. */
  readonly wasAssigned?: (replica: TopicPartition) => boolean;
  /** The distance to another broker. Default: 0. */
  readonly roundTripMs?: (id: BrokerId) => number;
  readonly topicConfig: (image: MetadataImage, topic: string) => TopicConfig;
  /** `leader.` or `follower.replication.throttled.rate`, in bytes per second. */
  readonly replicationRate: (side: "leader" | "follower", brokerId: BrokerId) => number;
  readonly request: <Name extends ControllerRequestName>(
    name: Name,
    body: ControllerRequests[Name]["request"],
  ) => Promise<ControllerRequests[Name]["reply"]>;
  /** Called when every replica that was assigned at startup has opened or failed to open. */
  readonly onStarted: () => void;
  /** Called when a local replica becomes leader. Its own listeners learn when that ends. */
  readonly onLeaderStarted?: (leader: LeaderReplica) => void;
  readonly mayLead?: (replica: ElectedReplica) => boolean;
}

const ISR_CHECK_MS = 500;
/** After a change, complete ISRs are checked too for this long, because a proposal may have to wait. */
const ALL_ISRS_MS = 10_000;
const LAG_WARNING_MS = 15_000;
/** While a disk is full, a lower retention applies this soon, and failed deletions are retried. */
const FULL_DISK_CHECK_MS = 5_000;
const LOCAL_RETENTIONS_AT_ONCE_COUNT = 4;

/** A restore suspends retention and compaction, and a mirror its copied limits. Tiering goes on. */
function appliedConfig(image: MetadataImage, topic: TopicImage, config: TopicConfig): TopicConfig {
  if (topic.restoring) {
    const minCompactionLagMs = Number.MAX_SAFE_INTEGER;
    return { ...config, retentionMs: -1, retentionBytes: -1, minCompactionLagMs };
  }
  const suspended = suspendedLimits(image, topic.id);
  if (suspended.length === 0) return config;
  return {
    ...config,
    ...(suspended.includes("retention.ms") && { retentionMs: -1 }),
    ...(suspended.includes("retention.bytes") && { retentionBytes: -1 }),
  };
}

export class ReplicaManager implements ReplicaOwner {
  readonly self: BrokerId;
  readonly logs: Logs;
  readonly tier: RemoteTier;
  readonly lagTimeMaxMs: number;
  readonly #ports: Ports;
  readonly #options: ReplicaManagerOptions;
  /** The replicas of partitions that have no leader. Heartbeats report them, without a scan of all. */
  readonly leaderless = new Set<ReplicaHost>();
  readonly #hosts = new Map<TopicId, Map<PartitionIndex, ReplicaHost>>();
  /** Includes replicas that have recovered or were removed since `divergedCount` was last read. */
  readonly #diverged = new Set<ReplicaHost>();
  /** The unknown replicas that were logged. */
  readonly #keptStrays = new Set<string>();
  readonly #removals = new Map<string, Promise<void>>();
  /** The replicas whose directory is not reported until their disk has space. */
  readonly #waitingForSpace = new Set<ReplicaHost>();
  readonly #fetchers: ReplicationFetchers;
  readonly #server: ReplicationServer;
  readonly #proposals: IsrProposals;
  readonly #reports: ReplicaReports;
  readonly #timers: Timer[] = [];
  #image: MetadataImage | undefined;
  #producerHistory = new ProducerHistory(EMPTY_IMAGE);
  /** The number of throttling leaders per follower, cached for the image in `#throttledOf`. */
  readonly #throttledLeaders = new Map<BrokerId, number>();
  #throttledOf: MetadataImage | undefined;
  readonly #jobThrottle = new JobThrottle();
  #slow: ReadonlySet<BrokerId> = new Set();
  #lastCheckMs = 0;
  #checked: { readonly image?: MetadataImage | undefined; readonly untilMs: number } = {
    untilMs: 0,
  };
  /** The last retention check fell into a backup, and is repeated when that ends. */
  #isRetentionPostponed = false;
  #retaining = false;
  #retainingLocally = false;
  #closed = false;

  constructor(ports: Ports, options: ReplicaManagerOptions) {
    this.#ports = ports;
    this.#options = options;
    this.self = options.self;
    this.logs = options.logs;
    this.tier = options.tier;
    this.lagTimeMaxMs = options.lagTimeMaxMs;
    const { self, interBrokerListenerName, brokerEpoch, request } = options;
    this.#fetchers = new ReplicationFetchers(ports, { self, interBrokerListenerName });
    this.#server = new ReplicationServer(ports, {
      image: () => this.#image,
      lookup: (partition) => this.#lookup(partition),
      quotas: new ReplicationQuotas(ports, {
        self,
        leaderRate: () => options.replicationRate("leader", self),
        followerShare: (follower) =>
          options.replicationRate("follower", follower) / this.#throttledLeadersOf(follower),
        jobRates: (partition, follower) =>
          this.#jobThrottle.ratesOf(this.#image, partition, follower),
      }),
    });
    this.#proposals = new IsrProposals(ports, {
      self,
      brokerEpoch,
      epochOf: (id) => this.#isrEpochOf(id),
      slow: (isr) => dispensable(this.#slow, isr, (id) => this.#image?.brokers.get(id)?.rack),
      roundTripMs: options.roundTripMs,
      send: (body) => request("alter-partition", body),
      onFenced: (leader) => this.get(leader.name.topicId, leader.name.partition)?.resign(leader),
    });
    this.#reports = new ReplicaReports(ports, {
      self,
      brokerEpoch,
      request,
      onLossReported: ({ topicId, partition }, index) =>
        this.get(topicId, partition)?.onLossReported(index),
    });
  }

  get(topicId: TopicId, partition: PartitionIndex): ReplicaHost | undefined {
    return this.#hosts.get(topicId)?.get(partition);
  }

  *hosts(): IterableIterator<ReplicaHost> {
    for (const partitions of this.#hosts.values()) yield* partitions.values();
  }

  hostsOf(topicId: TopicId): readonly ReplicaHost[] {
    return [...(this.#hosts.get(topicId)?.values() ?? [])];
  }

  /** The followers that have committed records which their leader lacks. */
  get divergedCount(): number {
    for (const host of this.#diverged) {
      const isHosted = this.get(host.name.topicId, host.name.partition) === host;
      if (!isHosted || !host.follower?.isDiverged) this.#diverged.delete(host);
    }
    return this.#diverged.size;
  }

  /** Whether any replica has failed without the controller knowing yet. */
  get hasUnreportedFailures(): boolean {
    return this.#reports.hasUnreportedFailures;
  }

  /** Returns the leaders that this broker follows and whose stream has just broken. */
  justLostLeaders(): ReadonlySet<BrokerId> {
    return this.#fetchers.justLost();
  }

  get outflow(): Outflow {
    return this.#server.outflow;
  }

  fetchBrokenSinceMs(leaderId: BrokerId): number | undefined {
    return this.#fetchers.brokenSinceMs(leaderId);
  }

  /** The longest wait for each broker since the last call, in the partitions that this one leads. */
  takeWaits(): readonly Wait[] {
    const nowMs = this.#ports.clock.monotonicMs();
    const longest = new Map<BrokerId, Wait>();
    for (const { leader } of this.hosts()) {
      for (const wait of leader?.takeWaits(nowMs, this.#slow) ?? []) {
        const { brokerId, cause, waitMs, usualMs } = longest.get(wait.brokerId) ?? wait;
        longest.set(brokerId, {
          brokerId,
          cause,
          waitMs: Math.max(waitMs, wait.waitMs),
          usualMs: Math.max(usualMs, wait.usualMs),
        });
      }
    }
    return [...longest.values()];
  }

  /** An unreachable broker that can still fetch delays nothing, so it stays in the ISRs. */
  onSetAside(brokers: readonly SetAsideBroker[]): void {
    const slow = brokers.filter(({ cause }) => cause !== "unreachable");
    this.#slow = new Set(slow.map(({ brokerId }) => brokerId));
  }

  /** Accepts a replication stream from a follower. */
  accept(stream: PeerStream<ReplicationDown, ReplicationUp>): void {
    this.#server.accept(stream);
  }

  onMetadata(image: MetadataImage): void {
    if (this.#closed) return;
    const before = this.#image;
    if (before === undefined) {
      if (image.brokers.get(this.self)?.incarnationId !== this.#options.incarnationId) return;
      this.#begin(image);
      return;
    }
    if (isRecoveryBetween(before, image)) {
      // The new image may lack topics that were never deleted, and roles cannot move backwards.
      const message = "the cluster was recovered while this broker ran; start the broker again";
      this.#ports.fatal(message, new OttlaError("STALE_BROKER_EPOCH", message));
      return;
    }
    this.#image = image;
    this.#producerHistory.onMetadata(before, image);
    if (image.topics !== before.topics) {
      for (const topicId of [...this.#hosts.keys()]) {
        const topic = image.topics.get(topicId);
        if (topic?.partitions !== before.topics.get(topicId)?.partitions)
          this.#removeUnassigned(topicId, topic);
      }
    }
    // Unchanged partitions are the same array from image to image, also after a mirror's progress.
    const all = image.configs !== before.configs;
    if (all || image.topics !== before.topics) {
      for (const topic of image.topics.values()) {
        const old = before.topics.get(topic.id);
        if (
          all ||
          old?.partitions !== topic.partitions ||
          (old !== topic &&
            suspendedLimits(before, topic.id).join() !== suspendedLimits(image, topic.id).join())
        )
          this.#sync(topic, NONE);
      }
    }
    if (image.remoteLogs !== before.remoteLogs) {
      for (const [topicId, hosts] of this.#hosts) {
        if (image.remoteLogs.get(topicId) === before.remoteLogs.get(topicId)) continue;
        for (const host of hosts.values()) host.onRemoteLogChanged();
      }
    }
    this.#fetchers.onMetadata(image);
    if (this.#isRetentionPostponed && !isBackupRunning(image)) this.#startRetention();
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const timer of this.#timers) timer.cancel();
    this.#proposals.close();
    this.#reports.close();
    this.#server.close();
    this.tier.close();
    const hosts = [...this.hosts()];
    this.#hosts.clear();
    this.leaderless.clear();
    await Promise.all(
      hosts.map((host) => host.close({ remove: false, error: "NOT_LEADER_OR_FOLLOWER" })),
    );
    this.#fetchers.close();
    await Promise.all(this.#removals.values());
  }

  // ---- ReplicaOwner ----

  runningBackupOf(topic: string): string | undefined {
    return this.#image && runningBackupOf(this.#image, topic);
  }

  topicOf({ topicId }: TopicPartition): TopicImage | undefined {
    return this.#image?.topics.get(topicId);
  }

  tieredLogOf({ topicId, partition }: TopicPartition): RemoteLog | undefined {
    const log = this.#image?.remoteLogs.get(topicId)?.get(partition);
    return log?.tiered === true ? log : undefined;
  }

  follow(replica: FollowerReplica): void {
    this.#fetchers.add(replica);
  }

  unfollow(replica: FollowerReplica): void {
    this.#fetchers.remove(replica);
  }

  onFollowerDurable(replica: FollowerReplica): void {
    this.#fetchers.onDurable(replica);
  }

  mayLead(replica: ElectedReplica): boolean {
    return this.#options.mayLead?.(replica) ?? true;
  }

  onLeaderStarted(replica: LeaderReplica): void {
    replica.log.producers.boundLostIds(
      this.#producerHistory.lostBelow(replica.config.flushMessages === 1),
      this.#image?.nextProducerId ?? 0,
    );
    this.#server.onLeaderStarted(replica.name);
    this.#options.onLeaderStarted?.(replica);
  }

  onIsrDue(replica: LeaderReplica): void {
    this.#proposals.check(replica);
  }

  inheritedProducersBelow(topic: string): ProducerId {
    return this.#producerHistory.inheritedBelow(topic);
  }

  onOnline(host: ReplicaHost): void {
    this.#reportDirectory(host);
  }

  onOffline(host: ReplicaHost, error: OttlaError): void {
    const { topic, partition } = host.name;
    this.#ports.meter.count("ottla_storage_errors_total", {}, 1);
    this.#ports.logger.error("a storage error took a replica offline", {
      topic,
      partition,
      code: error.code,
      cause: error.message,
    });
    this.#reports.failed(host.name);
  }

  onDiskFull(host: ReplicaHost): void {
    const { topic, partition } = host.name;
    this.#ports.logger.warn("replica is leaving the ISR because its disk is full", {
      topic,
      partition,
    });
    this.#reports.failed(host.name);
  }

  onPaused(host: ReplicaHost): void {
    this.#reports.failed(host.name);
  }

  onDiverged(host: ReplicaHost): void {
    this.#diverged.add(host);
  }

  mayLoseCommitted(host: ReplicaHost): boolean {
    const { config, state } = host.assignment;
    // A mirror's batches have the source's epochs, which may be far below its own.
    const epoch = Math.max(
      host.log?.epochs.latest ?? NONE,
      this.topicOf(host.name)?.mirror?.ownEpoch ?? NONE,
    );
    // A broker that returns after a recovery may hold the only copy of what the survivor lacked.
    if (isRecoveryBetweenEpochs(epoch, state.leaderEpoch)) {
      return config.uncleanLeaderElectionEnable;
    }
    // A replica that was down for two rewinds knows only the offset of the second.
    if (host.log && predatesRewind(this.topicOf(host.name), host.log)) return true;
    const unclean = (this.#image?.uncleanElectionsCount ?? 0) > 0;
    return unclean || config.uncleanLeaderElectionEnable || config.flushMessages !== 1;
  }

  /** Handles the first image that contains this incarnation's registration. */
  #begin(image: MetadataImage): void {
    this.#image = image;
    this.#producerHistory = new ProducerHistory(image);
    this.#fetchers.onMetadata(image);
    for (const topic of image.topics.values()) this.#sync(topic, undefined);
    this.#removeStrays();
    const { retentionCheckIntervalMs } = this.#options;
    this.#lastCheckMs = this.#ports.clock.monotonicMs();
    this.#timers.push(
      this.#ports.timers.every(ISR_CHECK_MS, () => this.#checkIsrs()),
      this.#ports.timers.every(LAG_WARNING_MS, () => this.#warnOfLag()),
      this.#ports.timers.every(retentionCheckIntervalMs, () => this.#startRetention()),
      this.#ports.timers.every(FULL_DISK_CHECK_MS, () => this.#checkFullDisks()),
    );
    Promise.all([...this.hosts()].map((host) => host.firstOpened))
      .then(() => this.#options.onStarted())
      .catch((error: unknown) => this.#ports.fatal("failed to start replicas", error));
  }

  /**
   * Updates a topic's hosts to match its image. If `inherited` is undefined, the image's leader
   * epochs belong to a previous incarnation. No epoch meant for this incarnation is skipped,
   * because the controller elects a broker only after its heartbeats show that it has applied its
   * own registration.
   */
  #sync(topic: TopicImage, inherited: typeof NONE | undefined): void {
    const image = this.#image as MetadataImage;
    let config: TopicConfig | undefined;
    for (const [partition, state] of topic.partitions.entries()) {
      if (!state.replicas.includes(this.self)) continue;
      config ??= appliedConfig(image, topic, this.#options.topicConfig(image, topic.name));
      const assignment: Assignment = { state, config };
      const host = this.get(topic.id, partition);
      if (host !== undefined) {
        host.assign(assignment);
        this.#noteLeader(host);
        this.#reportDirectory(host);
        continue;
      }
      const name: ReplicaName = { topicId: topic.id, topic: topic.name, partition };
      const after = this.#removals.get(partitionKey(topic.id, partition)) ?? Promise.resolve();
      const inheritedEpoch = inherited ?? state.leaderEpoch;
      const created = new ReplicaHost(this.#ports, this, {
        name,
        assignment,
        inheritedEpoch,
        after,
      });
      const partitions = this.#hosts.get(topic.id) ?? new Map<PartitionIndex, ReplicaHost>();
      partitions.set(partition, created);
      this.#hosts.set(topic.id, partitions);
      this.#noteLeader(created);
    }
  }

  #noteLeader(host: ReplicaHost): void {
    if (host.assignment.state.leader === NONE) this.leaderless.add(host);
    else this.leaderless.delete(host);
  }

  get metadataIndex(): LogIndex {
    return this.#image?.index ?? 0;
  }

  /** The controller clears the directory of a failed replica, so it must be reported again. */
  #reportDirectory(host: ReplicaHost): void {
    const { log, name, assignment, lossUnreported: lost } = host;
    if (log === undefined) return;
    if (host.waitsForSpace) {
      this.#waitingForSpace.add(host);
      return;
    }
    const directoryId = this.logs.directoryOf(name);
    const { replicas, directories } = assignment.state;
    const known = directories[replicas.indexOf(this.self)];
    if (directoryId !== undefined && (directoryId !== known || lost)) {
      this.#reports.assigned(name, { directoryId, lost });
    }
  }

  #removeUnassigned(topicId: TopicId, topic: TopicImage | undefined): void {
    const partitions = this.#hosts.get(topicId);
    for (const [partition, host] of partitions ?? []) {
      if (topic?.partitions[partition]?.replicas.includes(this.self) === true) continue;
      partitions?.delete(partition);
      this.leaderless.delete(host);
      const error = topic === undefined ? "UNKNOWN_TOPIC_OR_PARTITION" : "NOT_LEADER_OR_FOLLOWER";
      const remove = this.#options.wasAssigned?.(host.name) !== false;
      this.#remove(host.name, host.close({ remove, error }));
    }
    if (partitions?.size === 0) this.#hosts.delete(topicId);
  }

  /** Deletes logs that were unassigned while this broker was down, or whose deletion failed. */
  #removeStrays(): void {
    for (const name of this.logs.replicas) {
      const { topic, partition, topicId } = name;
      if (this.get(topicId, partition) !== undefined) continue;
      if (this.#removals.has(partitionKey(topicId, partition))) continue;
      if (this.#options.wasAssigned?.(name) === false) {
        if (this.#keptStrays.has(partitionKey(topicId, partition))) continue;
        this.#keptStrays.add(partitionKey(topicId, partition));
        this.#ports.logger.warn("keeping a replica that the metadata does not know", {
          topic,
          partition,
          topicId,
          directory: this.logs.pathOf(name),
        });
        continue;
      }
      this.#ports.logger.info("deleting a replica that is not assigned to this broker", {
        topic,
        partition,
        topicId,
      });
      this.#remove(name, this.logs.delete(name));
    }
  }

  #remove({ topicId, partition }: TopicPartition, removal: Promise<void>): void {
    const key = partitionKey(topicId, partition);
    const settled = removal
      .catch((thrown: unknown) => {
        // The log is now a stray, so `#removeStrays` will retry.
        const { code, message } = toOttlaError(thrown);
        this.#ports.logger.warn("failed to delete a replica", { key, code, message });
      })
      .then(() => {
        if (this.#removals.get(key) === settled) this.#removals.delete(key);
      });
    this.#removals.set(key, settled);
  }

  /** Counts the leaders that throttle their traffic to the follower. Returns at least 1. */
  #throttledLeadersOf(follower: BrokerId): number {
    const image = this.#image;
    if (image === undefined) return 1;
    if (this.#throttledOf !== image) {
      this.#throttledOf = image;
      this.#throttledLeaders.clear();
    }
    const known = this.#throttledLeaders.get(follower);
    if (known !== undefined) return known;
    const leaders = new Set<BrokerId>();
    for (const topic of image.topics.values()) {
      const { throttledReplicas } = this.#options.topicConfig(image, topic.name);
      if (throttledReplicas.follower.length === 0) continue;
      for (const [partition, { isr, leader, replicas }] of topic.partitions.entries()) {
        const building = replicas.includes(follower) && !isr.includes(follower) && leader !== NONE;
        if (building && isListed(throttledReplicas.follower, partition, follower)) {
          leaders.add(leader);
        }
      }
    }
    const count = Math.max(1, leaders.size);
    this.#throttledLeaders.set(follower, count);
    return count;
  }

  #lookup({ topicId, partition }: TopicPartition): Lookup {
    const host = this.get(topicId, partition);
    const state = this.#image?.topics.get(topicId)?.partitions[partition];
    return {
      leader: host?.leader,
      leaderEpoch: state?.leaderEpoch ?? NONE,
      ownEpoch: this.topicOf({ topicId, partition })?.mirror?.ownEpoch,
      isReplica: (id) => state?.replicas.includes(id) === true,
    };
  }

  #isrEpochOf(id: BrokerId): BrokerEpoch | undefined {
    const broker = this.#image?.brokers.get(id);
    if (broker === undefined || broker.fenced || broker.inControlledShutdown) return undefined;
    return broker.epoch;
  }

  #checkIsrs(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    // After a process stall, timers fire before the followers' progress is read. The check is
    // skipped so that the stall does not count as follower lag.
    const stalled = nowMs - this.#lastCheckMs > 2 * ISR_CHECK_MS;
    this.#lastCheckMs = nowMs;
    if (stalled) return;
    // Only the metadata and the brokers that are set aside can change a complete ISR.
    if (this.#image !== this.#checked.image || this.#slow.size > 0) {
      this.#checked = { image: this.#image, untilMs: nowMs + ALL_ISRS_MS };
    }
    const checksAll = nowMs <= this.#checked.untilMs;
    for (const { leader, assignment } of this.hosts()) {
      if (leader === undefined || assignment.state.replicas.length === 1) continue;
      if (checksAll || !leader.isComplete) this.#proposals.check(leader);
    }
  }

  /** A lagging follower that the ISR needs causes no ISR change, so nothing else would name it. */
  #warnOfLag(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const counts = new Map<BrokerId, number>();
    for (const { leader } of this.hosts()) {
      for (const id of leader?.laggingMembers(nowMs) ?? [])
        counts.set(id, (counts.get(id) ?? 0) + 1);
    }
    for (const [broker, partitionsCount] of counts) {
      this.#ports.logger.warn("writes are waiting for a lagging follower", {
        broker,
        partitionsCount,
      });
    }
  }

  #checkFullDisks(): void {
    if (this.logs.fullDirectories.length > 0) this.#startRetention();
    const waiting = [...this.#waitingForSpace];
    this.#waitingForSpace.clear();
    for (const host of waiting) this.#reportDirectory(host);
  }

  #startRetention(): void {
    this.#removeStrays();
    this.#startLocalRetention();
    if (this.#retaining) return;
    this.#isRetentionPostponed = this.#image !== undefined && isBackupRunning(this.#image);
    this.#retaining = true;
    this.#retain()
      .finally(() => {
        this.#retaining = false;
      })
      .catch((error: unknown) => this.#ports.fatal("retention failed", error));
  }

  /** It has its own loop, so that a slow store does not delay the retention of other topics. */
  #startLocalRetention(): void {
    if (this.#retainingLocally || this.#image?.remoteLogs.size === 0) return;
    this.#retainingLocally = true;
    const hosts = [...this.hosts()].filter(({ name }) => this.tieredLogOf(name) !== undefined);
    inParallel(hosts, LOCAL_RETENTIONS_AT_ONCE_COUNT, async (host) => {
      if (this.#closed) return;
      await host.applyLocalRetention(this.#retentionTimeMs()).catch((thrown: unknown) => {
        // A failed read of the store is counted and logged already.
        if (!toOttlaError(thrown).code.startsWith("REMOTE_")) this.#onRetentionFailed(host, thrown);
      });
    })
      .finally(() => {
        this.#retainingLocally = false;
      })
      .catch((error: unknown) => this.#ports.fatal("retention failed", error));
  }

  #onRetentionFailed({ name: { topic, partition } }: ReplicaHost, thrown: unknown): void {
    const { code, message } = toOttlaError(thrown);
    // The replica was deleted or moved meanwhile.
    if (code === "CLOSED") return;
    this.#ports.logger.warn("failed to apply retention", { topic, partition, code, message });
  }

  /** At time 0 nothing is old, and retention by size still protects the disk. */
  #retentionTimeMs(): number {
    const { clock } = this.#ports;
    return clock.isUnconfirmed ? 0 : clock.wallMs();
  }

  async #retain(): Promise<void> {
    for (const host of [...this.hosts()]) {
      if (this.#closed) return;
      const nowMs = this.#retentionTimeMs();
      try {
        await host.applyRetention(nowMs, nowMs - this.#options.producerIdExpirationMs);
      } catch (thrown) {
        this.#onRetentionFailed(host, thrown);
      }
    }
  }
}
