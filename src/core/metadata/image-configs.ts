/** Resolves the effective configuration from a metadata image. */
import { EXCLUDED_GROUPS, isExcluded } from "../config/hold-exclusions.ts";
import type { ConfigSources } from "../config/values.ts";
import { configBoolean, configNumber } from "../config/values.ts";
import type { MetadataImage } from "./image.ts";
import type { ConfigResourceType, PartitionState } from "./records.ts";

export interface ConfigOperation {
  readonly key: string;
  readonly operation: "set" | "delete" | "append" | "subtract";
  readonly value: string | null;
}

/** The key that must mean the same to the controller and to every leader; see `minIsrOf`. */
export const MIN_INSYNC_REPLICAS = "min.insync.replicas";

const NO_PROPERTIES: ReadonlyMap<string, string> = new Map();

/** Key of an image's `configs`. */
export function configResource(resource: ConfigResourceType, name: string): string {
  return `${resource}:${name}`;
}

/** `properties` are the static properties of the calling broker. */
export function topicSources(
  image: Pick<MetadataImage, "configs">,
  topic: string,
  properties: ReadonlyMap<string, string>,
): ConfigSources {
  return {
    topic: image.configs.get(configResource("topic", topic)),
    allBrokers: image.configs.get(configResource("broker", "")),
    properties,
  };
}

/**
 * The effective `min.insync.replicas` of a partition. It depends only on the image: a leader that
 * used a different value than the controller could advance the high watermark past what ELR members
 * hold (KIP-966). A cluster's first records therefore store the value that its first controller was
 * started with.
 */
export function minIsrOf(image: MetadataImage, topic: string, replicas: ReplicasOf): number {
  return effectiveMinIsr(configuredMinIsr(image, topic), replicas);
}

/** The topic's configured value, for callers that process many of its partitions. */
export function configuredMinIsr(image: Pick<MetadataImage, "configs">, topic: string): number {
  return configNumber("topic", MIN_INSYNC_REPLICAS, topicSources(image, topic, NO_PROPERTIES));
}

type ReplicasOf = Pick<PartitionState, "adding" | "replicas">;

/**
 * Caps the value at the number of replicas, as Kafka does. Replicas that a reassignment is still
 * adding do not count, or a single-replica partition would accept no records until the copy had
 * finished.
 */
export function effectiveMinIsr(configured: number, { adding, replicas }: ReplicasOf): number {
  return Math.min(configured, replicas.length - adding.length);
}

/** Whether a queue's retention hold applies to the topic. */
export function mayHold({ configs }: MetadataImage, topic: string, groupId: string): boolean {
  return !isExcluded(configs.get(configResource("topic", topic))?.get(EXCLUDED_GROUPS), groupId);
}

export function isUncleanAllowed(
  image: MetadataImage,
  topic: string,
  properties: ReadonlyMap<string, string>,
): boolean {
  return configBoolean(
    "topic",
    "unclean.leader.election.enable",
    topicSources(image, topic, properties),
  );
}

/**
 * Whether acknowledgements wait for fsync, so that a replica's log can be trusted after a crash.
 */
export function isStrict(
  image: MetadataImage,
  topic: string,
  properties: ReadonlyMap<string, string>,
): boolean {
  return configNumber("topic", "flush.messages", topicSources(image, topic, properties)) === 1;
}
