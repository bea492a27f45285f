/**
 * Kafka's rules for the tiering settings of a topic, and the gate for settings that had no effect.
 *
 * Without a store, `remote.storage.enable=true` is accepted, as in earlier releases. The controller
 * then marks it as dormant, so that a store that is added later does not start to drop local data.
 * Setting the key again removes the mark.
 */

import { compareText } from "../../../base/text.ts";
import { validateConfigValue } from "../../../config/definitions.ts";
import { allowsTiering } from "../../../config/remote/remote-config.ts";
import {
  type ConfigSources,
  configBoolean,
  configNumber,
  DORMANT_TIERING,
} from "../../../config/values.ts";
import { OttlaError } from "../../../model/errors.ts";
import { isInternalTopic } from "../../../model/internal-topics.ts";
import type { MetadataImage } from "../../image.ts";
import { configResource, topicSources } from "../../image-configs.ts";
import type { ConfigRecord } from "../../records.ts";
import {
  asksForTiering,
  isCompacted,
  isDormant,
  REMOTE_STORAGE_ENABLE,
  SAME_AS_RETENTION,
} from "../../remote-settings.ts";

export interface TopicChange {
  readonly name: string;
  readonly changes: readonly ConfigRecord[];
  /** The request sets `remote.storage.enable` itself, and not as part of all of the topic's settings. */
  readonly confirms: boolean;
  /** The controller's. */
  readonly properties: ReadonlyMap<string, string>;
}

/** Throws if the change is not allowed. Returns its records, with that of the mark if it changes. */
export function checkTiering(image: MetadataImage, change: TopicChange): readonly ConfigRecord[] {
  const { name, changes, confirms, properties } = change;
  const before = image.configs.get(configResource("topic", name));
  const after = new Map(before);
  for (const { key, value } of changes) {
    if (value === null) after.delete(key);
    else after.set(key, value);
  }
  const isNew = asksForTiering(after) && !asksForTiering(before);
  const canTier = allowsTiering(properties);
  const sources = { ...topicSources(image, name, properties), topic: after };
  if (!asksForTiering(after)) {
    if (asksForTiering(before) && !isDormant(before)) checkDisabling(sources);
    return isDormant(after) ? [...changes, dormantRecord(name, false)] : changes;
  }
  const dormant = canTier ? isDormant(after) && !confirms : isDormant(after) || isNew;
  if (!dormant) checkTiered(name, sources);
  if (dormant === isDormant(after)) return changes;
  // In this order, the topic is tiered after no record but the last.
  const mark = dormantRecord(name, dormant);
  return dormant ? [mark, ...changes] : [...changes, mark];
}

/** The topics whose `remote.storage.enable=true` has no effect until it is set again, by name. */
export function dormantTopics(image: MetadataImage): readonly string[] {
  const names = [...image.topicIds.keys()].filter((name) => {
    const overrides = image.configs.get(configResource("topic", name));
    return asksForTiering(overrides) && isDormant(overrides);
  });
  return names.sort(compareText);
}

export function dormantRecord(name: string, dormant: boolean): ConfigRecord {
  const value = dormant ? "true" : null;
  return { type: "config", resource: "topic", name, key: DORMANT_TIERING, value };
}

/**
 * Sets `remote.storage.enable` of a restored topic without `checkTiered`. The source's defaults arrive only
 * when the restore ends, and may have changed since the source checked the topic against them.
 */
export function restoredTiering(
  name: string,
  value: string,
  properties: ReadonlyMap<string, string>,
): ConfigRecord[] {
  const key = REMOTE_STORAGE_ENABLE;
  validateConfigValue("topic", key, value);
  const record: ConfigRecord = { type: "config", resource: "topic", name, key, value };
  const dormant = asksForTiering(new Map([[key, value]])) && !allowsTiering(properties);
  return dormant ? [dormantRecord(name, true), record] : [record];
}

function checkDisabling(sources: ConfigSources): void {
  if (configBoolean("topic", "remote.log.delete.on.disable", sources)) return;
  throw refusal(
    REMOTE_STORAGE_ENABLE,
    "cannot be turned off without deleting the records that are only in the object store: also set remote.log.delete.on.disable=true. To keep them readable and tier no more, set remote.log.copy.disable=true instead",
  );
}

/** Throws unless a topic with these settings can be tiered. */
export function checkTiered(name: string, sources: ConfigSources): void {
  if (isInternalTopic(name)) {
    throw refusal(
      REMOTE_STORAGE_ENABLE,
      `is true, but the internal topic ${name} cannot be tiered`,
    );
  }
  if (isCompacted(sources)) {
    throw refusal(
      REMOTE_STORAGE_ENABLE,
      "is true, but cleanup.policy includes compact; compacted topics are backed up, and cannot be tiered",
    );
  }
  for (const unit of ["ms", "bytes"]) {
    const key = `local.retention.${unit}`;
    const local = configNumber("topic", key, sources);
    const total = Math.max(-1, configNumber("topic", `retention.${unit}`, sources));
    if (local === SAME_AS_RETENTION || local === total) continue;
    if (total !== -1 && (local === -1 || local > total)) {
      throw refusal(
        key,
        `is ${local}; expected -2, or 0 to ${total}, the value of retention.${unit}`,
      );
    }
    if (configBoolean("topic", "remote.log.copy.disable", sources)) {
      throw refusal(
        key,
        `is ${local}; with remote.log.copy.disable=true, expected -2 or ${total}, the value of retention.${unit}`,
      );
    }
  }
}

function refusal(field: string, problem: string): OttlaError {
  return new OttlaError("INVALID_CONFIG", `${field} ${problem}`, { field });
}
