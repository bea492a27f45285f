/** A broker: the operations that listeners call, on top of the components that `Lifecycle` runs. */

import { utf8 } from "../../core/base/bytes.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { groupsConfig } from "../../core/config/groups-config.ts";
import { transactionsConfig } from "../../core/config/transactions-config.ts";
import type { MirroredGroup, MirroredGroupResult } from "../../core/group/mirrored.ts";
import { isBackupRunning } from "../../core/metadata/backups.ts";
import type {
  AdminRequestName,
  AlterConfigs,
  ControllerRequests,
  CreatePartitions,
  QuorumDescription,
  UpgradeCluster,
  UpgradeClusterResult,
} from "../../core/metadata/commands.ts";
import { PRODUCER_IDS_SKIP } from "../../core/metadata/decide/producer-ids.ts";
import type { BrokerRegistration, MetadataImage } from "../../core/metadata/image.ts";
import { isMutation } from "../../core/metadata/mutation-quota.ts";
import { partitionHosts } from "../../core/metadata/node-roles.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE } from "../../core/model/ids.ts";
import { isInternalTopic, SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { TopicRules } from "../../core/record/record-rules.ts";
import type { MirrorAppend, MirrorAppended } from "../../core/replica/mirror-messages.ts";
import { newScheduledTopic } from "../../core/schedule/scheduled-topic.ts";
import type { TrafficTotals } from "../../ports/gateway-messages.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import type { ProbedReplica, ReplicaProbe } from "../../ports/replica-probe.ts";
import type { BrokerApi, BrokerHealth, ListenerApi } from "../access/broker-api.ts";
import type { BrokerAccess, CallerApi } from "../access/caller-api.ts";
import { declaring, forward } from "../access/forward.ts";
import type { Audit } from "../access/guard/audit.ts";
import { Guard, guardSettingsOf } from "../access/guard/guard.ts";
import { BrokerBackups } from "../backup/broker-backups.ts";
import { GroupCoordinator } from "../coordinator/groups/group-coordinator.ts";
import { GroupMetrics } from "../coordinator/groups/group-metrics.ts";
import { LogEnds } from "../coordinator/groups/log-ends.ts";
import { type MirrorGroupOptions, mirrorGroup } from "../coordinator/groups/mirror-group.ts";
import type { ShareGroupApi } from "../coordinator/groups/share-group-api.ts";
import { newInternalTopic } from "../coordinator/new-internal-topic.ts";
import { TransactionCoordinator } from "../coordinator/transactions/transaction-coordinator.ts";
import { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { BrokerPorts } from "../lifecycle/open-metadata.ts";
import type {
  DeleteRecordsOne,
  DeleteRecordsResult,
  DescribeConfigsOne,
  DescribedConfigs,
  DescribedLogDirectory,
  DescribedProducers,
} from "../operations/admin/admin-api.ts";
import { deleteRecordsOf } from "../operations/admin/delete-records.ts";
import { describeProducersOf } from "../operations/admin/descriptions.ts";
import { type MirrorBatchesContext, mirrorBatches } from "../operations/admin/mirror-batches.ts";
import type { MutationQuota } from "../operations/admin/mutation-quota.ts";
import { probeReplicas } from "../operations/admin/replica-probe.ts";
import {
  type RestoreBatches,
  type RestoredBatches,
  restoreBatches,
} from "../operations/admin/restore-batches.ts";
import { upgradeCluster } from "../operations/admin/upgrade-cluster.ts";
import type { Caller } from "../operations/caller.ts";
import { DelayedFetch } from "../operations/fetch/delayed-fetch.ts";
import type {
  FetchMemory,
  FetchOptions,
  FetchSink,
  FetchStreamControl,
  PartitionFetch,
  PendingFetch,
} from "../operations/fetch/fetch-api.ts";
import { leaderEpochEnd, listOffset } from "../operations/fetch/offset-lookup.ts";
import type {
  LeaderEpochOne,
  LeaderEpochResult,
  ListOffsetOne,
  ListOffsetResult,
} from "../operations/fetch/offsets-api.ts";
import {
  LEADER_SELECTOR,
  RackAwareSelector,
  type ReplicaSelector,
} from "../operations/fetch/replica-selector.ts";
import { StreamingFetch } from "../operations/fetch/streaming-fetch.ts";
import type { MetadataBarrier } from "../operations/metadata-barrier.ts";
import { OPENING_WAIT_MS, type Wanted } from "../operations/openings.ts";
import { Partitions } from "../operations/partitions.ts";
import { ProduceService } from "../operations/produce/produce.ts";
import type { PartitionProduce, ProduceResult } from "../operations/produce/produce-api.ts";
import { ProducerIds } from "../operations/produce/producer-ids.ts";
import { SchemaDemands } from "../operations/produce/schema-demands.ts";
import { SCHEMAS_TOPIC, SchemaLog } from "../operations/schema-log.ts";
import { type FoundTopic, Topics } from "../operations/topics.ts";
import { Traffic } from "../operations/traffic.ts";
import { QueueOperations } from "../queues/monitor/queue-operations.ts";
import { WorkerObstacles } from "../queues/monitor/worker-obstacles.ts";
import { brokerShares } from "../queues/share/broker-shares.ts";
import type { ShareApi } from "../queues/share/share-api.ts";
import { ShareCoordination } from "../queues/share/share-coordination.ts";
import type { ShareService } from "../queues/share/share-service.ts";
import { withClusterClock } from "../quorum/cluster-clock.ts";
import type { MetadataLogStatus } from "../quorum/metadata-log.ts";
import { Schedules } from "../schedules/schedules.ts";
import { StoreGate } from "../tiering/store-gate.ts";
import { startTiering, type Tiering } from "../tiering/tiering.ts";
import { CaughtUp } from "./caught-up.ts";
import { FORWARDED, type Forwarded } from "./forwarded.ts";
import { registerBrokerMetrics } from "./metrics/broker-metrics.ts";
import { PartitionTransactions } from "./partition-transactions.ts";
import { Saturation } from "./saturation.ts";

export interface ShutdownOptions {
  /** Moves leaders away first, up to `controlled.shutdown.max.ms`. Default true. */
  readonly controlled?: boolean;
}

export class Broker extends declaring<Forwarded>() implements ListenerApi, BrokerAccess {
  static {
    const { prototype } = Broker;
    forward(prototype, FORWARDED.groups, (broker) => broker.#groups);
    forward(prototype, FORWARDED.shareGroups, (broker) => broker.#shareGroups.coordinator);
    forward(prototype, FORWARDED.transactions, (broker) => broker.#transactions);
    forward(prototype, FORWARDED.backups, (broker) => broker.#backups);
    forward(prototype, FORWARDED.schedules, (broker) => broker.#schedules);
  }

  readonly brokerId: BrokerId;
  readonly schemaLog: SchemaLog;
  readonly schemaDemands: SchemaDemands;
  readonly audit: Audit;
  /** Undefined without an object store. */
  readonly tiering: Tiering | undefined;
  readonly #guard: Guard;
  readonly #ports: Ports;
  readonly #lifecycle: Lifecycle;
  readonly #partitions: Partitions;
  readonly #barrier: MetadataBarrier;
  readonly #traffic: Traffic;
  readonly #selector: ReplicaSelector;
  readonly #produceService: ProduceService;
  readonly #saturation: Saturation;
  readonly #topics: Topics;
  readonly #producerIds: ProducerIds;
  readonly #groups: GroupCoordinator;
  readonly #transactions: TransactionCoordinator;
  readonly #partitionTransactions: PartitionTransactions;
  readonly #shares: ShareService;
  readonly #shareGroups: ShareCoordination;
  readonly #queues: QueueOperations;
  readonly #mirrors: MirrorBatchesContext;
  readonly #backups: BrokerBackups;
  readonly #schedules: Schedules;
  readonly #fetches = new Set<StreamingFetch>();
  readonly #onceFetches = new Set<DelayedFetch>();
  readonly #caughtUp = new CaughtUp(this);
  #stopping = false;
  #stopped = false;

  private constructor(ports: BrokerPorts, lifecycle: Lifecycle) {
    super();
    const { config, loader, replicas, session } = lifecycle;
    const { nodeId: self, requestTimeoutMs } = config;
    this.brokerId = self;
    this.#ports = ports;
    this.#lifecycle = lifecycle;
    const image = (): MetadataImage => loader.image;
    const groups = groupsConfig(config.properties);
    const isCurrent = (): boolean => lifecycle.hasCurrentMetadata;
    const obstacles = new WorkerObstacles(ports.clock);
    this.#guard = new Guard(ports, {
      broker: this,
      isCurrent,
      noteObstacle: obstacles.note,
      ...guardSettingsOf(config),
    });
    this.audit = this.#guard.audit;
    const { barrier } = lifecycle;
    this.#barrier = barrier;
    this.#partitions = new Partitions(ports.timers, { self, image, replicas, isCurrent, barrier });
    this.#selector = config.rackAwareReads
      ? new RackAwareSelector({ self, image })
      : LEADER_SELECTOR;
    this.#traffic = new Traffic(ports, { isTopic: (name) => image().topicIds.has(name) });
    this.#partitionTransactions = new PartitionTransactions(ports, {
      lifecycle,
      partitions: this.#partitions,
      coordinator: () => this.#transactions,
      writeOffsetsMarker: (leader, marker) => this.#groups.writeMarker(leader, marker),
    });
    const { links, permissions, permits } = this.#partitionTransactions;
    this.schemaDemands = new SchemaDemands(ports, (caller, subject) =>
      this.as(caller).allows("read", "subject", subject),
    );
    this.#produceService = new ProduceService(ports, {
      demands: this.schemaDemands,
      holdRefusal: (partition) => this.#queues.holds.held.writeRefusal(partition),
      nextProducerId: () => image().nextProducerId,
      permits,
      clockJumpMs: () => ports.clock.unconfirmedJumpMs,
      partitions: this.#partitions,
      traffic: this.#traffic,
    });
    this.#saturation = new Saturation(ports, () => this.#produceService.waitsFor);
    this.#topics = new Topics(ports, {
      image,
      isCurrent,
      autoCreate: config.autoCreateTopicsEnable,
      partitionsCount: Number(config.properties.get("num.partitions") ?? NONE),
      replicationFactor: Number(config.properties.get("default.replication.factor") ?? NONE),
      newInternalTopic: (name) =>
        name === SCHEDULED_TOPIC ? newScheduledTopic(groups) : newInternalTopic(name, groups),
      timeoutMs: requestTimeoutMs,
      createTopics: (request, quota) =>
        this.#askController("create-topics", request, requestTimeoutMs, quota),
    });
    this.schemaLog = new SchemaLog(ports, {
      image,
      barrier,
      groups,
      partitions: this.#partitions,
      topics: this.#topics,
      produce: (request) => this.#produceService.produce(request),
    });
    this.#producerIds = new ProducerIds(async () => {
      const { brokerEpoch } = session;
      if (brokerEpoch === NONE) {
        throw new OttlaError("BROKER_NOT_AVAILABLE", `broker ${self} is not registered yet`);
      }
      const request = { brokerId: self, brokerEpoch };
      return await session.request("allocate-producer-ids", request, requestTimeoutMs);
    });
    const { leaderHere } = lifecycle;
    const newLogEnds = (): LogEnds =>
      new LogEnds(ports, { self, image, interBrokerListenerName, leaderHere });
    this.#groups = new GroupCoordinator(ports, {
      self,
      image,
      config: groups,
      topics: this.#topics,
      newLogStarts: newLogEnds,
      alterConfigs: (request, timeoutMs) => session.request("alter-configs", request, timeoutMs),
      onShareGroups: () => this.#queues.monitor.start(),
      askPermission: (question) => permissions.ask(question),
    });
    this.#transactions = new TransactionCoordinator(ports, {
      self,
      image,
      config: transactionsConfig(config.properties),
      groups,
      topics: this.#topics,
      producerIds: this.#producerIds,
      markers: links,
    });
    const { interBrokerListenerName } = config;
    this.#shareGroups = new ShareCoordination(ports, {
      lifecycle,
      groups: this.#groups,
      produce: (request) => this.produce(request),
    });
    this.#shares = brokerShares(ports, {
      config,
      image,
      partitions: this.#partitions,
      traffic: this.#traffic,
      store: this.#shareGroups.links,
    });
    lifecycle.onHandover = () => this.#shares.handOver();
    this.#schedules = new Schedules(ports, {
      access: this.#guard.owners,
      demands: this.schemaDemands,
      lifecycle,
      barrier,
      partitions: this.#partitions,
      produce: (request) => this.#produceService.produce(request),
      newProducerId: async () => (await this.#producerIds.init()).producerId,
      send: (leader, batch) => this.#shareGroups.links.produce(leader, batch),
    });
    this.#queues = new QueueOperations(ports, {
      lifecycle,
      obstacles,
      groups: this.#groups,
      shares: this.#shares,
      topics: this.#topics,
    });
    const ends = newLogEnds();
    new GroupMetrics(ports, {
      image,
      properties: config.properties,
      shards: () => this.#groups.shards(),
      ends,
    }).register();
    this.tiering = startTiering(ports, lifecycle, isBackupRunning);
    this.#mirrors = {
      ports,
      image,
      barrier,
      partitions: this.#partitions,
      traffic: this.#traffic,
      uploader: this.tiering?.uploader,
    };
    this.#backups = new BrokerBackups(ports, {
      deliveryHold: this.#schedules.hold,
      lifecycle,
      barrier,
      tiering: this.tiering,
      transactions: this.#transactions,
    });
    lifecycle.mayLead = (replica) => this.tiering?.rejoiner.mayLead(replica) ?? true;
    lifecycle.onLeaderStarted = (leader) => {
      this.tiering?.uploader.onLeaderStarted(leader);
      if (!this.#partitions.isRestoring(leader.name.topicId)) this.#groups.onLeaderStarted(leader);
      this.#transactions.onLeaderStarted(leader);
      if (leader.name.topic === SCHEDULED_TOPIC) this.#schedules.sync();
      if (leader.name.topic === SCHEMAS_TOPIC) this.schemaLog.onLeaderStarted(leader);
    };
    for (const { leader } of replicas.hosts()) {
      if (leader !== undefined) lifecycle.onLeaderStarted(leader);
    }
    loader.subscribe((delta) => {
      this.#guard.onMetadata();
      this.#topics.onMetadata();
      if (image().nextProducerId - delta.base.nextProducerId >= PRODUCER_IDS_SKIP) {
        this.#producerIds.discard();
      }
      this.#traffic.onMetadata(delta);
      this.#groups.onMetadata(delta);
      this.#transactions.onMetadata();
    });
    registerBrokerMetrics(ports, {
      self,
      image,
      health: () => this.health(),
      isStopping: () => this.#stopping,
      clockOffsetMs: () => ports.clock.offsetMs,
      produceInFlightBytes: () => this.#produceService.inFlightBytes,
      openFetchesCount: () => this.#fetches.size,
      replicas,
      metadataLog: lifecycle.metadataLog,
      logs: lifecycle.logs,
    });
  }

  /**
   * Starts a broker; settles once it listens to the other brokers and has begun to register.
   * `health` tells when it is ready. Rejects with PORT_IN_USE, DIRECTORY_LOCKED, DIRECTORY_FOREIGN,
   * DIRECTORY_DAMAGED, DISK_FULL, INVALID_CONFIG, INCONSISTENT_CLUSTER_ID or KAFKA_STORAGE_ERROR;
   * then nothing is left running.
   */
  static async start(given: Ports, config: BrokerConfig): Promise<Broker> {
    const ports = withClusterClock(given, config.nodeId);
    const gate = ports.objects && new StoreGate(ports, ports.objects, config.nodeId);
    const gated = gate === undefined ? ports : { ...ports, objects: gate };
    const broker = new Broker(gated, await Lifecycle.start(gated, config));
    gate?.start(() => broker.image());
    return broker;
  }

  as(caller: Caller): CallerApi {
    return this.#guard.as(caller);
  }

  /** Where the internal listener is bound. */
  get internalAddress(): PeerAddress {
    return this.#lifecycle.internalAddress;
  }

  /** Hands leadership over, closes what is open, stops. Idempotent. */
  async shutdown(options: ShutdownOptions = {}): Promise<void> {
    this.#stopping = true;
    this.#saturation.close();
    const stopped = this.#lifecycle.stop({ controlled: options.controlled ?? true });
    await stopped;
    const indexesClosed = this.#schedules.close();
    this.#stopped = true;
    this.#backups.close();
    this.tiering?.close();
    this.#guard.close();
    if (this.#ports.objects instanceof StoreGate) this.#ports.objects.close();
    this.#shares.close();
    this.#shareGroups.links.close();
    this.#queues.close();
    this.#groups.close();
    this.#transactions.close();
    this.#partitionTransactions.links.close();
    for (const fetch of [...this.#fetches]) fetch.close();
    for (const fetch of [...this.#onceFetches]) fetch.cancel();
    if (indexesClosed !== undefined) await indexesClosed;
  }

  image(): MetadataImage {
    return this.#lifecycle.loader.image;
  }

  async confirmMetadata(): Promise<void> {
    if (await this.#barrier.pass()) return;
    const message = `broker ${this.brokerId} cannot confirm with the controller that its metadata is current`;
    throw new OttlaError("BROKER_NOT_AVAILABLE", message);
  }

  controllerId(): BrokerId {
    return this.#lifecycle.session.activeId;
  }

  liveBrokers(): readonly BrokerRegistration[] {
    return partitionHosts(this.image()).filter(({ fenced }) => !fenced);
  }

  justLostLeaders(): ReadonlySet<BrokerId> {
    const { config, replicas, session } = this.#lifecycle;
    const lost = replicas.justLostLeaders();
    // A fenced broker with a hung metadata disk would otherwise keep naming itself as leader.
    return session.isFenced ? new Set([...lost, config.nodeId]) : lost;
  }

  topics(
    names: readonly string[],
    allowAutoCreate: boolean,
    quota?: MutationQuota,
  ): Promise<readonly FoundTopic[]> {
    return this.#topics.find(names, allowAutoCreate, quota);
  }

  produce(request: PartitionProduce): Promise<ProduceResult> {
    return this.#produceService.whenOpen(request, this.#produceNow);
  }

  readonly #produceNow = (request: PartitionProduce): Promise<ProduceResult> => {
    if (request.topic === SCHEMAS_TOPIC) return this.schemaLog.produce(request);
    if (request.topic === SCHEDULED_TOPIC) return this.#schedules.produce(request);
    return this.#produceService.produce(request);
  };

  /** Undefined for an internal topic, whose owner decides what it accepts. */
  topicRules(topic: string): TopicRules | undefined {
    const image = this.image();
    if (isInternalTopic(topic)) return undefined;
    return this.#produceService.topicRules(this.#lifecycle.configs.topic(image, topic));
  }

  openFetch(sink: FetchSink, memory?: FetchMemory): FetchStreamControl {
    if (this.#stopping) throw new OttlaError("SHUTTING_DOWN", "the broker is shutting down");
    const fetch = new StreamingFetch(this.#ports, {
      partitions: this.#partitions,
      traffic: this.#traffic,
      selector: this.#selector,
      sink,
      memory,
      onClosed: (closed) => this.#fetches.delete(closed),
    });
    this.#fetches.add(fetch);
    return fetch;
  }

  fetchOnce(partitions: readonly PartitionFetch[], options: FetchOptions): PendingFetch {
    const fetch = new DelayedFetch(this.#ports, partitions, {
      partitions: this.#partitions,
      traffic: this.#traffic,
      selector: this.#selector,
      onSettled: (settled) => this.#onceFetches.delete(settled),
      ...options,
      // Fetches still wait during a graceful shutdown, or every consumer would poll in a tight
      // loop.
      maxWaitMs: this.#stopped ? 0 : options.maxWaitMs,
    });
    if (!fetch.settled) this.#onceFetches.add(fetch);
    return fetch;
  }

  shareFetch(...call: Parameters<ShareApi["shareFetch"]>): ReturnType<ShareApi["shareFetch"]> {
    return this.#shares.shareFetch(...call);
  }

  shareAcknowledge(
    ...call: Parameters<ShareApi["shareAcknowledge"]>
  ): ReturnType<ShareApi["shareAcknowledge"]> {
    return this.#shares.shareAcknowledge(...call);
  }

  listOffsets(
    items: readonly ListOffsetOne[],
    timeoutMs = OPENING_WAIT_MS,
  ): Promise<readonly ListOffsetResult[]> {
    return this.#whenOpen(items, timeoutMs, (item) => listOffset(this.#partitions, item));
  }

  leaderEpochEnds(
    items: readonly LeaderEpochOne[],
    timeoutMs = OPENING_WAIT_MS,
  ): Promise<readonly LeaderEpochResult[]> {
    return this.#whenOpen(items, timeoutMs, (item) => leaderEpochEnd(this.#partitions, item));
  }

  /** Serves each item once its partition is open. `serve` gets the rest of the timeout. */
  #whenOpen<Item extends Wanted, Result>(
    items: readonly Item[],
    timeoutMs: number,
    serve: (item: Item, leftMs: number) => Result | Promise<Result>,
  ): Promise<Result[]> {
    const { clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    const leftMs = (): number => timeoutMs - Math.floor(clock.monotonicMs() - startedMs);
    const { openings } = this.#partitions;
    return Promise.all(
      items.map((item) => openings.run(item, timeoutMs, () => serve(item, leftMs()))),
    );
  }

  deleteRecords(
    items: readonly DeleteRecordsOne[],
    timeoutMs: number,
  ): Promise<readonly DeleteRecordsResult[]> {
    const context = { partitions: this.#partitions, uploader: this.tiering?.uploader };
    return this.#whenOpen(items, timeoutMs, (item, leftMs) =>
      deleteRecordsOf(this.#ports, context, item, leftMs),
    );
  }

  async restoreBatches(request: RestoreBatches, timeoutMs: number): Promise<RestoredBatches> {
    const [restored] = await this.#whenOpen([request], timeoutMs, (_, leftMs) =>
      restoreBatches(this.#ports, this.#partitions, this.tiering, request, leftMs),
    );
    return restored as RestoredBatches;
  }

  mirrorBatches(
    appends: readonly MirrorAppend[],
    timeoutMs: number,
  ): Promise<readonly MirrorAppended[]> {
    return mirrorBatches(this.#mirrors, appends, timeoutMs);
  }

  describeConfigs(resources: readonly DescribeConfigsOne[]): readonly DescribedConfigs[] {
    return this.#lifecycle.configs.describe(resources);
  }

  describeProducers(
    items: Parameters<BrokerApi["describeProducers"]>[0],
    timeoutMs = OPENING_WAIT_MS,
  ): Promise<readonly DescribedProducers[]> {
    const wanted = items.map((item) => ({ anyReplica: true, ...item }));
    return this.#whenOpen(wanted, timeoutMs, ({ topic, partition }) =>
      describeProducersOf(this.#partitions, topic, partition),
    );
  }

  describeRetentionHolds(
    topics: readonly string[],
  ): ReturnType<BrokerApi["describeRetentionHolds"]> {
    return this.#queues.holds.describe(topics);
  }

  describeLogDirectories(
    _replicasOnly?: boolean,
    topics?: readonly string[],
  ): Promise<readonly DescribedLogDirectory[]> {
    const { topicIds } = this.image();
    return this.#lifecycle.moves.describe(topics?.flatMap((name) => topicIds.get(name) ?? []));
  }

  moveReplicas(
    ...call: Parameters<BrokerApi["moveReplicas"]>
  ): ReturnType<BrokerApi["moveReplicas"]> {
    return Promise.resolve(this.#lifecycle.moves.start(...call));
  }

  initProducerId(): Promise<{ readonly producerId: number; readonly producerEpoch: number }> {
    return this.#producerIds.init();
  }

  probeReplicas(probe: ReplicaProbe): readonly ProbedReplica[] {
    const broker = { self: this.brokerId, clock: this.#ports.clock };
    return probeReplicas(broker, this.#lifecycle.replicas, probe);
  }

  trafficTotals(): TrafficTotals {
    const { logs, replicas } = this.#lifecycle;
    return {
      fullDirectories: logs.fullDirectories,
      divergedCount: replicas.divergedCount,
      saturation: this.health().saturation,
      setAside: this.#lifecycle.setAside,
      ...this.#traffic.totals(),
    };
  }

  /** This broker's local view of the metadata quorum. */
  quorumStatus(): MetadataLogStatus {
    return this.#lifecycle.metadataLog.status();
  }

  describeQuorum(): Promise<QuorumDescription> {
    const { session, config } = this.#lifecycle;
    return session.request("describe-quorum", {}, config.requestTimeoutMs);
  }

  async controller<Name extends AdminRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
    timeoutMs: number,
    quota?: MutationQuota,
  ): Promise<ControllerRequests[Name]["reply"]> {
    const { length } = utf8(JSON.stringify(request));
    if (length > LIMITS.controllerCallBytes) {
      const message = `the request has ${length} bytes for the controller; the limit is ${LIMITS.controllerCallBytes}, so split the request`;
      throw new OttlaError("LIMIT_EXCEEDED", message);
    }
    if (name !== "change-voters" && "isUnconfirmed" in request && request.isUnconfirmed) {
      await this.confirmMetadata();
      await this.#queues.confirmations.check(request as AlterConfigs | CreatePartitions);
    }
    return this.#askController(name, request, timeoutMs, quota);
  }

  #askController<Name extends AdminRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
    timeoutMs: number,
    quota: MutationQuota | undefined,
  ): Promise<ControllerRequests[Name]["reply"]> {
    const send = (body: typeof request) => this.#lifecycle.session.request(name, body, timeoutMs);
    const isMetered = quota !== undefined && isMutation(name) && this.image().clientQuotas.size > 0;
    return isMetered ? quota.send(request, send) : send(request);
  }

  upgradeCluster(request: UpgradeCluster, timeoutMs: number): Promise<UpgradeClusterResult> {
    const { session } = this.#lifecycle;
    return upgradeCluster(
      {
        ports: this.#ports,
        config: this.#lifecycle.config,
        barrier: this.#barrier,
        image: () => this.image(),
        askController: (checked, restMs) => session.request("upgrade-cluster", checked, restMs),
      },
      request,
      timeoutMs,
    );
  }

  async shareGroupHeartbeat(
    ...[request]: Parameters<ShareGroupApi["shareGroupHeartbeat"]>
  ): ReturnType<ShareGroupApi["shareGroupHeartbeat"]> {
    const result = await this.#shareGroups.coordinator.shareGroupHeartbeat(request);
    if (request.isRateLimited && result.error === undefined) {
      this.#queues.monitor.noteRateLimit(request.groupId, 3 * result.heartbeatIntervalMs);
    }
    const problems = this.#queues.monitor.problemsForWorkers(request.groupId);
    return problems.length === 0 ? result : { problems, ...result };
  }

  async describeShareGroupOffsets(
    ...[request]: Parameters<ShareGroupApi["describeShareGroupOffsets"]>
  ): ReturnType<ShareGroupApi["describeShareGroupOffsets"]> {
    const isDiagnosis = request.diagnose === true && request.partitions === null;
    const inspected = isDiagnosis ? await this.#queues.monitor.inspect(request.groupId) : undefined;
    return await this.#shareGroups.coordinator.describeShareGroupOffsets(request, inspected);
  }

  mirrorGroups(
    groups: readonly MirroredGroup[],
    timeoutMs: number,
  ): Promise<readonly MirroredGroupResult[]> {
    const options: MirrorGroupOptions = {
      groups: this.#groups,
      image: () => this.#lifecycle.loader.image,
      wallMs: () => this.#ports.clock.wallMs(),
      alterConfigs: (request) => this.controller("alter-configs", request, timeoutMs),
    };
    return Promise.all(groups.map((group) => mirrorGroup(options, group)));
  }

  abortPartitionTransaction(
    ...call: Parameters<BrokerApi["abortPartitionTransaction"]>
  ): ReturnType<BrokerApi["abortPartitionTransaction"]> {
    return this.#partitionTransactions.markers.abort(...call);
  }

  /** Ready once the replicas of this broker have rejoined their ISRs after its start. */
  caughtUp(): BrokerHealth {
    return this.#caughtUp.health();
  }

  health(): BrokerHealth {
    if (this.#stopping) return { live: true, ready: false, reason: "the broker is shutting down" };
    const reason = this.#lifecycle.notReadyBecause();
    return { live: true, ready: reason === "", reason, saturation: this.#saturation.cause };
  }
}
