/**
 * The components of a broker, and the order in which they start and stop: logs, metadata log,
 * controller, controller session, replicas and the internal listener.
 */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { type NodeProfile, profileOf } from "../../core/config/node-profile.ts";
import { hasOnlyRole } from "../../core/config/roles.ts";
import {
  checkPeerAuthentication,
  supportedLevelsOf,
} from "../../core/config/security/peer-authentication.ts";
import { removedIdsOf } from "../../core/config/security/removed-brokers.ts";
import { configNumber } from "../../core/config/values.ts";
import { labelsOf } from "../../core/metadata/broker-labels.ts";
import type { RegisterBroker } from "../../core/metadata/commands.ts";
import { awaitsStandIn } from "../../core/metadata/decide/brokers/controlled-shutdown.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { configResource, MIN_INSYNC_REPLICAS } from "../../core/metadata/image-configs.ts";
import type { LogEnd } from "../../core/metadata/log-ends.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { ClusterId, IncarnationId } from "../../core/model/ids.ts";
import { NONE, uuidFrom } from "../../core/model/ids.ts";
import type { SetAsideBroker } from "../../core/model/set-aside.ts";
import { SLOW } from "../../core/model/slow-brokers.ts";
import type { PeerAddress, PeerHandlers, PeerListener } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { Controller } from "../controller/controller.ts";
import type { LeaderLookup } from "../coordinator/groups/answer-offsets.ts";
import { serveOffsets } from "../coordinator/groups/answer-offsets.ts";
import { Configs } from "../operations/admin/configs.ts";
import { describeLogDirectories } from "../operations/admin/descriptions.ts";
import { ReplicaMoves } from "../operations/admin/replica-moves.ts";
import { MetadataBarrier } from "../operations/metadata-barrier.ts";
import type { AgreedTimeFile } from "../quorum/agreed-time-file.ts";
import { ControllerSession, type ControllerSessionOptions } from "../quorum/controller-session.ts";
import type { MetadataLoader } from "../quorum/metadata-loader.ts";
import type { RaftDriver } from "../quorum/raft-driver.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import { logEndsOf } from "../replication/log-ends.ts";
import type { ElectedReplica } from "../replication/remote-part.ts";
import { ReplicaManager } from "../replication/replica-manager.ts";
import { DEFAULT_LOG_CLEANER_CONFIG } from "../storage/cleaner/log-cleaner.ts";
import { LOWEST_FORMAT_VERSION } from "../storage/directory/meta.ts";
import { forgetLosses } from "../storage/directory/unreported-losses.ts";
import { LevelLogs } from "../storage/manager/level-logs.ts";
import { RemoteReader } from "../tiering/read/remote-reader.ts";
import { DiskWatch } from "./disk-watch.ts";
import {
  advertisedEndpoints,
  internalListener,
  missingAddress,
  ownAddressState,
} from "./endpoints.ts";
import { type BrokerPorts, type OpenedMetadata, openMetadata } from "./open-metadata.ts";
import { PeerWatch } from "./peer-watch.ts";
import { LogScrubber } from "./scrub/log-scrubber.ts";
import { storageReporter } from "./storage-reporter.ts";
import { VoterDiscovery, warnOfListedVoters, withOnlyVoter } from "./voter-discovery.ts";

/** How long a stopping Raft leader waits for a successor. */
const TRANSFER_MS = 500;
/** How long a stopping voter waits for a broker that is set aside to take its place in the ISRs. */
const STAND_IN_MS = 5_000;
/** How long a stopping broker waits to be fenced. Otherwise, its closed session gets it fenced. */
const FENCING_MS = 1_000;
/** Each wait in a stop polls this many times at most. */
const POLLS_COUNT = 50;

interface Opened extends OpenedMetadata {
  readonly config: BrokerConfig;
  readonly incarnationId: IncarnationId;
  readonly logs: LevelLogs;
}

