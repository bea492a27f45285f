/** A catalog describes a cluster's tiered topics in the store, for a cluster that has older metadata. */

import { configNumber } from "../config/values.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource, topicSources } from "../metadata/image-configs.ts";
import { remoteLogOf } from "../metadata/remote-logs.ts";
import { isTieredTopic } from "../metadata/remote-settings.ts";
import type { BrokerId, Offset, TopicId } from "../model/ids.ts";
import type { TieredTopic } from "./manifest.ts";

export interface Catalog {
  readonly createdMs: number;
  readonly topics: readonly CatalogTopic[];
  /** The other topics that have a folder in the store. They are deleted, or only backed up. */
  readonly untiered: readonly TopicId[];
}

export interface CatalogTopic {
  readonly topicId: TopicId;
  readonly name: string;
  /** The topic's own settings, and its effective retention. */
  readonly configs: Readonly<Record<string, string>>;
  /** The log start of each partition, or 0. */
  readonly startOffsets: readonly Offset[];
  readonly replicas?: readonly (readonly BrokerId[])[];
}

type Properties = ReadonlyMap<string, string>;

const RETENTION_KEYS = ["retention.ms", "retention.bytes"];

export function catalogTopics(image: MetadataImage, properties: Properties): CatalogTopic[] {
  const tiered = [...image.topics.values()].filter(({ name }) => isTieredTopic(image, name));
  return tiered.map(({ id: topicId, name, partitions }) => {
    const sources = topicSources(image, name, properties);
    const own = image.configs.get(configResource("topic", name)) ?? [];
    const retention = RETENTION_KEYS.map((key) => [key, `${configNumber("topic", key, sources)}`]);
    const startOffsets = partitions.map(
      (_, at) => remoteLogOf(image, topicId, at)?.startOffset ?? 0,
    );
    const replicas = partitions.map((state) => state.replicas);
    return {
      topicId,
      name,
      configs: Object.fromEntries([...own, ...retention]),
      startOffsets,
      replicas,
    };
  });
}

export function tieredTopicOf(
  image: MetadataImage,
  topicId: TopicId,
  nowMs: number,
): TieredTopic | undefined {
  const topic = image.topics.get(topicId);
  if (topic === undefined || !isTieredTopic(image, topic.name)) return undefined;
  return { name: topic.name, partitionsCount: topic.partitions.length, atMs: Math.floor(nowMs) };
}

/** The catalog's retention settings that keep more than those of the image's topic `name`. */
export function longerRetention(
  image: MetadataImage,
  { configs, name }: CatalogTopic,
  properties: Properties,
): Record<string, string> {
  const sources = topicSources(image, name, properties);
  const limit = (value: number): number => (value < 0 ? Number.POSITIVE_INFINITY : value);
  const isLonger = (key: string): boolean =>
    limit(Number(configs[key])) > limit(configNumber("topic", key, sources));
  return Object.fromEntries(RETENTION_KEYS.filter(isLonger).map((key) => [key, configs[key]!]));
}

/** Why a cluster with this image would delete tiered records of the topic. Undefined if it would not. */
export function shortfallOf(
  image: MetadataImage,
  listed: CatalogTopic,
  properties: Properties,
): string | undefined {
  const topic = image.topics.get(listed.topicId);
  if (topic === undefined) return "the metadata lacks the topic";
  if (!isTieredTopic(image, topic.name)) return "the metadata does not have the topic as tiered";
  if (topic.partitions.length < listed.startOffsets.length) return "the metadata lacks partitions";
  const [key] = Object.keys(longerRetention(image, { ...listed, name: topic.name }, properties));
  return key === undefined ? undefined : `the metadata has a lower ${key}`;
}
