/** Adds to older metadata what the store's catalogs say of tiered topics. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { DORMANT_TIERING } from "../../core/config/values.ts";
import { MetadataDelta } from "../../core/metadata/delta.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { isTieredTopic } from "../../core/metadata/remote-settings.ts";
import { type CatalogTopic, longerRetention } from "../../core/tier/catalog.ts";
import type { ReplicaName } from "../storage/log-api.ts";
import { freeName, withUnknownReplicas } from "./unknown-replicas.ts";

interface Sources {
  /** Oldest description first. */
  readonly topics: readonly CatalogTopic[];
  /** The tokens in the store. The recovered cluster takes them as its own. */
  readonly tokens: readonly string[];
  readonly replicas: readonly ReplicaName[];
  readonly config: BrokerConfig;
}

export function withCatalogTopics(
  before: MetadataImage,
  { topics, tokens, replicas, config }: Sources,
): { readonly image: MetadataImage; readonly changes: readonly string[] } {
  const changes: string[] = [];
  const listed = new Map(topics.map((topic) => [topic.topicId, topic]));
  const others = replicas.filter(({ topicId }) => !listed.has(topicId));
  const taken = new Set([...before.topicIds.keys(), ...others.map(({ topic }) => topic)]);
  for (const topic of listed.values()) {
    const known = before.topics.get(topic.topicId);
    const name = known?.name ?? freeName(topic.name, taken);
    taken.add(name);
    listed.set(topic.topicId, { ...topic, name });
    if (known !== undefined) continue;
    const renamed = name === topic.name ? "" : ` as ${name}, because another topic has its name`;
    changes.push(`Topic ${topic.name} returns from the store${renamed}.`);
  }
  const lastPartitions = [...listed.values()].map(({ topicId, name: topic, startOffsets }) => ({
    topicId,
    topic,
    partition: startOffsets.length - 1,
  }));
  const named = replicas.map((one) => ({
    ...one,
    topic: listed.get(one.topicId)?.name ?? one.topic,
  }));
  const image = withUnknownReplicas(
    before,
    [...named, ...lastPartitions],
    config,
    (topicId, at) => listed.get(topicId)?.replicas?.[at] ?? [],
  );
  const delta = new MetadataDelta(image);
  for (const topic of listed.values()) {
    const { name } = topic;
    const settings = isTieredTopic(image, name)
      ? longerRetention(image, topic, config.properties)
      : { "cleanup.policy": "delete", ...topic.configs };
    for (const [key, value] of Object.entries({ ...settings, [DORMANT_TIERING]: null })) {
      delta.replay({ type: "config", resource: "topic", name, key, value });
    }
    const text = Object.entries(settings).map((pair) => pair.join("="));
    if (text.length > 0) changes.push(`Topic ${name} gets its newer settings: ${text.join(", ")}.`);
  }
  delta.replay({
    type: "remote-tokens",
    tokens: [...new Set([...before.remoteTokens, ...tokens])],
  });
  return { image: delta.apply(image.index, image.term), changes };
}
