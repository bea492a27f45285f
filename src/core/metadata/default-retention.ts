/** Tells a retention that somebody set from the built-in one, which removes no unfinished job. */
import { type ConfigSources, resolveConfig } from "../config/values.ts";
import type { ConfiguredBroker } from "./group-configs.ts";
import type { MetadataImage } from "./image.ts";
import { configResource, topicSources } from "./image-configs.ts";
import { settingsFrom } from "./origins.ts";

const RETENTION = "retention.ms";
export const TOMBSTONE_RETENTION = "delete.retention.ms";

export function isDefaultRetention(sources: ConfigSources, key = RETENTION): boolean {
  return resolveConfig("topic", key, sources).source === "DEFAULT_CONFIG";
}

/** A mirror stores the value that its source inherited. If that is the built-in one, nobody set it. */
export function isInheritedDefault(inherited: string | undefined, key = RETENTION): boolean {
  return inherited === resolveConfig("topic", key, { properties: new Map() }).value;
}

/** A tool that replaces all settings sends back the defaults that it read. Storing these would end their holds. */
export function repeatsDefault(sources: ConfigSources, key: string, value: string): boolean {
  if (key !== RETENTION && key !== TOMBSTONE_RETENTION) return false;
  return isDefaultRetention(sources, key) && isInheritedDefault(value, key);
}

export function hasDefaultRetention(
  image: MetadataImage,
  topic: string,
  { nodeId, properties }: ConfiguredBroker,
  key = RETENTION,
): boolean {
  const broker = image.configs.get(configResource("broker", `${nodeId}`));
  return (
    isDefaultRetention({ broker, ...topicSources(image, topic, properties) }, key) ||
    isInheritedDefault(settingsFrom(image, image.topicIds.get(topic) ?? "", "inherited")[key], key)
  );
}
