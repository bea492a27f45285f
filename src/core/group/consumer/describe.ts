/** ConsumerGroupDescribe. */
import type { DescribedConsumerGroup } from "./calls.ts";
import type { ConsumerEnvironment } from "./environment.ts";
import type { ConsumerGroup } from "./group.ts";
import { withNames } from "./partitions.ts";
import { preferredAssignor } from "./target.ts";

export function describeConsumerGroup(
  group: ConsumerGroup,
  environment: ConsumerEnvironment,
): DescribedConsumerGroup {
  const { topics } = environment;
  return {
    error: undefined,
    groupId: group.id,
    state: group.state,
    assignedAtMs: group.targetTimestampMs,
    groupEpoch: group.epoch,
    assignmentEpoch: group.targetEpoch,
    assignorName: preferredAssignor(group, environment.settingsOf(group.id).assignors).name,
    members: [...group.members.values()].map(({ current, id, metadata, target }) => ({
      memberId: id,
      instanceId: metadata.instanceId,
      rackId: metadata.rackId,
      memberEpoch: current.epoch,
      clientId: metadata.clientId,
      clientHost: metadata.clientHost,
      rebalanceTimeoutMs: metadata.rebalanceTimeoutMs,
      subscribedTopicNames: metadata.topics,
      subscribedTopicRegex: metadata.pattern || null,
      assignment: withNames(current.assigned, topics),
      targetAssignment: withNames(target, topics),
      revoking: withNames(current.revoking, topics),
      memberType: metadata.classic === undefined ? "consumer" : "classic",
    })),
  };
}
