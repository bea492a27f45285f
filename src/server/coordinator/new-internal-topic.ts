/** The settings with which each internal topic is created on first use. */
import type { GroupsConfig } from "../../core/config/groups-config.ts";
import type { TransactionsConfig } from "../../core/config/transactions-config.ts";
import type { NewTopic } from "../../core/metadata/commands.ts";
import { type OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../core/model/internal-topics.ts";

/** For the internal topics that a client's metadata request may create too. */
export function newInternalTopic(name: typeof OFFSETS_TOPIC, config: GroupsConfig): NewTopic {
  return {
    name,
    partitionsCount: config.offsetsTopicPartitions,
    replicationFactor: config.offsetsTopicReplicationFactor,
    clampReplicationFactor: config.offsetsTopicReplicationFactorIsSet !== true,
    assignment: [],
    configs: {
      "cleanup.policy": "compact",
      "compression.type": "producer",
      "segment.bytes": String(config.offsetsTopicSegmentBytes),
    },
  };
}

/** A lost decision would tear a transaction, so the topic ignores the cluster's relaxed defaults. */
export function newTransactionStateTopic(config: TransactionsConfig): NewTopic {
  return {
    name: TRANSACTION_STATE_TOPIC,
    partitionsCount: config.topicPartitions,
    replicationFactor: config.topicReplicationFactor,
    clampReplicationFactor: !config.topicReplicationFactorIsSet,
    assignment: [],
    configs: {
      "cleanup.policy": "compact",
      "compression.type": "producer",
      "flush.messages": "1",
      "min.insync.replicas": String(config.topicMinIsr),
      "segment.bytes": String(config.topicSegmentBytes),
      "unclean.leader.election.enable": "false",
    },
  };
}
