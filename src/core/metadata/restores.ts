/** A restore in the metadata: the mark on its topics, its records, and its requests to the controller. */
import type { ClusterId, LeaderEpoch, Offset, PartitionIndex, TopicId } from "../model/ids.ts";
import type { TopicLimitAlteration } from "../model/topic-limits.ts";
import type { MarkedAcl } from "../security/acl/binding.ts";
import type { QuotaChange, UserChange } from "./security-commands.ts";

/** Where a topic's records come from. Clients cannot read or write the topic while it has this mark. */
export interface RestoreSource {
  readonly clusterId: ClusterId;
  readonly point: string;
  /** The topic's name in the point, or null if the whole cluster is restored. */
  readonly topic: string | null;
  /** Only in a topic's mark. A resumed restore learns from it what its earlier runs left out. */
  readonly gaps?: readonly RestoreGap[] | undefined;
}

/** Offsets that a restore leaves empty, because their objects are lost. */
export interface RestoreGap {
  readonly partition: PartitionIndex;
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  /** The records exist, but the restore aborted their transaction, whose marker is lost. */
  readonly aborted?: boolean | undefined;
}

/** The most gaps in a mark. A partition with a gap beyond them cannot be resumed. */
export const RESTORE_GAPS_COUNT = 2_000;

/** Follows the `topic` record, in the same entry. A later one replaces it to add gaps. */
export interface TopicRestoringRecord {
  readonly type: "topic-restoring";
  readonly topicId: TopicId;
  readonly source: RestoreSource;
}

/**
 * Ends the restore that the topic belongs to, for all its topics at once. Their partitions get a new
 * leader epoch, so coordinators load them and late batches of the restore are refused.
 */
export interface RestoreFinishedRecord {
  readonly type: "restore-finished";
  readonly topicId: TopicId;
}

interface MaybeRestoring {
  readonly restoring?: RestoreSource;
}

/** The topics whose restore ends together with that of `topic`, which is one of them. */
export function restoredWith<Topic extends MaybeRestoring>(
  topic: Topic,
  topics: Iterable<Topic>,
): Topic[] {
  return isOfClusterRestore(topic) ? [...topics].filter(isOfClusterRestore) : [topic];
}

export function isOfClusterRestore({ restoring }: MaybeRestoring): boolean {
  return restoring?.topic === null;
}

export interface RestoreTopic {
  readonly name: string;
  readonly partitionsCount: number;
  /** Lowered to the number of brokers. */
  readonly replicationFactor: number;
  /** The first leader epoch of every partition. */
  readonly leaderEpoch: LeaderEpoch;
  readonly configs: Readonly<Record<string, string>>;
  /** Added to the mark of a topic that is being restored. */
  readonly gaps?: readonly RestoreGap[] | undefined;
}

/** Creates those of the topics that this restore has not created yet. */
export interface StartRestore {
  readonly source: RestoreSource;
  /** The point's. It counts only for a whole cluster. */
  readonly nextProducerId: number;
  readonly topics: readonly RestoreTopic[];
  readonly validateOnly: boolean;
}

export interface StartedTopic {
  readonly name: string;
  /** "" if the topic was only validated. */
  readonly topicId: TopicId;
  readonly replicationFactor: number;
  readonly gaps?: readonly RestoreGap[] | undefined;
}

export interface RestoredConfig {
  readonly resource: "broker" | "group";
  readonly name: string;
  readonly key: string;
  readonly value: string;
}

/** What the cluster has already is kept. */
export interface RestoredSettings {
  readonly configs: readonly RestoredConfig[];
  readonly quotas: readonly QuotaChange[];
  readonly limits?: readonly TopicLimitAlteration[] | undefined;
  readonly users: readonly UserChange[];
  readonly acls: readonly MarkedAcl[];
}

export interface FinishRestore extends RestoredSettings {
  /** One of the restore's topics. Null only adds the settings. */
  readonly topicId: TopicId | null;
}

export interface RunningRestore {
  readonly source: RestoreSource;
  /** One of its topics. */
  readonly name: string;
  readonly topicId: TopicId;
}

export interface RestoreRequests {
  readonly "describe-restores": {
    readonly request: Record<string, never>;
    readonly reply: {
      readonly clusterId: ClusterId;
      readonly restores: readonly RunningRestore[];
    };
  };
  readonly "start-restore": {
    readonly request: StartRestore;
    readonly reply: {
      readonly topics: readonly StartedTopic[];
      /** The cluster time. Missing or 0 if it is unconfirmed. */
      readonly nowMs?: number;
    };
  };
  readonly "finish-restore": {
    readonly request: FinishRestore;
    /** One sentence for each setting that was left out. */
    readonly reply: { readonly skipped: readonly string[] };
  };
  /** Deletes the topics of the restore that this topic belongs to. */
  readonly "cancel-restore": {
    readonly request: { readonly topicId: TopicId };
    readonly reply: { readonly topicsCount: number };
  };
}

/**
 * Leader epochs continue this far above the point's, past those that surviving clients have seen. It
 * is too small to be taken for a recovery (`isRecoveryBetweenEpochs`).
 */
export const LEADER_EPOCH_STEP = 100_000;
