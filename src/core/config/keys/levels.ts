/**
 * The `metadata.version` from which a key or a value may be stored. An older broker would not apply it,
 * and would refuse it when it restores or recreates the topic.
 */

import {
  ACKS_ONE_METADATA_VERSION,
  CLOSED_PEERS_METADATA_VERSION,
  DEAD_LETTERS_METADATA_VERSION,
  HOLD_EXCLUSIONS_METADATA_VERSION,
  KAFKA_4_4_METADATA_VERSION,
  PLACEMENT_METADATA_VERSION,
  requireMetadataVersion,
  SCHEMA_DEMANDS_METADATA_VERSION,
  UNSUPPORTED_VALUES_METADATA_VERSION,
} from "../../model/metadata-version.ts";
import { demandedPartOf } from "../../model/schema-demand.ts";
import { actingValue, type ConfigScope } from "../definitions.ts";
import { EXCLUDED_GROUPS } from "../hold-exclusions.ts";
import { isLetterKey } from "../letter-keys.ts";
import { REMOVED_IDS } from "../security/removed-brokers.ts";

const KAFKA_4_4_KEYS: ReadonlySet<string> = new Set([
  "consumer.assignor.offload.enable",
  "errors.deadletterqueue.auto.create.topics.enable",
  "errors.deadletterqueue.group.enable",
  "errors.deadletterqueue.topic.name.prefix",
  "group.consumer.assignor.offload.enable",
  "group.share.assignor.offload.enable",
  "group.streams.assignor.offload.enable",
  "log.remote.copy.lag.bytes",
  "log.remote.copy.lag.ms",
  "max.decompressed.message.bytes",
  "remote.copy.lag.bytes",
  "remote.copy.lag.ms",
  "share.assignor.offload.enable",
  "streams.acceptable.recovery.lag",
  "streams.assignor.name",
  "streams.assignor.offload.enable",
  "streams.num.warmup.replicas",
  "streams.rack.aware.assignment.tags",
  "streams.task.offset.interval.ms",
]);

/** Throws UNSUPPORTED_VERSION if a cluster at `level` cannot store the valid setting yet. */
export function requireStorable(
  level: number,
  scope: ConfigScope,
  key: string,
  value: string,
): void {
  requireMetadataVersion(level, levelOfKey(key), key);
  const acting = actingValue(scope, key, value);
  if (acting === value) return;
  const feature = `${key}=${value}, which would act as ${acting},`;
  requireMetadataVersion(level, UNSUPPORTED_VALUES_METADATA_VERSION, feature);
}

export function levelOfKey(key: string): number {
  if (key.startsWith("auto.repair.")) return PLACEMENT_METADATA_VERSION;
  if (key === EXCLUDED_GROUPS) return HOLD_EXCLUSIONS_METADATA_VERSION;
  if (key === REMOVED_IDS) return CLOSED_PEERS_METADATA_VERSION;
  if (isLetterKey(key)) return DEAD_LETTERS_METADATA_VERSION;
  if (key === "leader.acks.enable") return ACKS_ONE_METADATA_VERSION;
  if (demandedPartOf(key) !== undefined) return SCHEMA_DEMANDS_METADATA_VERSION;
  return KAFKA_4_4_KEYS.has(key) ? KAFKA_4_4_METADATA_VERSION : 0;
}
