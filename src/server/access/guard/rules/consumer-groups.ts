/** The rules for the requests of the consumer group protocol (KIP-848). */
import {
  type DescribedConsumerGroup,
  refusedDescription,
  refusedHeartbeat,
} from "../../../../core/group/consumer/calls.ts";
import type { Rights } from "../rights.ts";
import { perItem, type Rules } from "./rule.ts";

export const CONSUMER_GROUP_RULES = {
  async consumerGroupHeartbeat({ broker, rights }, request) {
    const name = "ConsumerGroupHeartbeat";
    let error = rights.refusal(name, "read", "group", request.groupId);
    for (const topic of request.subscribedTopicNames ?? []) {
      error ??= rights.refusal(name, "describe", "topic", topic);
    }
    if (error) return refusedHeartbeat(error);
    const mayDescribe = (topic: string): boolean => rights.allows("describe", "topic", topic);
    return await broker.consumerGroupHeartbeat({ ...request, mayDescribe });
  },

  consumerGroupDescribe: ({ broker, rights }, groupIds) =>
    perItem(
      groupIds,
      (groupId) => rights.refusal("ConsumerGroupDescribe", "describe", "group", groupId),
      async (allowed) =>
        (await broker.consumerGroupDescribe(allowed)).map((group) => screened(group, rights)),
      (groupId, error) => refusedDescription(error, groupId),
    ),
} satisfies Partial<Rules>;

/** As in Kafka, a group is hidden if the caller may not describe one of its assigned topics. */
function screened(group: DescribedConsumerGroup, rights: Rights): DescribedConsumerGroup {
  const isVisible = group.members.every(({ assignment, revoking, targetAssignment }) =>
    [...assignment, ...targetAssignment, ...revoking].every(({ topic }) =>
      rights.allows("describe", "topic", topic),
    ),
  );
  if (isVisible) return group;
  const message = `group ${group.groupId} consumes a topic that the caller may not describe`;
  return refusedDescription({ code: "TOPIC_AUTHORIZATION_FAILED", message }, group.groupId);
}
