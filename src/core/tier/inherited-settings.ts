/** The settings that topics take from their brokers. A restore needs them, because its target has others. */
import { splitList, TOPIC_CONFIG_KEYS } from "../config/definitions.ts";
import { type ConfigSources, resolveConfig } from "../config/values.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource } from "../metadata/image-configs.ts";
import type { BrokerId, TopicId } from "../model/ids.ts";

/** By the name of the topic setting. One that is absent has its built-in default. */
export type TopicDefaults = Readonly<Record<string, string>>;

/** What a topic without settings of its own has on the broker with these sources. */
export function topicDefaults(sources: ConfigSources): TopicDefaults {
  const defaults: Record<string, string> = {};
  for (const key of TOPIC_CONFIG_KEYS.keys()) {
    const { value } = resolveConfig("topic", key, sources);
    if (value !== null && value !== builtIn(key)) defaults[key] = value;
  }
  return defaults;
}

/** Omits the topics that inherit only built-in defaults. All brokers count for an offline topic. */
export function inheritedSettings(
  image: MetadataImage,
  brokers: ReadonlyMap<BrokerId, TopicDefaults>,
): Record<TopicId, TopicDefaults> {
  const inherited: Record<TopicId, TopicDefaults> = {};
  for (const { id, name, partitions } of image.topics.values()) {
    const ofLeaders = new Set(
      partitions.flatMap<TopicDefaults>(({ leader }) => brokers.get(leader) ?? []),
    );
    const own = image.configs.get(configResource("topic", name));
    const merged = keepingMost([...(ofLeaders.size > 0 ? ofLeaders : brokers.values())]);
    const entries = Object.entries(merged).filter(([key]) => own?.has(key) !== true);
    if (entries.length > 0) inherited[id] = Object.fromEntries(entries);
  }
  return inherited;
}

/** Where brokers disagree, the value that keeps more records wins, or else the first broker's. */
export function keepingMost(brokers: readonly TopicDefaults[]): TopicDefaults {
  const merged: Record<string, string> = {};
  for (const key of new Set(brokers.flatMap((defaults) => Object.keys(defaults)))) {
    merged[key] = brokers
      .map((defaults) => defaults[key] ?? builtIn(key))
      .reduce((best, value) => (rankOf(key, value) > rankOf(key, best) ? value : best));
  }
  return merged;
}

function rankOf(key: string, value: string): number {
  if (key === "cleanup.policy") {
    // Compaction keeps the last record of each key, and retention keeps none.
    return splitList(value).reduce((rank, policy) => rank - (policy === "delete" ? 2 : 1), 0);
  }
  if (key === "unclean.leader.election.enable" || key === "leader.acks.enable") {
    return /true/i.test(value) ? 0 : 1;
  }
  const number = Number(value) || 0;
  // -1 means unlimited, and a local retention of -2 keeps as much as the retention does.
  return number < 0 && key.includes("retention") ? Number.POSITIVE_INFINITY : number;
}

function builtIn(key: string): string {
  return resolveConfig("topic", key, { properties: new Map() }).value ?? "";
}