export class Lifecycle {
  readonly config: BrokerConfig;
  readonly configs: Configs;
  readonly incarnationId: IncarnationId;
  readonly logs: LevelLogs;
  readonly loader: MetadataLoader;
  readonly metadataLog: RaftDriver;
  readonly session: ControllerSession;
  readonly barrier: MetadataBarrier;
  readonly replicas: ReplicaManager;
  readonly moves: ReplicaMoves;
  readonly leaderHere: LeaderLookup = (topicId, partition) =>
    this.replicas.get(topicId, partition)?.leader;
  /** Called when a replica here begins to lead. */
  onLeaderStarted: (leader: LeaderReplica) => void = () => undefined;
  /** Awaited in a graceful shutdown, after the leaders have moved and before the replicas close. */
  onHandover: () => Promise<void> = () => Promise.resolve();
  mayLead: (replica: ElectedReplica) => boolean = () => true;
  /** Until this is set, streams are closed, and their senders retry. */
  onTransactionsStream: PeerHandlers["transactions"] = (stream) => stream.close();
  onSharesStream: PeerHandlers["shares"] = (stream) => stream.close();
  onQueuesStream: PeerHandlers["queues"] = (stream) => stream.close();
  onBackupStream: PeerHandlers["backup"] = (stream) => stream.close();
  readonly #ports: Ports;
  readonly #controller: OpenedMetadata["controller"];
  readonly #profile: NodeProfile;
  readonly #scrubber: LogScrubber;
  readonly #discovery: VoterDiscovery;
  readonly #diskWatch: DiskWatch;
  readonly #peerWatch: PeerWatch;
  readonly #agreedTime: AgreedTimeFile | undefined;
  #setAside: readonly SetAsideBroker[] = [];
  #listener: PeerListener | undefined;

  /** The logs are recovered, and the session has not started yet. */
  #isSessionDue = false;
  #replicasStarted = false;
  #registeredBefore = false;
  /** Whether this incarnation has ever been unfenced. */
  #hasServed = false;
  #isLeaving = false;
  #clusterId: ClusterId | undefined;
  #formatVersion = LOWEST_FORMAT_VERSION;
  #stopping: Promise<void> | undefined;

