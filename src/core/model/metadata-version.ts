/**
 * `metadata.version`: the level of the formats that a cluster stores and sends. A broker writes only
 * the formats of its cluster's level, so its binary can be rolled back until an operator raises it.
 */
import { OttlaError } from "./errors.ts";

/** The lowest and the highest level that a broker supports. */
export type MetadataVersionRange = readonly [lowest: number, highest: number];

/** The level that a feature needs, and the feature's name in the error, such as "a creation time". */
export interface FeatureLevel {
  readonly level: number;
  readonly feature: string;
}

/** Each new stored format takes the next level, and gets a fixture and a line in docs/upgrading.md. */
export const SUPPORTED_METADATA_VERSIONS: MetadataVersionRange = [13, 14];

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
