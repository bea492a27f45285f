/** Which limits cover a topic, and how the topics of an image compare with them. */

import { compareText } from "../base/text.ts";
import { configNumber, resolveConfig } from "../config/values.ts";
import { isDefaultLetterTopic } from "../model/dead-letters.ts";
import { isInternalTopic } from "../model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../model/schemas-topic.ts";
import {
  retentionOf,
  type TopicLimit,
  type TopicLimitDescription,
  violationsOf,
} from "../model/topic-limits.ts";
import { derived } from "./derived.ts";
import type { MetadataImage } from "./image.ts";
import { configResource } from "./image-configs.ts";
import type { PartitionState } from "./records.ts";

export type Settings = ReadonlyMap<string, string>;

/** Bounds a description's size. Each limit gets an equal share. */
const LISTED_VIOLATIONS_COUNT = 2_000;

/** The brokers need these topics, so no limit or quota may keep them from being created. */
export function isBrokersTopic(name: string): boolean {
  return name === SCHEMAS_TOPIC || isDefaultLetterTopic(name) || isInternalTopic(name);
}

export function limitsOf(image: Pick<MetadataImage, "topicLimits">, name: string): TopicLimit[] {
  const limits: TopicLimit[] = [];
  if (image.topicLimits.size === 0 || isBrokersTopic(name)) return limits;
  for (let length = name.length; length >= 0; length--) {
    const limit = image.topicLimits.get(name.slice(0, length));
    if (limit !== undefined) limits.push(limit);
  }
  return limits;
}

/** During a reassignment, the smaller of the old and the new factor. It may still be cancelled. */
export function replicationFactorOf({ adding, removing, replicas }: PartitionState): number {
  return replicas.length - Math.max(adding.length, removing.length);
}

/** The longest on any broker, because each broker can have dynamic defaults of its own. */
export function longestRetention(
  image: Pick<MetadataImage, "brokers" | "configs">,
  name: string,
  properties: Settings,
  settingsOf = (id: string): Settings | undefined => image.configs.get(id),
): number {
  const topic = settingsOf(configResource("topic", name));
  const allBrokers = settingsOf(configResource("broker", ""));
  const own = [...image.brokers.keys()].map((id) => settingsOf(configResource("broker", `${id}`)));
  const retentions = [...new Set(own)].map((broker) => {
    const sources = { topic, broker, allBrokers, properties };
    const policy = resolveConfig("topic", "cleanup.policy", sources).value ?? "";
    return retentionOf(name, policy, configNumber("topic", "retention.ms", sources));
  });
  return Math.max(0, ...retentions);
}

/** Ordered by prefix. */
export const describeTopicLimits = derived(
  ["topics", "topicLimits", "configs", "brokers"],
  (image, properties: Settings): readonly TopicLimitDescription[] => {
    type Usage = {
      partitionsCount: number;
      readonly found: { topic: string | null; message: string }[];
    };
    const usages = new Map<TopicLimit, Usage>();
    for (const limit of image.topicLimits.values())
      usages.set(limit, { partitionsCount: 0, found: [] });
    for (const { name, partitions } of image.topics.values()) {
      const limits = limitsOf(image, name);
      if (limits.length === 0) continue;
      const facts = {
        replicationFactor: Math.min(...partitions.map(replicationFactorOf)),
        retentionMs: longestRetention(image, name, properties),
      };
      for (const limit of limits) {
        const usage = usages.get(limit) as Usage;
        usage.partitionsCount += partitions.length;
        for (const { message } of violationsOf(limit, facts))
          usage.found.push({ topic: name, message });
      }
    }
    const described = [...usages].map(([limit, { found, partitionsCount }]) => {
      for (const { message } of violationsOf(limit, { partitionsCount }))
        found.push({ topic: null, message });
      found.sort((left, right) => compareText(left.topic ?? "", right.topic ?? ""));
      const violations = found.slice(0, Math.floor(LISTED_VIOLATIONS_COUNT / usages.size));
      return { ...limit, partitionsCount, violationsCount: found.length, violations };
    });
    return described.sort((left, right) => compareText(left.prefix, right.prefix));
  },
);