  private constructor(ports: BrokerPorts, opened: Opened) {
    const { config, incarnationId, logs, loader } = opened;
    this.#ports = ports;
    this.config = config;
    this.incarnationId = incarnationId;
    this.logs = logs;
    this.loader = loader;
    this.metadataLog = opened.metadataLog;
    this.#controller = opened.controller;
    this.#profile = profileOf(config);
    this.#agreedTime = opened.agreedTime;
    this.configs = new Configs(config, () => loader.image, ports.logger);
    this.#diskWatch = new DiskWatch(ports, {
      intervalMs: config.heartbeatIntervalMs,
      directories: () => logs.paths.filter((path) => !logs.offlineDirectories.includes(path)),
      pendingMs: () => ({
        "the partition logs": logs.oldestPendingMs(),
        // An idle broker notices a hung disk only here, and could never learn that it became a
        // leader.
        "the metadata log": this.metadataLog.pendingWriteMs(),
      }),
    });
    ports.clock.isOnlyNode = () =>
      [...loader.image.brokers.keys()].every((id) => id === config.nodeId);
    const sendStorageReport = storageReporter(
      ports,
      () => describeLogDirectories(logs, this.replicas),
      (directories) =>
        this.session.request(
          "report-storage",
          { brokerId: config.nodeId, directories },
          config.requestTimeoutMs,
        ),
    );
    this.session = new ControllerSession(ports, {
      brokerId: config.nodeId,
      incarnationId,
      ...this.#sessionVoters(),
      heartbeatIntervalMs: config.heartbeatIntervalMs,
      sessionTimeoutMs: config.sessionTimeoutMs,
      requestTimeoutMs: config.requestTimeoutMs,
      clock: ports.clock,
      clockOffsetMaxMs: config.clockOffsetMaxMs,
      agreedTime: opened.agreedTime,
      registration: () => this.#registration(),
      condition: () => ({
        peers: this.#peerWatch.report,
        setAside: this.#setAside,
        ...labelsOf(config, loader.image.brokers.get(config.nodeId)),
        ...(this.#lacksProfile() && { profile: this.#profile }),
        ...this.#condition(),
      }),
      writesCount: () => logs.appendedCount,
      onAnswer: (voter, tookMs) => this.#peerWatch.onHeartbeatAnswer(voter, tookMs),
      onActiveStatus: ({ reportStorage, setAside = [] }) => {
        if (reportStorage && this.#replicasStarted) sendStorageReport();
        this.#setAside = setAside;
        this.replicas.onSetAside(setAside);
        if (setAside.some(({ cause }) => cause !== "unreachable")) this.#diskWatch.probe();
      },
      onProbeWanted: () => this.#diskWatch.probe(),
      isForeign: (id) => this.metadataLog.isForeign(id),
      isStray: () => this.metadataLog.isStray,
      onRegistered: (brokerEpoch, index) => {
        this.#registeredBefore = true;
        ports.logger.info("registered with the controller", { brokerEpoch, index });
      },
    });
    this.metadataLog.onVoters = () => this.session.setVoters(this.#sessionVoters());
    this.#discovery = new VoterDiscovery(ports, {
      config,
      metadataLog: this.metadataLog,
      areVotersStored: () => loader.image.voters !== undefined,
      onVoter: () => this.#maybeStartSession(),
    });
    this.barrier = new MetadataBarrier(ports.timers, {
      appliedIndex: () => loader.image.index,
      readIndex: (timeoutMs) => this.session.readIndex(timeoutMs),
    });
    loader.subscribe(() => this.barrier.onMetadata());
    this.replicas = new ReplicaManager(ports, {
      self: config.nodeId,
      incarnationId,
      logs,
      tier: new RemoteReader(ports, {
        config,
        image: () => loader.image,
        catchUp: () => this.barrier.pass(),
      }),
      interBrokerListenerName: config.interBrokerListenerName,
      lagTimeMaxMs: config.replicaLagTimeMaxMs,
      retentionCheckIntervalMs: config.retentionCheckIntervalMs,
      producerIdExpirationMs: config.producerIdExpirationMs,
      brokerEpoch: () => this.session.brokerEpoch,
      wasAssigned: (replica) => loader.history?.wasAssigned(replica) === true,
      roundTripMs: (id) => this.#peerWatch.roundTripMs(id),
      topicConfig: (image, topic) => this.configs.topic(image, topic),
      replicationRate: (side, brokerId) => this.configs.replicationRate(side, brokerId),
      request: (name, body) => this.session.request(name, body, config.requestTimeoutMs),
      onStarted: () => {
        this.#replicasStarted = true;
        this.#scrubber.start();
        this.session.sendHeartbeats();
      },
      mayLead: (replica) => this.mayLead(replica),
      onLeaderStarted: (leader) => this.onLeaderStarted(leader),
    });
    this.#peerWatch = new PeerWatch(ports, {
      disk: this.#diskWatch,
      self: config.nodeId,
      image: () => loader.image,
      interBrokerListenerName: config.interBrokerListenerName,
      replicas: this.replicas,
    });
    const setting = (key: string): number =>
      configNumber("broker", key, {
        broker: loader.image.configs.get(configResource("broker", String(config.nodeId))),
        allBrokers: loader.image.configs.get(configResource("broker", "")),
        properties: config.properties,
      });
    this.#scrubber = new LogScrubber(ports, {
      self: config.nodeId,
      logs,
      replicas: this.replicas,
      hasController: () => this.session.activeId !== NONE,
      setting,
    });
    this.moves = new ReplicaMoves(ports, {
      logs,
      replicas: this.replicas,
      image: () => loader.image,
      bytesPerSecond: () => setting("replica.alter.log.dirs.io.max.bytes.per.second"),
    });
  }

  /**
   * Opens the directories, joins the metadata quorum, and begins to register. Settles before the
   * broker is registered: a cluster's first brokers wait for each other.
   */
  static async start(ports: BrokerPorts, given: BrokerConfig): Promise<Lifecycle> {
    const config = withOnlyVoter(given);
    let configs: Configs | undefined;
    const logs = await LevelLogs.open(ports, {
      brokerId: config.nodeId,
      logDirs: config.logDirs,
      journalMaxBytes: config.journalMaxBytes,
      producerStatesMaxCount: config.properties.has("max.producer.states")
        ? configNumber("broker", "max.producer.states", config)
        : undefined,
      producerActiveMs: configNumber("broker", "producer.id.active.ms", config),
      directoryFailureTimeoutMs: configNumber("broker", "log.dir.failure.timeout.ms", config),
      // `configs` is set before the metadata can ask for any compaction.
      cleanerConfig: () => configs?.logCleaner() ?? DEFAULT_LOG_CLEANER_CONFIG,
    });
    let opened: OpenedMetadata | undefined;
    let lifecycle: Lifecycle | undefined;
    try {
      const { clusterId } = logs;
      if (config.clusterId !== null && clusterId !== undefined && clusterId !== config.clusterId) {
        throw otherCluster(`log.dirs belong to cluster ${clusterId}`, config.clusterId);
      }
      const incarnationId = uuidFrom(ports.random.bytes(16));
      opened = await openMetadata(ports, config, logs);
      lifecycle = new Lifecycle(ports, { ...opened, config, incarnationId, logs });
      configs = lifecycle.configs;
      await lifecycle.#begin();
      return lifecycle;
    } catch (error) {
      if (lifecycle !== undefined) {
        lifecycle.#discovery.close();
        lifecycle.#peerWatch.close();
        lifecycle.session.close();
        await lifecycle.replicas.close();
        await lifecycle.#listener?.close();
      }
      opened?.controller()?.close();
      await opened?.metadataLog.close();
      await logs.close({ cleanShutdownEpoch: undefined });
      throw error;
    }
  }

  get controller(): Controller | undefined {
    return this.#controller();
  }

  /** Where the internal listener is bound. */
  get internalAddress(): PeerAddress {
    if (this.#listener === undefined) throw new OttlaError("CLOSED", "nothing is bound yet");
    return this.#listener.address;
  }

  /**
   * Hands leadership over, then stops; with `controlled` false it stops at once. Idempotent.
   */
  stop(options: { readonly controlled: boolean }): Promise<void> {
    this.#stopping ??= this.#stop(options.controlled);
    return this.#stopping;
  }

  /**
   * Whether the metadata contains this incarnation's registration, and so is newer than its start.
   */
  get hasCurrentMetadata(): boolean {
    const own = this.loader.image.brokers.get(this.config.nodeId);
    return own?.incarnationId === this.incarnationId;
  }

  /** The cluster's brokers that are set aside, as the active controller last reported them. */
  get setAside(): readonly SetAsideBroker[] {
    return this.#setAside;
  }

  /** Returns "" while this incarnation is registered, unfenced and reachable by its peers. */
  notReadyBecause(): string {
    const { image } = this.loader;
    const own = image.brokers.get(this.config.nodeId);
    if (image.clusterId === undefined) return "the cluster has not formed yet";
    if (own?.incarnationId !== this.incarnationId)
      return this.session.clockProblem || "the broker is not registered yet";
    if (!this.#replicasStarted) return "replicas are being opened";
    if (this.#waitsForItsVote())
      return "the broker is not a voter of the metadata quorum again yet";
    // A hung disk keeps the fencing out of the local metadata.
    const isHung = this.metadataLog.pendingWriteMs() >= SLOW.stuckMs;
    if (own.fenced || (isHung && this.session.isFenced))
      return "the controller keeps the broker fenced";
    // A lost quorum is not enough: it would take every broker out of its load balancer at once.
    if (this.session.activeId === NONE && this.#peerWatch.isAlone)
      return "the broker reaches neither a controller nor another broker";
    const aside = this.#setAside.find(({ brokerId }) => brokerId === own.id);
    return aside?.cause === "unreachable" && !aside.recovering ? aside.reason : "";
  }

  #condition(): ReturnType<ControllerSessionOptions["condition"]> {
    const appliedIndex = this.loader.image.index;
    const disk = this.#diskWatch.report();
    const isUnready =
      !this.#replicasStarted || this.#waitsForItsVote() || this.#hasUnreportedFailures();
    if (isUnready || this.#isLeaving)
      return { appliedIndex, wantFence: true, disk: { ...disk, stuck: "" } };
    return { appliedIndex, wantFence: disk.stuck !== "", disk, logEnds: this.#logEnds() };
  }

  #logEnds(): readonly LogEnd[] | undefined {
    const { config, loader, logs, replicas } = this;
    if (loader.image.brokers.get(config.nodeId)?.fenced === false)
      return logEndsOf(replicas.leaderless, config.nodeId);
    // After a clean shutdown the durable marks are exact, so a log that reaches its mark is complete.
    const isInDoubt = !this.#hasServed && logs.cleanShutdownEpoch === NONE;
    return isInDoubt ? logEndsOf(replicas.hosts(), config.nodeId) : undefined;
  }

  /** This node's registration may have an old address, and it needs a session to replace that. */
  #sessionVoters(): RaftDriver["sessionVoters"] {
    const { config, loader, metadataLog } = this;
    const { undiscoveredCount, voters } = metadataLog.sessionVoters;
    if (loader.image.voters === undefined) return { undiscoveredCount, voters };
    const listed = metadataLog.knownVoters.find(({ id }) => id === config.nodeId);
    const bound = this.#listener?.address ?? internalListener(config);
    const { host, port } =
      advertisedEndpoints(config, listed, bound).find(
        ({ name }) => name === config.interBrokerListenerName,
      ) ?? bound;
    const own = { id: config.nodeId, host, port };
    return { undiscoveredCount, voters: voters.map((each) => (each.id === own.id ? own : each)) };
  }

  #lacksProfile(): boolean {
    return this.hasCurrentMetadata && !this.loader.image.brokers.get(this.config.nodeId)?.profile;
  }

  /**
   * A voter that lost its disk stays fenced until it is a voter again. An operator who stops the
   * next broker once all replicas are in sync must still have a quorum. The check ends once this
   * incarnation has been unfenced.
   */
  #waitsForItsVote(): boolean {
    if (this.#hasServed) return false;
    if (!this.metadataLog.isWanted) return false;
    const { role } = this.metadataLog.status();
    return role === "observer" || role === "unformed";
  }

  /**
   * When the controller unfences a broker, it may elect its replicas and forget other candidates.
   * So it must first learn which replicas are unreadable. An unfenced broker keeps serving its
   * other replicas.
   */
  #hasUnreportedFailures(): boolean {
    const own = this.loader.image.brokers.get(this.config.nodeId);
    return own?.fenced === true && this.replicas.hasUnreportedFailures;
  }

  async #begin(): Promise<void> {
    const { config, loader } = this;
    this.#clusterId = this.logs.clusterId;
    loader.subscribe((delta, image) => {
      this.#onMetadata(image);
      // The controller creates the next topic of that name once all brokers have reported this.
      if (this.#hasServed && delta.deletedTopics.size > 0) this.session.sendHeartbeats();
    });
    this.#onMetadata(loader.image);
    this.#listener = await this.#ports.network.listen(internalListener(config), {
      raft: (stream) => this.metadataLog.accept(stream),
      controller: (stream) => {
        if (this.controller === undefined) stream.close();
        else this.controller.accept(stream);
      },
      replication: (stream) => this.replicas.accept(stream),
      offsets: (stream) => serveOffsets(this.#ports, stream, this.leaderHere),
      transactions: (stream) => this.onTransactionsStream(stream),
      shares: (stream) => this.onSharesStream(stream),
      queues: (stream) => this.onQueuesStream(stream),
      backup: (stream) => this.onBackupStream(stream),
    });
    this.#discovery.start();
    // The quorum forms meanwhile; the broker registers once it knows which replicas it has lost.
    await this.logs.recover();
    this.#isSessionDue = true;
    this.#maybeStartSession();
  }

  #maybeStartSession(): void {
    if (!this.#isSessionDue) return;
    const areVotersStored = this.loader.image.voters !== undefined;
    const address = ownAddressState(this.config, this.#discovery, areVotersStored);
    if (address === "pending") return;
    this.#isSessionDue = false;
    if (address === "known") this.session.start();
    else this.#ports.fatal("the broker does not know its own address", missingAddress());
  }

  #onMetadata(image: MetadataImage): void {
    if (image.clusterId !== undefined) this.#joinCluster(image.clusterId);
    this.#raiseFormat(image.metadataVersion);
    const own = image.brokers.get(this.config.nodeId);
    if (!this.#hasServed && own?.incarnationId === this.incarnationId && !own.fenced) {
      this.#hasServed = true;
      // A list that stays only makes a recovery more cautious, and the disk watch reports a failing drive.
      for (const path of this.logs.paths)
        forgetLosses(this.#ports.files, path).catch(() => undefined);
      this.#warnOfMinIsr(image);
      warnOfListedVoters(this.#ports.logger, this.config, image, this.metadataLog.isWanted);
    }
    const allBrokers = image.configs.get("broker:");
    this.#ports.network.refuse?.(removedIdsOf({ allBrokers, properties: this.config.properties }));
    this.configs.onMetadata(image);
    this.replicas.onMetadata(image);
    this.#maybeStartSession();
  }

  /**
   * Brokers must agree on this setting, so the cluster's initial value applies until it is altered.
   */
  #warnOfMinIsr({ configs }: MetadataImage): void {
    const given = this.config.properties.get(MIN_INSYNC_REPLICAS);
    const inForce = configs.get(configResource("broker", ""))?.get(MIN_INSYNC_REPLICAS);
    if (given === undefined || Number(given) === Number(inForce)) return;
    this.#ports.logger.warn("min.insync.replicas in the properties has no effect", {
      given,
      inForce,
      action: `Alter it for the cluster (kafka-configs --alter --entity-type brokers --entity-default --add-config ${MIN_INSYNC_REPLICAS}=${given}) or for a topic.`,
    });
  }

  #joinCluster(clusterId: ClusterId): void {
    if (this.#clusterId === clusterId) return;
    const own = this.#clusterId ?? this.config.clusterId ?? clusterId;
    if (own !== clusterId) {
      const whose = this.#clusterId === undefined ? "cluster.id is" : "log.dirs belong to cluster";
      this.#ports.fatal(
        "the broker belongs to another cluster",
        otherCluster(`${whose} ${own}`, clusterId),
      );
      return;
    }
    this.#clusterId = clusterId;
    this.metadataLog.setClusterId(clusterId);
    this.logs.adoptCluster(clusterId).catch((error: unknown) => {
      this.#ports.fatal("the data directory could not be marked with its cluster", error);
    });
  }

  /** Marks the data directories with the cluster's level, so that an older release refuses them. */
  #raiseFormat(metadataVersion: number): void {
    if (metadataVersion <= this.#formatVersion) return;
    this.#formatVersion = metadataVersion;
    try {
      // The level may have been raised while this broker was down.
      checkPeerAuthentication(this.config, metadataVersion);
    } catch (error) {
      this.#ports.fatal("the cluster's metadata.version does not allow this configuration", error);
    }
    this.logs.raiseFormat(metadataVersion).catch((error: unknown) => {
      this.#ports.fatal("the data directory could not be marked with its format version", error);
    });
  }

  #registration(): RegisterBroker {
    const { config, logs } = this;
    return {
      brokerId: config.nodeId,
      incarnationId: this.incarnationId,
      clusterId: this.#clusterId,
      endpoints: advertisedEndpoints(config, this.#discovery.ownVoter, this.internalAddress),
      rack: config.rack,
      ...labelsOf(config),
      directories: hasOnlyRole(config.properties, "controller") ? [] : logs.directories,
      features: supportedLevelsOf(config),
      // The clean shutdown marker is valid only for this incarnation's first registration.
      cleanShutdownEpoch: this.#registeredBefore ? NONE : logs.cleanShutdownEpoch,
      lostReplicas: logs.lostReplicas,
    };
  }

  /** Without this voter, the ISR changes that let writes resume could wait for the slow one's disk. */
  #awaitStandIns(): Promise<void> {
    const { controlledShutdownMaxMs, nodeId } = this.config;
    const standIns = this.#setAside.map(({ brokerId }) => brokerId);
    return this.#waitWhile(
      () => awaitsStandIn(this.loader.image, nodeId, standIns),
      Math.min(STAND_IN_MS, controlledShutdownMaxMs),
    );
  }

  /** As on Kafka, a script that has stopped a broker finds it fenced, and its partitions without it. */
  #awaitFencing(): Promise<void> {
    this.#isLeaving = true;
    this.session.sendHeartbeats();
    const { config, loader } = this;
    return this.#waitWhile(
      () => loader.image.brokers.get(config.nodeId)?.fenced === false,
      FENCING_MS,
    );
  }

  async #waitWhile(condition: () => boolean, timeoutMs: number): Promise<void> {
    const { clock, timers } = this.#ports;
    const untilMs = clock.monotonicMs() + timeoutMs;
    while (clock.monotonicMs() < untilMs && condition())
      await timers.sleep(timeoutMs / POLLS_COUNT);
  }

  async #stop(controlled: boolean): Promise<void> {
    const { config, session, logs, metadataLog } = this;
    this.#isSessionDue = false;
    const scrubbed = this.#scrubber.close();
    await this.moves.close();
    let moved = false;
    if (controlled && config.controlledShutdownMaxMs > 0) {
      moved = await session.requestShutdown(config.controlledShutdownMaxMs);
      this.#ports.logger.info(
        moved ? "leaders were moved away" : "stopping without a completed controlled shutdown",
      );
    }
    if (controlled) await this.onHandover();
    const { brokerEpoch } = session;
    this.#peerWatch.close();
    await this.replicas.close();
    await this.#diskWatch.close();
    await this.#agreedTime?.close();
    await scrubbed;
    await logs.close({ cleanShutdownEpoch: brokerEpoch === NONE ? undefined : brokerEpoch });
    if (controlled && this.controller !== undefined) await this.#awaitStandIns();
    if (moved && this.loader.image.brokers.size > 1) await this.#awaitFencing();
    if (controlled && metadataLog.status().role === "leader") {
      metadataLog.transferLeadership();
      await this.#waitWhile(() => metadataLog.status().role === "leader", TRANSFER_MS);
    }
    this.#discovery.close();
    session.close();
    this.controller?.close();
    await metadataLog.close();
    await this.#listener?.close();
  }
}

function otherCluster(whose: string, clusterId: ClusterId): OttlaError {
  return new OttlaError("INCONSISTENT_CLUSTER_ID", `${whose}, this is cluster ${clusterId}`, {
    field: "cluster.id",
  });
}
