/**
 * Which changes need a confirmation. A change of settings does if it would remove stored records within an hour,
 * or could remove records that had no limit. More partitions do if a compacted topic has records.
 */

import { count } from "../base/text.ts";
import { splitList } from "../config/definitions.ts";
import { type Removal, removalOf, removalOfHold } from "../config/keeps-less.ts";
import { type ConfigSources, resolveConfig } from "../config/values.ts";
import { OttlaError } from "../model/errors.ts";
import { isInternalTopic } from "../model/internal-topics.ts";
import type { RetentionHold } from "../model/retention-hold.ts";
import { MetadataDelta } from "./delta.ts";
import { type ConfiguredBroker, GroupConfigs } from "./group-configs.ts";
import { type MetadataImage, type TopicImage, topicByName } from "./image.ts";
import { configResource, topicSources } from "./image-configs.ts";
import type { ConfigRecord } from "./records.ts";

export const SOON_MS = 3_600_000;
const NAMED_TOPICS_COUNT = 10;

export interface Risk extends Removal {
  readonly topic: TopicImage;
  readonly movesKeys?: boolean;
}

/** A leader's answer for one partition. The counts include markers, and offsets that compaction has emptied. */
export interface Stored {
  readonly recordsCount: number;
  /** The records that `olderThanMs` removes within `SOON_MS`. */
  readonly expiringCount: number;
  readonly sizeBytes: number;
}

/** `holds` must be complete if the changes have a queue's `share.retention.hold.ms`. */
export function risksOfSettings(
  image: MetadataImage,
  changes: readonly ConfigRecord[],
  broker: ConfiguredBroker,
  holds: readonly RetentionHold[],
): Risk[] {
  const { nodeId, properties } = broker;
  const delta = new MetadataDelta(image);
  delta.replayAll(changes);
  const changed = delta.apply(image.index, image.term);
  const sourcesIn = (one: MetadataImage, topic: string, brokerId = `${nodeId}`): ConfigSources => ({
    broker: one.configs.get(configResource("broker", brokerId)),
    ...topicSources(one, topic, properties),
  });
  const removal = (topic: string, brokerId: string): Removal | undefined =>
    removalOf(sourcesIn(image, topic, brokerId), sourcesIn(changed, topic, brokerId));
  const risks = new Map<string, Risk>();
  const resources = new Map(changes.map((one) => [configResource(one.resource, one.name), one]));
  for (const { name, resource } of resources.values()) {
    if (resource === "group") continue;
    const isTopic = resource === "topic";
    for (const topic of isTopic ? [topicByName(image, name)!] : image.topics.values()) {
      const found = removal(topic.name, isTopic ? `${nodeId}` : name);
      if (found !== undefined) risks.set(topic.name, { topic, ...found });
    }
  }
  const groups = new GroupConfigs(broker);
  const ofHolds = holds.flatMap(({ groupId, topic: name }): Risk[] => {
    const topic = topicByName(image, name);
    if (groupId === null || topic === undefined) return [];
    const holdIn = (one: MetadataImage): number => groups.of(one, groupId).share.retentionHoldMs;
    if (holdIn(changed) >= holdIn(image)) return [];
    const found = removalOfHold(sourcesIn(changed, name), holdIn(changed));
    return found === undefined ? [] : [{ topic, ...found }];
  });
  return [...risks.values(), ...ofHolds];
}

export function risksOfPartitions(
  image: MetadataImage,
  { partitionsCount, topic: name }: { readonly topic: string; readonly partitionsCount: number },
  { properties }: ConfiguredBroker,
): Risk[] {
  const topic = topicByName(image, name);
  if (topic === undefined || partitionsCount <= topic.partitions.length) return [];
  // The controller refuses that, with or without a confirmation.
  if (isInternalTopic(name)) return [];
  const { value } = resolveConfig("topic", "cleanup.policy", topicSources(image, name, properties));
  return splitList(value ?? "").includes("compact") ? [{ topic, movesKeys: true }] : [];
}

/** `storedIn` has null for a partition whose leader did not answer. */
export function requireNoLoss(
  risks: readonly Risk[],
  storedIn: (risk: Risk) => readonly (Stored | null)[],
): void {
  const losses = risks.flatMap((risk) => {
    const loss = lossOf(risk, storedIn(risk));
    return loss === undefined ? [] : `topic ${risk.topic.name}: ${loss}`;
  });
  if (losses.length === 0) return;
  const named = losses.slice(0, NAMED_TOPICS_COUNT);
  if (losses.length > named.length) named.push(`and ${losses.length - named.length} more topics`);
  throw new OttlaError("CONFIRMATION_REQUIRED", named.join("; "), { field: "confirm" });
}

function lossOf(risk: Risk, partitions: readonly (Stored | null)[]): string | undefined {
  const known = partitions.filter((one) => one !== null);
  const sum = (of: (one: Stored) => number): number => known.reduce((all, one) => all + of(one), 0);
  const effect = effectOf(risk, sum);
  const unknownCount = partitions.length - known.length;
  if (unknownCount === 0) return effect;
  const unknown = `${count(unknownCount, "partition")} could not be measured`;
  return `${effect ?? `the change may ${risk.movesKeys ? "move keys" : "delete records"}`} (${unknown})`;
}

function effectOf(
  { cause, keptBytes = Infinity, movesKeys }: Risk,
  sum: (of: (one: Stored) => number) => number,
): string | undefined {
  const storedCount = sum(({ recordsCount }) => recordsCount);
  if (storedCount === 0) return undefined;
  const stored = `its ${count(storedCount, "record")}`;
  if (movesKeys)
    return `more partitions move the keys of up to ${stored}, so compaction would keep old values and deleted keys for good`;
  const expiringCount = sum((one) => one.expiringCount);
  const excessBytes = sum(({ sizeBytes }) => Math.max(0, sizeBytes - keptBytes));
  const effects = [
    cause !== undefined && `${cause} for ${stored}`,
    expiringCount > 0 && `deletes ${expiringCount} of ${stored} within an hour`,
    excessBytes > 0 && `deletes ${excessBytes} of its ${sum((one) => one.sizeBytes)} bytes`,
  ].filter((effect) => effect !== false);
  return effects.length === 0 ? undefined : `the change ${effects.join(", and ")}`;
}
