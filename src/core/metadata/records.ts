/**
 * The record types of the metadata log. They are persisted, so a type and version never change
 * their meaning. A new field is optional, and needs a new `metadata.version`. A log entry holds the
 * records of one change, which apply atomically. See `record-codec.ts` for the encoding.
 */

import type { NodeProfile } from "../config/node-profile.ts";
import type {
  BrokerEpoch,
  BrokerId,
  ClusterId,
  DirectoryId,
  IncarnationId,
  LeaderEpoch,
  PartitionEpoch,
  PartitionIndex,
  TopicId,
} from "../model/ids.ts";
import type { TopicLimit } from "../model/topic-limits.ts";
import type { AclBinding, StoredAcl } from "../security/acl/binding.ts";
import type { QuotaEntity, QuotaKey } from "../security/quota/entity.ts";
import type { ScramCredential, ScramMechanism } from "../security/scram-credential.ts";
import type { BackupsRecord } from "./backups.ts";
import type { BrokerLabels } from "./broker-labels.ts";
import type { Rewind } from "./mirror-cuts.ts";
import type { MirrorRecord } from "./mirrors.ts";
import type { SettingOriginsRecord, TopicOrigin } from "./origins.ts";
import type { ReassignmentJobChangeRecord, ReassignmentJobRecord } from "./reassignment-job.ts";
import type { RemoteLogRecord, RemoteTokensRecord } from "./remote-logs.ts";
import type { RestoreFinishedRecord, TopicRestoringRecord } from "./restores.ts";
import type { UncopiedRecord } from "./uncopied.ts";
import type { VotersRecord } from "./voters.ts";

/** Always the first record of a cluster. It determines which record types may be written. */
export interface FeatureLevelRecord {
  readonly type: "feature-level";
  readonly name: "metadata.version";
  readonly level: number;
}

export interface ClusterRecord {
  readonly type: "cluster";
  readonly clusterId: ClusterId;
}

/** A named endpoint, as in `advertised.listeners`. */
export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface RegisterBrokerRecord extends BrokerLabels {
  readonly type: "register-broker";
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly incarnationId: IncarnationId;
  readonly endpoints: readonly Endpoint[];
  readonly rack: string | null;
  readonly directories: readonly DirectoryId[];
  /** Lowest and highest metadata.version that the broker's code understands. */
  readonly features: readonly [number, number];
  /**
   * From `metadata.version` 13, it is stored before the broker is unfenced. The record has it only in
   * a snapshot.
   */
  readonly profile?: NodeProfile;
}

/** It has labels for a broker that registered before the cluster's level could store them. */
export interface BrokerChangeRecord extends BrokerLabels {
  readonly type: "broker-change";
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly fenced?: boolean;
  readonly inControlledShutdown?: boolean;
  readonly profile?: NodeProfile;
}

export interface UnregisterBrokerRecord {
  readonly type: "unregister-broker";
  readonly brokerId: BrokerId;
}

export interface TopicRecord {
  readonly type: "topic";
  readonly topicId: TopicId;
  readonly name: string;
  /** Absent for a topic from before `metadata.version` 12, and one that a recovery found on a disk. */
  readonly origin?: TopicOrigin;
  /**
   * The last one. It outlives the mark, for replicas and clients that were away. The record has it
   * only in a snapshot.
   */
  readonly rewind?: Rewind;
}

export interface RemoveTopicRecord {
  readonly type: "remove-topic";
  readonly topicId: TopicId;
}

/** Only the migration writes it, while no broker serves. The topic's settings move with it. */
export interface RenameTopicRecord {
  readonly type: "rename-topic";
  readonly topicId: TopicId;
  readonly name: string;
}

