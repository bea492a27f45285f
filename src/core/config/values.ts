/**
 * Resolves the effective value of a key. The precedence is Kafka's: topic override, per-broker dynamic
 * value, cluster-wide dynamic value, broker properties, default. A topic key falls back to its broker
 * synonyms, finest unit first, and so does a group key.
 */

import { assert } from "../base/assert.ts";
import { schemaDemandOf } from "../model/schema-demand.ts";
import {
  actingValue,
  type ConfigDefinition,
  type ConfigScope,
  type ConfigType,
  configKeys,
  knownConfig,
  splitList,
} from "./definitions.ts";
import { consequenceOf } from "./keys/consequences.ts";
import { isLetterKey } from "./letter-keys.ts";
import type { TopicConfig } from "./topic-config.ts";

/** Marks a topic whose `remote.storage.enable=true` was stored while it had no effect. */
export const DORMANT_TIERING = "internal.remote.storage.dormant";

export interface ConfigSources {
  /** The topic's overrides; undefined when resolving a broker key. */
  readonly topic?: ReadonlyMap<string, string> | undefined;
  /** The group's overrides, when resolving a group key. */
  readonly group?: ReadonlyMap<string, string> | undefined;
  /** Dynamic values of one broker. */
  readonly broker?: ReadonlyMap<string, string> | undefined;
  /** Dynamic values of all brokers. */
  readonly allBrokers?: ReadonlyMap<string, string> | undefined;
  /** The static properties given at startup. */
  readonly properties: ReadonlyMap<string, string>;
}

export type ConfigSource =
  | "DYNAMIC_TOPIC_CONFIG"
  | "DYNAMIC_GROUP_CONFIG"
  | "DYNAMIC_BROKER_CONFIG"
  | "DYNAMIC_DEFAULT_BROKER_CONFIG"
  | "STATIC_BROKER_CONFIG"
  | "DEFAULT_CONFIG";

export interface ConfigValue {
  /** Null: unset, and there is no default. */
  readonly value: string | null;
  readonly source: ConfigSource;
}

/** A value that applies if the ones before it in the list are not set. */
export interface ConfigFallback {
  /** The broker key, if a topic key inherits its value. */
  readonly key: string;
  readonly value: string;
  readonly source: ConfigSource;
}

/** What describe-configs shows of one key. */
export interface DescribedConfig {
  readonly key: string;
  /** "" if unset, or if it is a password. */
  readonly value: string;
  /** False: there is no value, and no default. */
  readonly isSet: boolean;
  /** All values, the effective one first. Empty for passwords. */
  readonly fallbacks: readonly ConfigFallback[];
  readonly source: ConfigSource;
  readonly readOnly: boolean;
  readonly type: ConfigType;
  readonly documentation: string;
  readonly hasEffect: boolean;
}

/** The value that the broker acts on. `key` must be in the table. */
export function resolveConfig(
  scope: ConfigScope,
  key: string,
  sources: ConfigSources,
): ConfigValue {
  const { source, value } = configuredValue(scope, key, sources);
  return { value: value === null ? null : actingValue(scope, key, value), source };
}

function configuredValue(scope: ConfigScope, key: string, sources: ConfigSources): ConfigValue {
  const definition = knownConfig(scope, key);
  if (scope === "broker") {
    return brokerValue(key, sources) ?? byDefault(definition.defaultValue);
  }
  const own = overrideOf(scope, key, sources);
  if (own !== undefined) return own;
  for (const synonym of definition.synonyms) {
    const found = brokerValue(synonym.key, sources);
    if (found !== undefined) return scaled(found, synonym.factor);
  }
  for (const synonym of definition.synonyms) {
    const { defaultValue } = knownConfig("broker", synonym.key);
    if (defaultValue !== null) return scaled(byDefault(defaultValue), synonym.factor);
  }
  return byDefault(definition.defaultValue);
}

/** Every value of the key, in the precedence order of `resolveConfig`. */
function fallbacksOf(
  scope: ConfigScope,
  definition: ConfigDefinition,
  sources: ConfigSources,
): ConfigFallback[] {
  const { name, synonyms } = definition;
  const out: ConfigFallback[] = [];
  const add = (key: string, { value, source }: ConfigValue): void => {
    if (value !== null) out.push({ key, value, source });
  };
  const own = overrideOf(scope, name, sources);
  if (own !== undefined) add(name, own);
  const inherits = scope !== "broker";
  const keys = inherits ? synonyms : [{ key: name, factor: 1 }];
  for (const { key, factor } of keys) {
    for (const found of brokerValues(key, sources)) add(key, scaled(found, factor));
  }
  for (const { key, factor } of keys) {
    add(key, scaled(byDefault(knownConfig("broker", key).defaultValue), factor));
  }
  if (inherits && synonyms.length === 0) add(name, byDefault(definition.defaultValue));
  return out;
}

function overrideOf(
  scope: ConfigScope,
  key: string,
  sources: ConfigSources,
): ConfigValue | undefined {
  const value = scope === "broker" ? undefined : sources[scope]?.get(key);
  if (value === undefined) return undefined;
  return { value, source: scope === "topic" ? "DYNAMIC_TOPIC_CONFIG" : "DYNAMIC_GROUP_CONFIG" };
}

function byDefault(value: string | null): ConfigValue {
  return { value, source: "DEFAULT_CONFIG" };
}

function brokerValue(key: string, sources: ConfigSources): ConfigValue | undefined {
  return brokerValues(key, sources)[0];
}

