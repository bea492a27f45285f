/** The settings of `__scheduled`. */
import type { GroupsConfig } from "../config/groups-config.ts";
import type { TopicConfig } from "../config/topic-config.ts";
import type { NewTopic } from "../metadata/commands.ts";
import { SCHEDULED_TOPIC } from "../model/internal-topics.ts";
import { LIMITS } from "../model/limits.ts";

/** Each has a database on each of its replicas. An operator who needs more creates the topic first. */
const PARTITIONS_COUNT = 3;

export function newScheduledTopic(groups: GroupsConfig): NewTopic {
  return {
    name: SCHEDULED_TOPIC,
    partitionsCount: PARTITIONS_COUNT,
    replicationFactor: groups.offsetsTopicReplicationFactor,
    clampReplicationFactor: groups.offsetsTopicReplicationFactorIsSet !== true,
    assignment: [],
    configs: {
      "cleanup.policy": "compact",
      "compression.type": "producer",
      "flush.messages": "1",
      "message.timestamp.type": "LogAppendTime",
      "segment.bytes": String(groups.offsetsTopicSegmentBytes),
      "unclean.leader.election.enable": "false",
    },
  };
}

/** No setting can make a pending record expire, or refuse a record that its target would take. */
export function scheduledTopicConfig(config: TopicConfig): TopicConfig {
  return {
    ...config,
    cleanupPolicy: ["compact"],
    compressionType: "producer",
    validateCompressedBatches: true,
    messageTimestampType: "LogAppendTime",
    maxMessageBytes: LIMITS.batchBytes,
  };
}