/** The whole state of a partition. */
export interface PartitionState {
  /** In order of preference: the first is the preferred leader. */
  readonly replicas: readonly BrokerId[];
  /** The directory of each replica, in the same order. "" until the broker has assigned one. */
  readonly directories: readonly DirectoryId[];
  readonly isr: readonly BrokerId[];
  /** Eligible leader replicas (KIP-966): hold everything below the high watermark, not in the ISR. */
  readonly elr: readonly BrokerId[];
  /**
   * Replicas that would be in the ELR if their storage had not failed. Such a replica joins the ELR
   * when it reports a complete log. Absent if empty.
   */
  readonly failed?: readonly BrokerId[];
  /**
   * While there is no leader: the last leader if it left the ELR because its storage failed, or the
   * last member if the ISR and ELR became empty. Otherwise -1.
   */
  readonly lastKnownLeader: BrokerId;
  /**
   * Whether the last known leader reported that it lost its log's tail. If so, only an unclean
   * election can make it leader again. Otherwise its election is clean. Absent if false.
   */
  readonly lastKnownLeaderLost?: boolean;
  /** During a reassignment (KIP-455), the replicas that are being added and removed. */
  readonly adding: readonly BrokerId[];
  readonly removing: readonly BrokerId[];
  /** -1: none. */
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
  /** See `creation-times.ts`. Absent if the partition is from before `metadata.version` 14. */
  readonly createdMs?: number;
  /** The leader epoch of the last unclean election or recovery, since `metadata.version` 14. */
  readonly lossEpoch?: LeaderEpoch;
}

export interface PartitionRecord extends PartitionState {
  readonly type: "partition";
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

/**
 * Fields that are present replace the old values. If `leader` is present, the leader epoch
 * increases by one, even for the same leader. The partition epoch increases by one with every
 * record.
 */
export interface PartitionChangeRecord {
  readonly type: "partition-change";
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly replicas?: readonly BrokerId[];
  readonly directories?: readonly DirectoryId[];
  readonly isr?: readonly BrokerId[];
  readonly elr?: readonly BrokerId[];
  readonly failed?: readonly BrokerId[];
  readonly lastKnownLeader?: BrokerId;
  readonly lastKnownLeaderLost?: boolean;
  readonly adding?: readonly BrokerId[];
  readonly removing?: readonly BrokerId[];
  readonly leader?: BrokerId;
  /** The leader was elected from outside ISR and ELR: data may be lost; counted and logged. */
  readonly unclean?: true;
}

/** `name` is a topic's name, a group's id, a broker's id in digits, or "" for all brokers. */
export interface ConfigRecord {
  readonly type: "config";
  readonly resource: ConfigResourceType;
  readonly name: string;
  readonly key: string;
  /** Null: back to the default. */
  readonly value: string | null;
}
export type ConfigResourceType = "topic" | "broker" | "group";

/** Producer ids below `nextProducerId` have been allocated. */
export interface ProducerIdsRecord {
  readonly type: "producer-ids";
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly nextProducerId: number;
}

/** Only in snapshots. It holds the counters that the other records cannot reconstruct. */
export interface CountersRecord {
  readonly type: "counters";
  readonly lastBrokerEpoch: BrokerEpoch;
  readonly uncleanElectionsCount: number;
  readonly deletedTopicIds?: readonly TopicId[];
  /** From level 14. */
  readonly lastCreatedMs?: number;
}

export interface AclRecord extends StoredAcl {
  readonly type: "acl";
}

export interface RemoveAclRecord extends AclBinding {
  readonly type: "remove-acl";
}

export interface ScramCredentialRecord {
  readonly type: "scram-credential";
  readonly user: string;
  readonly mechanism: ScramMechanism;
  /** Null removes the credential. */
  readonly credential: ScramCredential | null;
}

export interface ClientQuotaRecord {
  readonly type: "client-quota";
  readonly entity: QuotaEntity;
  readonly key: QuotaKey;
  /** Null removes the quota. */
  readonly value: number | null;
}

/** Replaces the limit of its prefix. A record without rules removes it. */
export interface TopicLimitRecord extends TopicLimit {
  readonly type: "topic-limit";
}

export type SecurityRecord =
  AclRecord | RemoveAclRecord | ScramCredentialRecord | ClientQuotaRecord | TopicLimitRecord;

export type MetadataRecord =
  | FeatureLevelRecord
  | ClusterRecord
  | RegisterBrokerRecord
  | BrokerChangeRecord
  | UnregisterBrokerRecord
  | VotersRecord
  | TopicRecord
  | TopicRestoringRecord
  | RestoreFinishedRecord
  | MirrorRecord
  | SettingOriginsRecord
  | UncopiedRecord
  | RemoveTopicRecord
  | RenameTopicRecord
  | PartitionRecord
  | PartitionChangeRecord
  | ConfigRecord
  | ProducerIdsRecord
  | CountersRecord
  | RemoteLogRecord
  | RemoteTokensRecord
  | BackupsRecord
  | ReassignmentJobRecord
  | ReassignmentJobChangeRecord
  | SecurityRecord;
