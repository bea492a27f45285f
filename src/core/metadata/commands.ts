/**
 * The requests to the active controller and its replies, as plain JSON-serializable data. A
 * function in `decide/` decides each request. A request that only a live broker may send carries
 * the broker epoch, and fails with STALE_BROKER_EPOCH once a newer incarnation has registered
 * (KIP-903).
 */

import type { ErrorCode } from "../model/errors.ts";
import type {
  BrokerEpoch,
  BrokerId,
  ClusterId,
  DirectoryId,
  IncarnationId,
  LeaderEpoch,
  LogIndex,
  PartitionEpoch,
  PartitionIndex,
  Term,
  TopicId,
  TopicPartition,
} from "../model/ids.ts";
import type { BackupRequests } from "./backups.ts";
import type { MirrorRequests } from "./mirrors.ts";
import type { ReassignmentRequests, StorageReport } from "./reassignment-commands.ts";
import type { ConfigResourceType, Endpoint } from "./records.ts";
import type { RemoteLogRequests } from "./remote-logs.ts";
import type { RestoreRequests } from "./restores.ts";
import type { SecurityRequests } from "./security-commands.ts";
import type { VoterRequests } from "./voters.ts";

export interface RegisterBroker {
  readonly brokerId: BrokerId;
  readonly incarnationId: IncarnationId;
  /** Undefined: the broker has not belonged to a cluster yet. */
  readonly clusterId: ClusterId | undefined;
  readonly endpoints: readonly Endpoint[];
  readonly rack: string | null;
  /** `broker.machine`, if it is set. */
  readonly machine?: string | undefined;
  readonly directories: readonly DirectoryId[];
  readonly features: readonly [number, number];
  /**
   * The broker epoch that the previous incarnation recorded at a clean shutdown, or -1 (KIP-966).
   */
  readonly cleanShutdownEpoch: BrokerEpoch;
  /**
   * Replicas whose log ends below its durable mark, or that were quarantined. They leave the ISR
   * and ELR before the broker is unfenced. Fsync and the durable mark show that all other logs are
   * complete.
   */
  readonly lostReplicas: readonly TopicPartition[];
}

export interface AlterPartitionItem extends TopicPartition {
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
  readonly newIsr: readonly { readonly brokerId: BrokerId; readonly brokerEpoch: BrokerEpoch }[];
  /** Replicas whose durable end fell: they leave the ISR, and must not be kept in the ELR. */
  readonly lost?: readonly BrokerId[];
  /** Why members leave, for the controller's log. */
  readonly leaving?:
    | readonly { readonly brokerId: BrokerId; readonly reason: string }[]
    | undefined;
}

export interface AlterPartition {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly partitions: readonly AlterPartitionItem[];
}

/** The error of one item in a batch request. */
export interface ItemError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly field?: string;
}

export interface AlterPartitionResult extends TopicPartition {
  readonly error: ItemError | null;
}

export interface NewTopic {
  readonly name: string;
  /** -1: `num.partitions` (also with `assignment`). */
  readonly partitionsCount: number;
  /** -1 means `default.replication.factor`. If that is unset: 3, or the broker count if smaller. */
  readonly replicationFactor: number;
  /**
   * Reduces the replication factor to the number of registered brokers, including fenced ones, as
   * with -1. By default the request fails if the factor cannot be met.
   */
  readonly clampReplicationFactor?: boolean | undefined;
  /** Replicas by partition; empty: the controller places them. */
  readonly assignment: readonly (readonly BrokerId[])[];
  readonly configs: Readonly<Record<string, string>>;
}

export interface CreateTopics {
  readonly topics: readonly NewTopic[];
  /** Validates the request and replies without changing anything. */
  readonly validateOnly: boolean;
}

export interface CreateTopicResult {
  readonly name: string;
  readonly error: ItemError | null;
  readonly topicId: TopicId;
  readonly partitionsCount: number;
  readonly replicationFactor: number;
}

export interface DeleteTopics {
  /** Each by name or by id. */
  readonly topics: readonly { readonly name?: string; readonly topicId?: TopicId }[];
}

export interface DeleteTopicResult {
  readonly name: string;
  readonly topicId: TopicId;
  readonly error: ItemError | null;
}

export interface CreatePartitions {
  readonly topic: string;
  /** The new total. */
  readonly partitionsCount: number;
  /** Replicas of the new partitions; empty: the controller places them. */
  readonly assignment: readonly (readonly BrokerId[])[];
  readonly validateOnly: boolean;
}

export interface ConfigOperation {
  readonly key: string;
  readonly operation: "set" | "delete" | "append" | "subtract";
  readonly value: string | null;
}

export interface AlterConfigs {
  readonly resources: readonly {
    readonly resource: ConfigResourceType;
    readonly name: string;
    readonly operations: readonly ConfigOperation[];
    /** Resets every key that no operation names to its default. Default false. */
    readonly replace?: boolean | undefined;
  }[];
  readonly validateOnly: boolean;
}

export interface AlterConfigResult {
  readonly resource: ConfigResourceType;
  readonly name: string;
  readonly error: ItemError | null;
}

