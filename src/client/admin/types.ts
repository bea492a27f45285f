/** The arguments and results of the admin client's methods. */
import type { BrokerId, LeaderEpoch, Offset, PartitionIndex } from "../../core/model/ids.ts";
import type { TopicPartition } from "../consumer/types.ts";
import type { ClientOptions } from "../options.ts";
import type { GroupState, GroupType } from "./group-admin.ts";

export type AdminOptions = ClientOptions;

export interface CallOptions {
  /** Timeout of the call, in ms. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Rejects the call with ABORTED. The broker may still apply the change. */
  readonly signal?: AbortSignal | undefined;
}

export interface ChangeOptions extends CallOptions {
  /** Returns the result without changing anything. Default false. */
  readonly validateOnly?: boolean | undefined;
}

export interface ConfirmOptions extends ChangeOptions {
  /** Accepts the loss that a CONFIRMATION_REQUIRED error names. Default false. */
  readonly confirm?: boolean | undefined;
}

export interface CreateTopicsOptions extends ChangeOptions {
  /**
   * Skips topics that exist, whatever their partitions and settings, and leaves them out of the
   * result. Default false.
   */
  readonly ifNotExists?: boolean | undefined;
}

export interface DeleteGroupsOptions extends CallOptions {
  /** Also removes the groups' settings, even those of a group that no longer exists. Default false. */
  readonly deleteConfigs?: boolean | undefined;
}

export interface DeleteTopicsOptions extends CallOptions {
  /** Skips topics that do not exist. Default false. */
  readonly ifExists?: boolean | undefined;
  /** Allows the internal topics and `_schemas`, in which the brokers keep their state. Default false. */
  readonly internal?: boolean | undefined;
}

export interface ListGroupsOptions extends CallOptions {
  /** Lists only groups in these states. Default: all groups. */
  readonly states?: readonly GroupState[] | undefined;
}

export interface ListReachableGroupsOptions extends ListGroupsOptions {
  /** How long to retry unavailable partitions of `__consumer_offsets`, in ms. Default 5,000. */
  readonly patienceMs?: number | undefined;
}

/** A group must meet every condition that is set. */
export interface SearchGroupsOptions extends ListReachableGroupsOptions {
  readonly type?: GroupType | undefined;
  /** Part of the id, in any case. */
  readonly text?: string | undefined;
  /** The group has an offset in this topic, or subscribes to it. */
  readonly topic?: string | undefined;
  /** The group is that of an `ottla/streams` application. */
  readonly streams?: boolean | undefined;
  /** Each coordinator may omit all matches but this many, those with the lowest ids. Default: no limit. */
  readonly limit?: number | undefined;
}

export interface TopicSelectionOptions extends CallOptions {
  /** Only these topics. One that is missing or hidden from the caller is left out. Default: all. */
  readonly topics?: readonly string[] | undefined;
}

export interface ListGroupOffsetsOptions extends CallOptions {
  /** Default: every partition with a committed offset. */
  readonly partitions?: readonly TopicPartition[] | undefined;
  /** Reject with UNSTABLE_OFFSET_COMMIT if a commit or a transaction may still change an offset. */
  readonly requireStable?: boolean | undefined;
}

export interface AdminCloseOptions {
  /** How long to wait for calls in progress, in ms. They then reject with CLOSED. Default: no wait. */
  readonly timeoutMs?: number | undefined;
}

export interface NewPartitions {
  readonly topic: string;
  /** The new total. */
  readonly partitions: number;
  /** The replicas of each new partition. Default: the controller assigns them. */
  readonly assignment?: readonly (readonly BrokerId[])[] | undefined;
}

export interface NewTopic {
  readonly name: string;
  /**
   * Number of partitions. Default: the length of `assignment`, or the broker's `num.partitions`.
   */
  readonly partitions?: number | undefined;
  /**
   * Replicas per partition. Default: taken from `assignment`, or the broker's
   * `default.replication.factor`.
   */
  readonly replicationFactor?: number | undefined;
  /**
   * The replicas of each partition, preferred leader first. Default: the controller assigns them.
   */
  readonly assignment?: readonly (readonly BrokerId[])[] | undefined;
  /** Topic settings, by their Kafka names. Durations and sizes may have units, such as "7d" or "1GiB". */
  readonly configs?: Readonly<Record<string, string | number | boolean>> | undefined;
}

