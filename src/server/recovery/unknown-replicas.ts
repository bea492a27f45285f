/**
 * Metadata that was restored from a copy can be older than the replicas on disk. This adds their
 * partitions to it, with the survivor as the only replica unless the object store names others.
 */

import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { groupsConfig } from "../../core/config/groups-config.ts";
import { transactionsConfig } from "../../core/config/transactions-config.ts";
import type { NewTopic } from "../../core/metadata/commands.ts";
import { MetadataDelta } from "../../core/metadata/delta.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { type BrokerId, NONE, type TopicId } from "../../core/model/ids.ts";
import {
  isInternalTopic,
  OFFSETS_TOPIC,
  SCHEDULED_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../../core/model/internal-topics.ts";
import { newScheduledTopic } from "../../core/schedule/scheduled-topic.ts";
import { newInternalTopic, newTransactionStateTopic } from "../coordinator/new-internal-topic.ts";
import { SCHEMAS_TOPIC, SCHEMAS_TOPIC_CONFIGS } from "../operations/schema-log.ts";
import type { ReplicaName } from "../storage/log-api.ts";

/** Leaves space for a suffix within the longest topic name. */
const STEM_LENGTH = 230;

/** A topic whose name another topic has gets a new name, or is left out if it is internal. */
export function withUnknownReplicas(
  image: MetadataImage,
  stored: readonly ReplicaName[],
  config: BrokerConfig,
  replicasOf: (topicId: TopicId, partition: number) => readonly BrokerId[] = () => [],
): MetadataImage {
  const lastOfTopic = new Map<TopicId, ReplicaName>();
  for (const replica of stored.toSorted((left, right) => left.partition - right.partition)) {
    lastOfTopic.set(replica.topicId, replica);
  }
  const delta = new MetadataDelta(image);
  const names = new Set(image.topicIds.keys());
  const taken = new Set([...names, ...stored.map(({ topic }) => topic)]);
  for (const { topicId, topic, partition: last } of lastOfTopic.values()) {
    const known = image.topics.get(topicId);
    let partitionsCount = last + 1;
    if (known === undefined) {
      if (names.has(topic) && isInternalTopic(topic)) continue;
      const name = names.has(topic) ? freeName(topic, taken) : topic;
      taken.add(name);
      names.add(name);
      const settings = settingsOf(name, config);
      partitionsCount = Math.max(partitionsCount, settings.partitionsCount);
      delta.replay({ type: "topic", topicId, name });
      for (const [key, value] of Object.entries(settings.configs)) {
        delta.replay({ type: "config", resource: "topic", name, key, value });
      }
    }
    for (let partition = known?.partitions.length ?? 0; partition < partitionsCount; partition++) {
      const named = replicasOf(topicId, partition).filter((id) => image.brokers.has(id));
      const replicas = named.length > 0 ? named : [config.nodeId];
      // No replica is known to be in sync.
      delta.replay({
        type: "partition",
        topicId,
        partition,
        replicas,
        directories: replicas.map(() => ""),
        isr: [],
        elr: [],
        lastKnownLeader: replicas[0]!,
        lastKnownLeaderLost: true,
        adding: [],
        removing: [],
        leader: NONE,
        leaderEpoch: known?.mirror?.ownEpoch ?? 0,
        partitionEpoch: 0,
      });
    }
  }
  return delta.apply(image.index, image.term);
}

function settingsOf(
  name: string,
  { properties }: BrokerConfig,
): Pick<NewTopic, "configs" | "partitionsCount"> {
  switch (name) {
    case OFFSETS_TOPIC:
      return newInternalTopic(name, groupsConfig(properties));
    case TRANSACTION_STATE_TOPIC:
      return newTransactionStateTopic(transactionsConfig(properties));
    case SCHEDULED_TOPIC:
      return newScheduledTopic(groupsConfig(properties));
    case SCHEMAS_TOPIC:
      return { partitionsCount: 1, configs: SCHEMAS_TOPIC_CONFIGS };
    default:
      // The topic's own settings are lost, and the defaults could delete its records.
      return {
        partitionsCount: 1,
        configs: { "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1" },
      };
  }
}

export function freeName(wanted: string, taken: ReadonlySet<string>): string {
  let name = wanted;
  for (let at = 1; taken.has(name); at++) name = `${wanted.slice(0, STEM_LENGTH)}-recovered-${at}`;
  return name;
}
