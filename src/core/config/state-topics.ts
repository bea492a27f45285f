/**
 * The state topics are those that brokers replay to rebuild their own state: the internal topics and
 * `_schemas`. The log cleaner keeps them close to their live size. These settings follow from the
 * name and are not stored, so they also apply to topics that an older release created.
 */
import { isInternalTopic, SCHEDULED_TOPIC } from "../model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../model/schemas-topic.ts";
import type { ConfigSources } from "./values.ts";

export function isStateTopic(name: string): boolean {
  return name === SCHEMAS_TOPIC || isInternalTopic(name);
}

const COORDINATOR_DEFAULTS = [
  // A new coordinator would replay a day of tombstones and markers. They still wait for every replica.
  ["log.cleaner.delete.retention.ms", "0"],
  // Tombstones are smaller than the records that they delete, and would never be half of the log.
  ["log.cleaner.min.cleanable.ratio", "0.2"],
] as const;

/**
 * Replaces the brokers' settings for the topics that every failover replays. A topic's own settings
 * still win. Mirrors read the other state topics, and need time to see their tombstones.
 */
export function withCoordinatorDefaults(name: string, sources: ConfigSources): ConfigSources {
  if (!isInternalTopic(name) || name === SCHEDULED_TOPIC) return sources;
  const broker = new Map([...(sources.broker ?? []), ...COORDINATOR_DEFAULTS]);
  return { ...sources, broker };
}