export interface CreatedTopic {
  readonly name: string;
  readonly id: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** About settings that were accepted. Absent if there are none. */
  readonly warnings?: readonly string[];
}

export interface PartitionDescription {
  readonly partition: PartitionIndex;
  /** -1 if the partition has no leader. */
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  readonly replicas: readonly BrokerId[];
  readonly isr: readonly BrokerId[];
  /** Eligible leader replicas outside the ISR (KIP-966). */
  readonly elr: readonly BrokerId[];
  readonly lastKnownElr: readonly BrokerId[];
  /** The leader epoch of the last unclean election or recovery, which may have lost records. Absent if there was none. */
  readonly lossEpoch?: LeaderEpoch;
  readonly offlineReplicas: readonly BrokerId[];
}

export interface TopicDescription {
  readonly name: string;
  readonly id: string;
  /**
   * Rises when a failover to a cut or `ottla mirror rewind` removes records, whose offsets are then
   * used again. Absent if none has.
   */
  readonly rewindEpoch?: number;
  /** The parts of a record that must name a registered schema. Absent if the topic demands none. */
  readonly demandsSchema?: readonly ("key" | "value")[];
  /** Ordered by partition number. */
  readonly partitions: readonly PartitionDescription[];
}

export interface BrokerDescription {
  readonly id: BrokerId;
  readonly endpoints: readonly {
    readonly name: string;
    readonly host: string;
    readonly port: number;
  }[];
  /** Empty if the broker has no rack. */
  readonly rack: string;
  /** `broker.machine`, or else the advertised host. Absent if the broker has not reported it yet. */
  readonly machine?: string;
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
  readonly brokerEpoch: number;
  /** The levels of `metadata.version` that the broker supports. */
  readonly metadataVersions: { readonly min: number; readonly max: number };
  /** Set if it may hold replicas of topics that the caller may not describe. */
  readonly hasHiddenReplicas?: true;
}

export interface QuorumMember {
  readonly id: BrokerId;
  readonly directoryId: string;
  /** The last metadata log index that this member is known to have. */
  readonly matchIndex: number;
  /** Time since the leader last heard from this member, in ms. */
  readonly lastContactMs: number;
}

export interface DescribeClusterOptions extends CallOptions {
  /** Also ask every broker what is wrong. One that does not answer costs up to 1 s. Default false. */
  readonly includeProblems?: boolean | undefined;
}

export interface ClusterProblem {
  /** Later releases may add kinds. */
  readonly kind:
    | "no-controller"
    | "disk-full"
    | "diverged-replicas"
    | "broker-fenced"
    | "broker-silent"
    | "broker-shutting-down"
    | "broker-set-aside"
    | "broker-saturated"
    | "offline-partitions"
    | "under-min-isr"
    | "mirror-stopped"
    | "mirror-stale"
    | "mirror-incomplete"
    | "replicas-not-spread"
    | "voters-not-spread"
    | "voter-missing"
    | "too-few-voters"
    | "voter-list-unsafe"
    | "settings-differ"
    | "repair-waiting"
    | "under-replicated";
  readonly severity: "error" | "warning";
  /** What is wrong and what to do, for people. */
  readonly sentence: string;
  /** Up to five of the affected topics. */
  readonly topics: readonly string[];
  /** The broker that is silent, set aside or saturated. */
  readonly brokerId?: BrokerId | undefined;
  /** Set aside: `disk`, `replication`, `response` or `unreachable`. Saturated: `commits` or `cpu`. */
  readonly cause?: string | undefined;
}

export interface ClusterDescription {
  readonly clusterId: string;
  /** -1 if no controller is known. */
  readonly controllerId: BrokerId;
  readonly brokers: readonly BrokerDescription[];
  /** Null while there is no active controller. */
  readonly quorum: {
    readonly leaderId: BrokerId;
    readonly term: number;
    readonly commitIndex: number;
    readonly voters: readonly QuorumMember[];
    readonly observers: readonly QuorumMember[];
    /** The voters that the cluster should have. */
    readonly wantedVoterIds?: readonly BrokerId[];
    /** Those of them that do not answer, or do not vote yet. */
    readonly missingVoterIds?: readonly BrokerId[];
  } | null;
  readonly metadataVersion: number;
  /** With `includeProblems`, the most serious first. */
  readonly problems?: readonly ClusterProblem[];
}

