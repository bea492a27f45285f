/** Gives each restored topic the settings that it had in effect, whatever the target's defaults are. */
import { TOPIC_CONFIG_KEYS, validateConfigValue } from "../../../../core/config/definitions.ts";
import { levelOfKey } from "../../../../core/config/keys/levels.ts";
import type { TopicConfig } from "../../../../core/config/topic-config.ts";
import {
  type ConfigSources,
  effectiveTopicConfig,
  resolveConfig,
} from "../../../../core/config/values.ts";
import { itemErrorOf } from "../../../../core/metadata/decide/decision.ts";
import { checkTiered } from "../../../../core/metadata/decide/topics/tiering-checks.ts";
import { configResource, MIN_INSYNC_REPLICAS } from "../../../../core/metadata/image-configs.ts";
import { asksForTiering } from "../../../../core/metadata/remote-settings.ts";
import type { RestoredConfig } from "../../../../core/metadata/restores.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { isInternalTopic } from "../../../../core/model/internal-topics.ts";
import type { PlannedTopic, Point } from "./plan.ts";

export type Settings = Readonly<Record<string, string>>;

const BUILT_IN: ConfigSources = { properties: new Map() };
const INHERITED_KEYS = [...TOPIC_CONFIG_KEYS.values()]
  .filter(({ effect, synonyms }) => effect && synonyms.length > 0)
  .map(({ name }) => name);
/** They decide which records stay. */
export const RETENTION_KEYS: readonly string[] = [
  "cleanup.policy",
  "retention.bytes",
  "retention.ms",
];

/** A broker of the target once the restore has added the cluster-wide settings that it lacks. */
export function afterRestore(
  broker: ConfigSources,
  configs: readonly RestoredConfig[],
): ConfigSources {
  const added = configs
    .filter(({ resource }) => resource === "broker")
    .map(({ key, value }) => [key, value] as const);
  return { ...broker, allBrokers: new Map([...added, ...(broker.allBrokers ?? [])]) };
}

/** The value that the topic took from the source's brokers. Undefined if the point does not say. */
export function inheritedValue(
  { image, inheritedSettings }: Point,
  topic: PlannedTopic,
  key: string,
): string | undefined {
  if (inheritedSettings !== undefined)
    return inheritedSettings[topic.sourceId]?.[key] ?? valueIn(BUILT_IN, key);
  const leader = image.topics.get(topic.sourceId)?.partitions[0]?.leader;
  const { source, value } = resolveConfig("topic", key, {
    broker: image.configs.get(configResource("broker", `${leader}`)),
    allBrokers: image.configs.get(configResource("broker", "")),
    ...BUILT_IN,
  });
  return source === "DEFAULT_CONFIG" ? undefined : (value ?? undefined);
}

export interface Pins {
  /** Inherited values that become the topic's own, because a broker of the target has another default. */
  readonly pinned: Settings;
  /** One sentence for each such value that no topic of the target can have. */
  readonly refused: readonly string[];
}

/** `brokers` is empty if the target's defaults are unknown. */
export function pinsOf(
  point: Point,
  topic: PlannedTopic,
  {
    brokers,
    replicationFactor,
  }: { readonly brokers: readonly ConfigSources[]; readonly replicationFactor: number },
): Pins {
  const pins = { pinned: {} as Record<string, string>, refused: [] as string[] };
  const isInternal = isInternalTopic(topic.name);
  for (const key of isInternal ? ["max.message.bytes"] : INHERITED_KEYS) {
    const value = key in topic.configs ? undefined : inheritedValue(point, topic, key);
    const isMinIsr = key === MIN_INSYNC_REPLICAS;
    // With fewer replicas, the source's minimum could stop all writes whenever one broker is down.
    if (value === undefined || (isMinIsr && replicationFactor < topic.replicationFactor)) continue;
    const effect = (one: string) =>
      isMinIsr ? Math.min(Number(one), replicationFactor) : one.trim().toLowerCase();
    const differs = (broker: ConfigSources): boolean =>
      effect(valueIn(broker, key)) !== effect(value);
    const isNeeded =
      brokers.length > 0
        ? brokers.some(differs)
        : RETENTION_KEYS.includes(key) || differs(BUILT_IN);
    if (!isNeeded) continue;
    // A broker takes any negative value for unlimited, and a topic only -1.
    const own = key.startsWith("retention.") && Number(value) < 0 ? "-1" : value;
    const error = itemErrorOf(() => validateConfigValue("topic", key, own));
    if (error === null) pins.pinned[key] = own;
    else pins.refused.push(error.message);
  }
  return pins;
}

export function dependsOnLevel({ pinned }: Pins): boolean {
  return Object.keys(pinned).some((key) => levelOfKey(key) > 0);
}

/** A broker's properties can hold a key that its cluster cannot store yet. Level 0 means unknown. */
export function storableAt(pins: Pins, metadataVersion: number): Pins {
  if (metadataVersion === 0) return pins;
  const pinned: Record<string, string> = {};
  const refused = [...pins.refused];
  for (const [key, value] of Object.entries(pins.pinned)) {
    if (levelOfKey(key) <= metadataVersion) pinned[key] = value;
    else refused.push(`${key}=${value} needs metadata.version ${levelOfKey(key)}`);
  }
  return { pinned, refused };
}

/** The topic's settings in the target, with the shortest retention that any broker applies. */
export function configIn(brokers: readonly ConfigSources[], settings: Settings): TopicConfig {
  const topic = new Map(Object.entries(settings));
  const all = (brokers.length > 0 ? brokers : [BUILT_IN]).map((one) =>
    effectiveTopicConfig({ topic, ...one }),
  );
  const deleting = all.filter(({ cleanupPolicy }) => cleanupPolicy.includes("delete"));
  const least = (field: "retentionBytes" | "retentionMs"): number => {
    const limits = deleting.map((config) => config[field]).filter((limit) => limit >= 0);
    return limits.length === 0 ? -1 : Math.min(...limits);
  };
  return { ...all[0]!, retentionBytes: least("retentionBytes"), retentionMs: least("retentionMs") };
}

/** The controller accepts any tiering settings in a restore, so this checks what `--config` changes. */
export function checkChanges(
  topic: PlannedTopic,
  changes: Settings,
  broker: ConfigSources = BUILT_IN,
): void {
  const errorWith = (settings: Settings) => {
    const sources = { topic: new Map(Object.entries(settings)), ...broker };
    return asksForTiering(sources.topic)
      ? itemErrorOf(() => checkTiered(topic.name, sources))
      : null;
  };
  const error = errorWith({ ...topic.configs, ...changes });
  if (error === null || errorWith(topic.configs) !== null) return;
  throw new OttlaError(error.code, `topic ${topic.name}: ${error.message}`);
}

function valueIn(broker: ConfigSources, key: string): string {
  return resolveConfig("topic", key, broker).value ?? "";
}