export interface ReassignPartition {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** The target replicas in order of preference. Null cancels the reassignment in progress. */
  readonly replicas: readonly BrokerId[] | null;
}

export interface ReassignPartitions {
  readonly partitions: readonly ReassignPartition[];
  /** If false, a reassignment that changes the number of replicas fails (KIP-860). */
  readonly allowReplicationFactorChange: boolean;
}

export interface ReassignPartitionResult {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly error: ItemError | null;
}

export interface ElectLeaders {
  readonly type: "preferred" | "unclean";
  /** Null: every partition that needs it. */
  readonly partitions:
    | readonly { readonly topic: string; readonly partition: PartitionIndex }[]
    | null;
}

export interface ElectLeaderResult {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly leader: BrokerId;
  readonly error: ItemError | null;
}

export interface AllocateProducerIds {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
}

/** Replicas that storage errors took offline. They leave the ISR and give up leadership. */
export interface ReplicasFailed {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly partitions: readonly TopicPartition[];
}

/** Reports each replica's directory (KIP-858), and whether the replica has lost records. */
export interface AssignDirectories {
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly partitions: readonly (TopicPartition & {
    readonly directoryId: DirectoryId;
    /** The log ends below its durable mark, so it lost records that it had reported as durable. */
    readonly lost: boolean;
  })[];
}

export interface UpgradeCluster {
  /** Undefined: the highest level that any registered broker supports. */
  readonly metadataVersion: number | undefined;
  readonly validateOnly: boolean;
}

export interface UpgradeClusterResult {
  readonly previousMetadataVersion: number;
  readonly metadataVersion: number;
  /** Added by the broker that was asked, if there are any. */
  readonly dormantTieringTopics?: string[];
}

export interface QuorumDescription {
  readonly leaderId: BrokerId;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly voters: readonly QuorumMember[];
  readonly observers: readonly QuorumMember[];
  /** The voters that the cluster should have. This and the next two are absent up to 0.5.0. */
  readonly wantedVoterIds?: readonly BrokerId[];
  /** Those of them that do not answer, or do not vote yet. */
  readonly missingVoterIds?: readonly BrokerId[];
  /** Whether they come from the metadata, and not from the properties. */
  readonly areVotersStored?: boolean;
  /** Why the active controller does not proceed with an automatic repair that is needed. */
  readonly repairWait?: string;
}

export interface QuorumMember {
  readonly id: BrokerId;
  readonly directoryId: DirectoryId;
  readonly matchIndex: LogIndex;
  /** Milliseconds since the leader last heard from it; 0 for the leader itself. */
  readonly lastContactMs: number;
}

/** Request and reply by name. */
export interface ControllerRequests
  extends RemoteLogRequests,
    SecurityRequests,
    BackupRequests,
    RestoreRequests,
    MirrorRequests,
    VoterRequests,
    ReassignmentRequests {
  readonly "register-broker": {
    readonly request: RegisterBroker;
    readonly reply: { readonly brokerEpoch: BrokerEpoch; readonly index: LogIndex };
  };
  readonly "unregister-broker": {
    readonly request: { readonly brokerId: BrokerId };
    readonly reply: Record<string, never>;
  };
  readonly "upgrade-cluster": {
    readonly request: UpgradeCluster;
    readonly reply: UpgradeClusterResult;
  };
  readonly "alter-partition": {
    readonly request: AlterPartition;
    readonly reply: { readonly partitions: readonly AlterPartitionResult[] };
  };
  readonly "create-topics": {
    readonly request: CreateTopics;
    readonly reply: { readonly topics: readonly CreateTopicResult[] };
  };
  readonly "delete-topics": {
    readonly request: DeleteTopics;
    readonly reply: { readonly topics: readonly DeleteTopicResult[] };
  };
  readonly "create-partitions": {
    readonly request: CreatePartitions;
    readonly reply: Record<string, never>;
  };
  readonly "alter-configs": {
    readonly request: AlterConfigs;
    readonly reply: { readonly resources: readonly AlterConfigResult[] };
  };
  readonly "reassign-partitions": {
    readonly request: ReassignPartitions;
    readonly reply: { readonly partitions: readonly ReassignPartitionResult[] };
  };
  readonly "elect-leaders": {
    readonly request: ElectLeaders;
    readonly reply: { readonly partitions: readonly ElectLeaderResult[] };
  };
  readonly "allocate-producer-ids": {
    readonly request: AllocateProducerIds;
    readonly reply: { readonly start: number; readonly count: number };
  };
  readonly "replicas-failed": {
    readonly request: ReplicasFailed;
    readonly reply: Record<string, never>;
  };
  readonly "assign-directories": {
    readonly request: AssignDirectories;
    /** The metadata log index from which the controller knows of the report. */
    readonly reply: { readonly index: LogIndex };
  };
  readonly "report-storage": {
    readonly request: StorageReport;
    readonly reply: Record<string, never>;
  };
  readonly "describe-quorum": {
    readonly request: Record<string, never>;
    readonly reply: QuorumDescription;
  };
}
export type ControllerRequestName = keyof ControllerRequests;