export interface UpgradeClusterOptions extends CallOptions {
  /** The level to raise to. Default: the highest that any registered broker supports. */
  readonly metadataVersion?: number | undefined;
  /** Check the upgrade and change nothing. Default false. */
  readonly validateOnly?: boolean | undefined;
}

/** Both levels are equal if the cluster was at that level already. */
export interface ClusterUpgrade {
  readonly previousMetadataVersion: number;
  readonly metadataVersion: number;
  /**
   * Topics that got `remote.storage.enable=true` while it had no effect. They are not tiered until it
   * is set again. At most 1,000; absent if there are none.
   */
  readonly dormantTieringTopics?: string[];
  /**
   * Topics whose `min.insync.replicas` needs every replica. From this upgrade on, they refuse `acks=1`
   * too while one of their brokers is down. At most 1,000; absent if there are none.
   */
  readonly topicsWithoutSpareReplica?: string[];
}

export interface ConfigResource {
  readonly type: "topic" | "broker";
  /** A topic's name, a broker's id, or "" for the default of all brokers. */
  readonly name: string;
}

export interface ConfigEntry {
  readonly key: string;
  readonly value: string;
  /** DYNAMIC_TOPIC_CONFIG, DYNAMIC_BROKER_CONFIG, STATIC_BROKER_CONFIG, DEFAULT_CONFIG, ... */
  readonly source: string;
  readonly readOnly: boolean;
  readonly type: string;
  readonly documentation: string;
  /** False if the setting is accepted and stored but has no effect on the broker. */
  readonly hasEffect: boolean;
}

export interface ResourceConfig extends ConfigResource {
  readonly entries: readonly ConfigEntry[];
}

export interface ConfigChange {
  readonly key: string;
  readonly operation: "set" | "delete" | "append" | "subtract";
  /** Not used by "delete". Durations and sizes may have units, such as "7d" or "1GiB". */
  readonly value?: string | number | boolean | undefined;
}

export interface AlteredConfigs {
  /** The named keys, without those that were already stored like this. */
  readonly changedKeys: readonly string[];
  /** About settings that were accepted. */
  readonly warnings: readonly string[];
}

export interface ConfigAlteration extends ConfigResource {
  readonly changes: readonly ConfigChange[];
}

export interface OffsetQuery extends TopicPartition {
  /**
   * "end" is the high watermark, "max-timestamp" the record with the largest timestamp. `fromOffset`
   * finds the first offset from there on that is neither a transaction marker nor an aborted record.
   */
  readonly offset:
    | "beginning"
    | "end"
    | "max-timestamp"
    | { readonly timestampMs: number }
    | { readonly fromOffset: Offset };
}

export interface ListedOffset extends TopicPartition {
  /** -1 if no record matches. */
  readonly offset: Offset;
  /** The record's timestamp, in ms since the Unix epoch. -1 if the query was not by timestamp. */
  readonly timestamp: number;
  readonly leaderEpoch: LeaderEpoch;
}

export interface RecordDeletion extends TopicPartition {
  /**
   * Records below this offset are deleted. "high-watermark" deletes every record that consumers can
   * read.
   */
  readonly beforeOffset: Offset | "high-watermark";
  /** Rejects with PREVIEW_OUTDATED if the topic has another id. Default: any id. */
  readonly topicId?: string | undefined;
}

export interface DeletedRecords extends TopicPartition {
  /** The new log start offset. */
  readonly lowWatermark: Offset;
}

export interface LeaderElection {
  /** "unclean" may lose acknowledged records. */
  readonly type: "preferred" | "unclean";
  /** Default: every partition that needs an election. */
  readonly partitions?: readonly TopicPartition[] | undefined;
}

export interface ElectedLeader extends TopicPartition {
  readonly leader: BrokerId;
}

export interface ListOffsetsOptions extends CallOptions {
  /**
   * With "read_committed", the log ends at the last stable offset, before the oldest open
   * transaction. Default "read_uncommitted".
   */
  readonly isolationLevel?: "read_committed" | "read_uncommitted" | undefined;
}
