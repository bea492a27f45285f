/**
 * `metadata.version`: the level of the formats that a cluster stores and sends. A broker writes only
 * the formats of its cluster's level, so its binary can be rolled back until an operator raises it.
 */
import { OttlaError } from "./errors.ts";

/** The lowest and the highest level that a broker supports. */
export type MetadataVersionRange = readonly [lowest: number, highest: number];

/** The level that a feature needs, and the feature's name in the error, such as "a backup". */
export interface FeatureLevel {
  readonly level: number;
  readonly feature: string;
}

/** Each new stored format takes the next level, and gets a fixture and a line in docs/upgrading.md. */
export const SUPPORTED_METADATA_VERSIONS: MetadataVersionRange = [13, 14];

/** Transactional batches, markers and `__transaction_state`. */
export const TRANSACTIONS_METADATA_VERSION = 2;

/** The journal that the partitions of a log directory share. */
export const JOURNAL_METADATA_VERSION = 3;

/** ACLs, SCRAM credentials and client quotas in the metadata log. */
export const SECURITY_METADATA_VERSION = 4;

/** Consumer groups (KIP-848) in `__consumer_offsets`, and the settings of groups. */
export const CONSUMER_GROUPS_METADATA_VERSION = 5;

/** Share groups (KIP-932) and the state of their partitions in `__consumer_offsets`. */
export const SHARE_GROUPS_METADATA_VERSION = 6;

/** The reassignment job in the metadata log. */
export const OPERATIONS_METADATA_VERSION = 7;

/** No new format: brokers that enforce ACLs must authenticate their peers, or opt out. */
export const PEER_AUTHENTICATION_METADATA_VERSION = 8;

/** Uploads, backups and restores in the metadata log, and logs whose oldest part is only in the store. */
export const REMOTE_STORAGE_METADATA_VERSION = 9;

/** `__scheduled`, and the due times of retries in the state of share groups. */
export const SCHEDULES_METADATA_VERSION = 10;

/** Owners and deduplication in `__scheduled`, and locks and lost jobs in the state of share groups. */
export const JOBS_METADATA_VERSION = 11;

/** Runs of batches as one entry of a segment. */
export const RUNS_METADATA_VERSION = 11;

/** Journal files that are reused, with a generation in their names and frames. */
export const REUSED_JOURNAL_METADATA_VERSION = 11;

/** The settings that Kafka 4.4 added, in the metadata log. */
export const KAFKA_4_4_METADATA_VERSION = 11;

/** The marks of mirrored topics in the metadata log. */
export const MIRRORS_METADATA_VERSION = 11;

/** The origins of topics, settings and ACLs, and a standby's cuts, in the metadata log. */
export const STANDBY_METADATA_VERSION = 12;

/** The brokers' machines and automatic repairs in the metadata log. */
export const PLACEMENT_METADATA_VERSION = 12;

/** Topic limits in the metadata log. */
export const TOPIC_LIMITS_METADATA_VERSION = 12;

/** A token's groups in forwarded calls, and in the owners of `__scheduled`. */
export const TOKEN_GROUPS_METADATA_VERSION = 12;

/** The voters, the nodes' profiles and the decommission of a machine in the metadata log. */
export const VOTERS_METADATA_VERSION = 13;

/** The mark on a Deny ACL that was added by hand, in the metadata log. */
export const MANUAL_DENIES_METADATA_VERSION = 13;

/** The topic setting that excludes queues from retention holds. */
export const HOLD_EXCLUSIONS_METADATA_VERSION = 13;

/** Values of settings that are beyond what Ottla supports, in the metadata log. */
export const UNSUPPORTED_VALUES_METADATA_VERSION = 13;

/** A broker that supports this level reports its log ends for partitions without a leader. Nothing new is stored. */
export const LOG_REPORTS_METADATA_VERSION = 13;

/** When partitions and consumer groups began, so that a group reads a later partition from its start. */
export const BEGINNINGS_METADATA_VERSION = 14;

/** The sources of a queue's default dead-letter topic, which decide who may read it. */
export const DEAD_LETTERS_METADATA_VERSION = 14;

/** The names of a queue's topics. Every broker then starts a queue at its earliest job by default. */
export const QUEUE_STARTS_METADATA_VERSION = 14;

/** A broker that supports this level tells others which records its queues and groups need. Nothing new is stored. */
export const QUEUE_LISTS_METADATA_VERSION = 14;

/** When a partition last lost committed records, so that a cursor does not skip the offsets that are used again. */
export const LOSS_EPOCHS_METADATA_VERSION = 14;

/** `acks=1` means `acks=all`, and `leader.acks.enable` in the metadata log. */
export const ACKS_ONE_METADATA_VERSION = 14;
/** Logins need authenticated peers, and the certificates of removed brokers can be refused. */
export const CLOSED_PEERS_METADATA_VERSION = 14;

/** Lists name a scheduled record's revision. An older leader would ignore it in a cancellation. */
export const SCHEDULE_REVISIONS_METADATA_VERSION = 14;

/** One record of `__scheduled` keeps the deduplication ids of several delivered records. */
export const SHARED_EXPIRY_METADATA_VERSION = 14;

/** The settings with which a topic demands a schema. An older leader would not enforce them. */
export const SCHEMA_DEMANDS_METADATA_VERSION = 14;

/** Data from below this level is migrated to it: see `src/core/metadata/migration.ts`. */
export const LOWEST_METADATA_VERSION: number = SUPPORTED_METADATA_VERSIONS[0];

/** The level at which a new cluster starts. */
export const HIGHEST_METADATA_VERSION: number = SUPPORTED_METADATA_VERSIONS[1];

export function formatRange([lowest, highest]: MetadataVersionRange): string {
  return lowest === highest ? `${lowest}` : `${lowest} to ${highest}`;
}

/** Throws UNSUPPORTED_VERSION if a cluster at the level `current` may not use `feature` yet. */
export function requireMetadataVersion(current: number, needed: number, feature: string): void {
  if (current >= needed) return;
  throw new OttlaError(
    "UNSUPPORTED_VERSION",
    `${feature} needs metadata.version ${needed}, and the cluster is at ${current}: run \`ottla cluster upgrade\``,
    { field: "metadata.version" },
  );
}

/** The error of a broker that finds, in `where`, a level that only a newer release supports. */
export function newerReleaseError(where: string, level: number): OttlaError {
  return new OttlaError(
    "NEWER_RELEASE_REQUIRED",
    `${where} is at format version ${level}, which a newer release of Ottla wrote; this release supports ${formatRange(SUPPORTED_METADATA_VERSIONS)}`,
    { field: "metadata.version" },
  );
}
