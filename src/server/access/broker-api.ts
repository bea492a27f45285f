/**
 * The operations of a broker, independent of any protocol. Every failure is an `OttlaError`. In a
 * result with many items, each item has its own error.
 */

import type { MirroredGroup, MirroredGroupResult } from "../../core/group/mirrored.ts";
import type {
  AdminRequestName,
  ControllerRequests,
  ItemError,
  QuorumDescription,
  UpgradeCluster,
  UpgradeClusterResult,
} from "../../core/metadata/commands.ts";
import type { BrokerRegistration, MetadataImage, TopicImage } from "../../core/metadata/image.ts";
import type { BrokerId, PartitionIndex } from "../../core/model/ids.ts";
import type { RetentionHold } from "../../core/model/retention-hold.ts";
import type { MirrorAppend, MirrorAppended } from "../../core/replica/mirror-messages.ts";
import type { MarkerResult } from "../../core/replica/transaction-messages.ts";
import type { BackupApi } from "../backup/backup-api.ts";
import type { GroupApi } from "../coordinator/groups/group-api.ts";
import type { ShareGroupApi } from "../coordinator/groups/share-group-api.ts";
import type { TransactionApi } from "../coordinator/transactions/transaction-api.ts";
import type {
  DeleteRecordsOne,
  DeleteRecordsResult,
  DescribeConfigsOne,
  DescribedConfigs,
  DescribedLogDirectory,
  DescribedProducers,
  MoveReplicaOne,
} from "../operations/admin/admin-api.ts";
import type { MutationQuota } from "../operations/admin/mutation-quota.ts";
import type { RestoreBatches, RestoredBatches } from "../operations/admin/restore-batches.ts";
import type {
  FetchMemory,
  FetchOptions,
  FetchSink,
  FetchStreamControl,
  PartitionFetch,
  PendingFetch,
} from "../operations/fetch/fetch-api.ts";
import type {
  LeaderEpochOne,
  LeaderEpochResult,
  ListOffsetOne,
  ListOffsetResult,
} from "../operations/fetch/offsets-api.ts";
import type { PartitionProduce, ProduceResult } from "../operations/produce/produce-api.ts";
import type { AbortPartitionTransaction } from "../operations/transactions/marker-writer.ts";
import type { ShareApi } from "../queues/share/share-api.ts";
import type { ScheduleApi } from "../schedules/schedule-api.ts";

/** What clients wait for: the disks and replication, or the event loop. */
export type SaturationCause = "commits" | "cpu";

export interface BrokerHealth {
  /** The event loop is running and no fatal error has occurred. */
  readonly live: boolean;
  /** Registered, unfenced, metadata caught up. */
  readonly ready: boolean;
  readonly reason: string;
  /** Set while the broker holds its clients back most of the time. It stays ready. */
  readonly saturation?: SaturationCause | undefined;
}

/** All operations for listeners, which reach them through a `CallerApi`. */
export type ListenerApi = BrokerApi &
  BackupApi &
  GroupApi &
  TransactionApi &
  ScheduleApi &
  ShareApi &
  ShareGroupApi;

export interface BrokerApi {
  readonly brokerId: BrokerId;
  /** The metadata that this broker has applied. */
  image(): MetadataImage;
  /** Resolves once `image` has all changes from before the call, or rejects with BROKER_NOT_AVAILABLE. */
  confirmMetadata(): Promise<void>;
  /** -1 unknown. */
  controllerId(): BrokerId;
  liveBrokers(): readonly BrokerRegistration[];
  /**
   * Leaders whose connection to this broker just broke. They have probably died, which the
   * controller takes a moment to confirm. Includes this broker while it is fenced.
   */
  justLostLeaders(): ReadonlySet<BrokerId>;
  /**
   * Finds topics; creates missing ones if asked and `auto.create.topics.enable` allows it. An
   * unknown name yields an error in its place.
   */
  topics(
    names: readonly string[],
    allowAutoCreate: boolean,
    quota?: MutationQuota,
  ): Promise<readonly (TopicImage | (ItemError & { readonly name: string }))[]>;
  /** Never rejects: errors are in the result. */
  produce(request: PartitionProduce): Promise<ProduceResult>;
  /** `memory` is shared with other fetches. Default: no shared limit. */
  openFetch(sink: FetchSink, memory?: FetchMemory): FetchStreamControl;
  fetchOnce(partitions: readonly PartitionFetch[], options: FetchOptions): PendingFetch;
  /** Here and in the other lookups, `timeoutMs` limits the wait for a partition that is opening. */
  listOffsets(
    items: readonly ListOffsetOne[],
    timeoutMs?: number,
  ): Promise<readonly ListOffsetResult[]>;
  /** Lets a consumer detect log truncation (KIP-101, KIP-320). */
  leaderEpochEnds(
    items: readonly LeaderEpochOne[],
    timeoutMs?: number,
  ): Promise<readonly LeaderEpochResult[]>;
  deleteRecords(
    items: readonly DeleteRecordsOne[],
    timeoutMs: number,
  ): Promise<readonly DeleteRecordsResult[]>;
  /** Appends to a partition that is being restored. */
  restoreBatches(request: RestoreBatches, timeoutMs: number): Promise<RestoredBatches>;
  mirrorGroups(
    groups: readonly MirroredGroup[],
    timeoutMs: number,
  ): Promise<readonly MirroredGroupResult[]>;
  /** Appends to mirrors. The results keep the order. */
  mirrorBatches(
    appends: readonly MirrorAppend[],
    timeoutMs: number,
  ): Promise<readonly MirrorAppended[]>;
  describeConfigs(resources: readonly DescribeConfigsOne[]): readonly DescribedConfigs[];
  /** The producers of partitions that have a replica on this broker. */
  describeProducers(
    items: readonly { readonly topic: string; readonly partition: PartitionIndex }[],
    timeoutMs?: number,
  ): Promise<readonly DescribedProducers[]>;
  /** The queues that keep records of these topics beyond their retention. */
  describeRetentionHolds(topics: readonly string[]): Promise<readonly RetentionHold[]>;
  /**
   * The contents of each directory in `log.dirs`, or only its replicas of `topics`. With
   * `replicasOnly`, the guard may omit the rest.
   */
  describeLogDirectories(
    replicasOnly?: boolean,
    topics?: readonly string[],
  ): Promise<readonly DescribedLogDirectory[]>;
  /** Starts moves between log directories. Returns one result per item, without waiting. */
  moveReplicas(items: readonly MoveReplicaOne[]): Promise<readonly (ItemError | undefined)[]>;
  initProducerId(): Promise<{ readonly producerId: number; readonly producerEpoch: number }>;
  /** An operator's abort of a transaction that hangs in one partition (KIP-664). */
  abortPartitionTransaction(request: AbortPartitionTransaction): Promise<MarkerResult>;
  describeQuorum(): Promise<QuorumDescription>;
  /**
   * Forwards to the active controller, waiting out an election within `timeoutMs`; may reject.
   * After an election `delete-topics` rejects with NOT_CONTROLLER, and the client must retry.
   */
  controller<Name extends AdminRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
    timeoutMs: number,
    quota?: MutationQuota,
  ): Promise<ControllerRequests[Name]["reply"]>;
  /** Rejects with FEATURE_UPDATE_FAILED, naming the brokers that do not support the level. */
  upgradeCluster(request: UpgradeCluster, timeoutMs: number): Promise<UpgradeClusterResult>;
  health(): BrokerHealth;
}
