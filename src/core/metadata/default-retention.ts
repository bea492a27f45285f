/** Tells a retention that somebody set from the built-in one, which removes no unfinished job. */
import { type ConfigSources, resolveConfig } from "../config/values.ts";
import type { ConfiguredBroker } from "./group-configs.ts";
import type { MetadataImage } from "./image.ts";
import { configResource, topicSources } from "./image-configs.ts";
import { settingsFrom } from "./origins.ts";

const RETENTION = "retention.ms";

export function isDefaultRetention(sources: ConfigSources): boolean {
  return resolveConfig("topic", RETENTION, sources).source === "DEFAULT_CONFIG";
}

/** A mirror stores the value that its source inherited. If that is the built-in one, nobody set it. */
export function isInheritedDefault(inherited: string | undefined): boolean {
  return inherited === resolveConfig("topic", RETENTION, { properties: new Map() }).value;
}

export function hasDefaultRetention(
  image: MetadataImage,
  topic: string,
  { nodeId, properties }: ConfiguredBroker,
): boolean {
  const broker = image.configs.get(configResource("broker", `${nodeId}`));
  return (
    isDefaultRetention({ broker, ...topicSources(image, topic, properties) }) ||
    isInheritedDefault(settingsFrom(image, image.topicIds.get(topic) ?? "", "inherited")[RETENTION])
  );
}