/** The first value is the effective one. */
export function brokerValues(key: string, sources: ConfigSources): ConfigValue[] {
  const out: ConfigValue[] = [];
  const broker = sources.broker?.get(key);
  if (broker !== undefined) out.push({ value: broker, source: "DYNAMIC_BROKER_CONFIG" });
  const all = sources.allBrokers?.get(key);
  if (all !== undefined) out.push({ value: all, source: "DYNAMIC_DEFAULT_BROKER_CONFIG" });
  const given = sources.properties.get(key);
  if (given !== undefined) out.push({ value: given, source: "STATIC_BROKER_CONFIG" });
  return out;
}

/** A negative value means unlimited in every unit. */
function scaled(found: ConfigValue, factor: number): ConfigValue {
  if (factor === 1 || found.value === null) return found;
  const value = Number(found.value);
  return { value: String(value < 0 ? -1 : value * factor), source: found.source };
}

/** Reads an integer key, clamped to 2^53 - 1. A key without a value is a bug. */
export function configNumber(scope: ConfigScope, key: string, sources: ConfigSources): number {
  const { value } = resolveConfig(scope, key, sources);
  assert(value !== null, `${key} has no value`);
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(value), Number.MAX_SAFE_INTEGER));
}

export function configBoolean(scope: ConfigScope, key: string, sources: ConfigSources): boolean {
  return resolveConfig(scope, key, sources).value?.trim().toLowerCase() === "true";
}

/** The effective value of every topic key. Values were validated when they were stored. */
export function effectiveTopicConfig(sources: ConfigSources): TopicConfig {
  const number = (key: string): number => configNumber("topic", key, sources);
  const text = (key: string): string => resolveConfig("topic", key, sources).value?.trim() ?? "";
  const internalSegmentBytes = resolveConfig("topic", "internal.segment.bytes", sources).value;
  const codec = text("compression.type").trim().replace("uncompressed", "none");
  return {
    cleanupPolicy: splitList(text("cleanup.policy")) as readonly ("delete" | "compact")[],
    compressionType: codec as TopicConfig["compressionType"],
    compressionLevels: {
      gzip: number("compression.gzip.level"),
      zstd: number("compression.zstd.level"),
    },
    validateCompressedBatches: configBoolean(
      "broker",
      "compressed.batch.validation.enable",
      sources,
    ),
    deleteRetentionMs: number("delete.retention.ms"),
    flushMessages: number("flush.messages"),
    flushMs: number("flush.ms"),
    maxCompactionLagMs: number("max.compaction.lag.ms"),
    maxDecompressedMessageBytes: number("max.decompressed.message.bytes"),
    maxMessageBytes: number("max.message.bytes"),
    messageTimestampType: text("message.timestamp.type") as "CreateTime" | "LogAppendTime",
    messageTimestampBeforeMaxMs: number("message.timestamp.before.max.ms"),
    messageTimestampAfterMaxMs: number("message.timestamp.after.max.ms"),
    minCleanableDirtyRatio: number("min.cleanable.dirty.ratio"),
    minCompactionLagMs: number("min.compaction.lag.ms"),
    minInsyncReplicas: number("min.insync.replicas"),
    retentionBytes: number("retention.bytes"),
    retentionMs: Math.max(-1, number("retention.ms")),
    schemaDemand: schemaDemandOf(text),
    segmentBytes:
      internalSegmentBytes === null ? number("segment.bytes") : Number(internalSegmentBytes),
    segmentMs: number("segment.ms"),
    leaderAcksEnable: configBoolean("topic", "leader.acks.enable", sources),
    uncleanLeaderElectionEnable: configBoolean("topic", "unclean.leader.election.enable", sources),
    throttledReplicas: {
      leader: splitList(text("leader.replication.throttled.replicas")),
      follower: splitList(text("follower.replication.throttled.replicas")),
    },
  };
}

/**
 * Every key of a topic, a group or a broker, in the order of the table. Values are shown as they were
 * set, also beyond Ottla's limits, so that a tool that reconciles settings finds no difference.
 */
export function describeConfigs(
  scope: ConfigScope,
  sources: ConfigSources,
): readonly DescribedConfig[] {
  // A tool that reconciles a topic's settings would remove a key that it did not set.
  const shown = [...configKeys(scope).values()].filter(
    ({ name }) => name !== DORMANT_TIERING && (!isLetterKey(name) || sources.topic?.has(name)),
  );
  return shown.map((definition) => {
    const found = configuredValue(scope, definition.name, sources);
    const fallbacks = definition.type === "password" ? [] : fallbacksOf(scope, definition, sources);
    const described = describeOne(definition, found, fallbacks);
    const isDormant =
      definition.name === "remote.storage.enable" && sources.topic?.has(DORMANT_TIERING);
    return isDormant ? { ...described, hasEffect: false } : described;
  });
}

function describeOne(
  definition: ConfigDefinition,
  found: ConfigValue,
  fallbacks: readonly ConfigFallback[],
): DescribedConfig {
  const { name, type, update, documentation, effect } = definition;
  const consequence = effect ? undefined : consequenceOf(name);
  return {
    key: name,
    value: type === "password" ? "" : (found.value ?? ""),
    isSet: found.value !== null,
    fallbacks,
    source: found.source,
    readOnly: update === "read-only",
    type,
    documentation:
      consequence === undefined ? documentation : `${documentation} No effect: ${consequence}`,
    hasEffect: effect,
  };
}
