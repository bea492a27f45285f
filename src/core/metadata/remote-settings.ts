/** The settings of backups and tiered storage that can change while a broker runs. */
import { splitList } from "../config/definitions.ts";
import { allowsTiering } from "../config/remote/remote-config.ts";
import type { Tiering } from "../config/topic-config.ts";
import {
  type ConfigSources,
  configBoolean,
  configNumber,
  DORMANT_TIERING,
  resolveConfig,
} from "../config/values.ts";
import type { BrokerId } from "../model/ids.ts";
import { isInternalTopic } from "../model/internal-topics.ts";
import type { MetadataImage } from "./image.ts";
import { configResource, topicSources } from "./image-configs.ts";

export const REMOTE_STORAGE_ENABLE = "remote.storage.enable";
/** A `local.retention.*` of this value follows `retention.*`. */
export const SAME_AS_RETENTION = -2;

/** The node that asks. A `BrokerConfig` fits. */
export interface AskingNode {
  readonly nodeId?: BrokerId;
  readonly properties: ReadonlyMap<string, string>;
}

export interface RemoteSettings {
  /** 0: no schedule. */
  readonly backupIntervalMs: number;
  /** -1 means unlimited. */
  readonly backupRetentionMs: number;
  readonly fetchMaxWaitMs: number;
  readonly listOffsetsTimeoutMs: number;
  /** `Number.MAX_SAFE_INTEGER` by default. */
  readonly copyBytesPerSecond: number;
  readonly fetchBytesPerSecond: number;
  /** `follower.fetch.last.tiered.offset.enable` (KIP-1023) */
  readonly followerStartsAtTieredEnd: boolean;
}

export function remoteSettingsOf(image: MetadataImage, node: AskingNode): RemoteSettings {
  const sources = brokerSources(image, node);
  const number = (key: string): number => configNumber("broker", key, sources);
  const lastTiered = "follower.fetch.last.tiered.offset.enable";
  return {
    backupIntervalMs: number("backup.interval.ms"),
    backupRetentionMs: number("backup.retention.ms"),
    fetchMaxWaitMs: number("remote.fetch.max.wait.ms"),
    listOffsetsTimeoutMs: number("remote.list.offsets.request.timeout.ms"),
    copyBytesPerSecond: number("remote.log.manager.copy.max.bytes.per.second"),
    fetchBytesPerSecond: number("remote.log.manager.fetch.max.bytes.per.second"),
    followerStartsAtTieredEnd: configBoolean("broker", lastTiered, sources),
  };
}

export type UnknownChanges = "wait" | "accept" | "replace" | "ignore";

export function unknownChangesOf(image: MetadataImage, node: AskingNode): UnknownChanges {
  const sources = brokerSources(image, node);
  const value = resolveConfig("broker", "remote.log.unknown.changes", sources).value?.trim();
  return value === "accept" || value === "replace" || value === "ignore" ? value : "wait";
}

/** `backup.enable` */
export function isBackedUp(image: MetadataImage, topic: string): boolean {
  return configBoolean("topic", "backup.enable", topicSources(image, topic, new Map()));
}

/**
 * Undefined unless the topic is tiered. Only a tiered topic may drop local records that retention
 * still keeps. A topic may have remote records without being tiered on this node, for example after
 * `remote.log.storage.system.enable=false`; only `discardsRemoteRecords` allows deleting those.
 */
export function tieringOf(
  image: MetadataImage,
  topic: string,
  node: AskingNode,
): Tiering | undefined {
  if (!allowsTiering(node.properties) || isInternalTopic(topic)) return undefined;
  const sources = {
    topic: image.configs.get(configResource("topic", topic)),
    ...brokerSources(image, node),
  };
  if (!asksForTiering(sources.topic) || isDormant(sources.topic) || isCompacted(sources)) {
    return undefined;
  }
  const copyDisabled = configBoolean("topic", "remote.log.copy.disable", sources);
  const local = (unit: "ms" | "bytes"): number => {
    const own = configNumber("topic", `local.retention.${unit}`, sources);
    if (own !== SAME_AS_RETENTION && !copyDisabled) return own;
    return Math.max(-1, configNumber("topic", `retention.${unit}`, sources));
  };
  return { localRetentionMs: local("ms"), localRetentionBytes: local("bytes"), copyDisabled };
}

/** Whether the store may hold the only copy of the topic's records. It depends on no node's settings. */
export function isTieredTopic({ configs }: MetadataImage, topic: string): boolean {
  const overrides = configs.get(configResource("topic", topic));
  return asksForTiering(overrides) && !isDormant(overrides);
}

/** Tiering is off with `remote.log.delete.on.disable=true`: the log starts at its local start. */
export function discardsRemoteRecords(image: MetadataImage, topic: string): boolean {
  const overrides = image.configs.get(configResource("topic", topic));
  return !asksForTiering(overrides) && isTrue(overrides?.get("remote.log.delete.on.disable"));
}

type Overrides = ReadonlyMap<string, string> | undefined;

export function asksForTiering(overrides: Overrides): boolean {
  return isTrue(overrides?.get(REMOTE_STORAGE_ENABLE));
}

/** Whether `remote.storage.enable=true` was stored while it had no effect, and not set again since. */
export function isDormant(overrides: Overrides): boolean {
  return isTrue(overrides?.get(DORMANT_TIERING));
}

export function isCompacted(sources: ConfigSources): boolean {
  const policy = resolveConfig("topic", "cleanup.policy", sources).value;
  return splitList(policy ?? "").includes("compact");
}

function isTrue(value: string | undefined): boolean {
  return value?.trim().toLowerCase() === "true";
}

export function brokerSources(
  { configs }: MetadataImage,
  { nodeId, properties }: AskingNode,
): ConfigSources {
  return {
    broker: nodeId === undefined ? undefined : configs.get(configResource("broker", `${nodeId}`)),
    allBrokers: configs.get(configResource("broker", "")),
    properties,
  };
}
