/** The rules for the membership and the offsets of share groups. */

import {
  type AlteredShareOffsets,
  type DeletedShareOffsets,
  type NamedPartition,
  NO_SHARE_OFFSET,
  refusedShareDescription,
  refusedShareHeartbeat,
} from "../../../../core/group/share/calls.ts";
import type { ItemError } from "../../../../core/metadata/commands.ts";
import {
  type QueueProblem,
  queueProblem,
  withoutLastError,
} from "../../../../core/model/queue-problems.ts";
import type { Rights } from "../rights.ts";
import { audited, partitionName, perItem, type Rules, screen } from "./rule.ts";
import { withVisiblePartitions } from "./visible-partitions.ts";

function refusedPartition({ topic, partition }: NamedPartition, error: ItemError) {
  return { topic, partition, topicId: undefined, error };
}

/** A caller learns that a hidden topic has a problem, but not the topic's name. */
function screened<Result extends { readonly problems?: readonly QueueProblem[] }>(
  rights: Rights,
  result: Result,
): Result {
  const problems = result.problems?.map((one) => {
    if (one.topic === "" || rights.allows("describe", "topic", one.topic)) return one;
    return {
      ...one,
      topic: "",
      message: `A topic that the caller may not describe has the problem ${one.reason}.`,
    };
  });
  return problems === undefined ? result : { ...result, problems };
}

export const SHARE_GROUP_RULES = {
  async shareGroupHeartbeat({ broker, rights }, request) {
    const name = "ShareGroupHeartbeat";
    let error = rights.refusal(name, "read", "group", request.groupId);
    for (const topic of request.subscribedTopicNames ?? []) {
      error ??= rights.refusal(name, "describe", "topic", topic);
    }
    if (error) return refusedShareHeartbeat(error);
    return screened(rights, await broker.shareGroupHeartbeat(request));
  },

  /** As in Kafka, a group is hidden as a whole if it has a topic that the caller may not describe. */
  async shareGroupDescribe({ broker, rights }, groupIds) {
    const groups = await perItem(
      groupIds,
      (groupId) => rights.refusal("ShareGroupDescribe", "describe", "group", groupId),
      (allowed) => broker.shareGroupDescribe(allowed),
      (groupId, error) => refusedShareDescription(error, groupId),
    );
    return groups.map((group) => {
      const isVisible = group.members.every(({ assignment }) =>
        assignment.every(({ topic }) => rights.allows("describe", "topic", topic)),
      );
      if (isVisible) return group;
      const message = `group ${group.groupId} has topics that the caller may not describe`;
      const error: ItemError = { code: "TOPIC_AUTHORIZATION_FAILED", message };
      return refusedShareDescription(error, group.groupId);
    });
  },

  async describeShareGroupOffsets({ broker, rights }, request) {
    const name = "DescribeShareGroupOffsets";
    const error = rights.refusal(name, "describe", "group", request.groupId);
    if (error) return { error, partitions: [] };
    if (request.partitions === null) {
      const all = screened(rights, await broker.describeShareGroupOffsets(request));
      const isNamed = rights.allows("describe", "topic", all.deadLetterTopic ?? "");
      const deadLetterTopic = isNamed ? all.deadLetterTopic : undefined;
      const visible = withVisiblePartitions(rights, { ...all, deadLetterTopic });
      if (all.problems === undefined) return visible;
      const mayRead = ({ topic }: QueueProblem) =>
        rights.allows("read", "group", request.groupId) && rights.allows("read", "topic", topic);
      const problems = all.problems.map((one) => (mayRead(one) ? one : withoutLastError(one)));
      if (visible.hasHiddenTopics) {
        const message =
          "The queue reads topics that you may not describe, so its jobs cannot be counted.";
        problems.push(queueProblem("topics-hidden", message));
      }
      return { ...visible, problems };
    }
    const { allowed, merge } = screen(request.partitions, ({ topic }) =>
      rights.refusal(name, "describe", "topic", topic),
    );
    const result = await broker.describeShareGroupOffsets({ ...request, partitions: allowed });
    if (result.error) return result;
    const partitions = merge(result.partitions, (one, refusal) => ({
      ...refusedPartition(one, refusal),
      ...NO_SHARE_OFFSET,
    }));
    return { ...result, partitions };
  },

  async alterShareGroupOffsets(call, { groupId, partitions: asked }) {
    const { broker, rights } = call;
    const request = "AlterShareGroupOffsets";
    const error = rights.refusal(request, "read", "group", groupId);
    if (error) return { error, partitions: [] };
    const { allowed, merge } = screen(asked, ({ topic }) =>
      rights.refusal(request, "read", "topic", topic),
    );
    const resources = allowed.map((one) => `group ${groupId} ${partitionName(one)}`);
    const errors = (result: AlteredShareOffsets) =>
      allowed.map((_, index) => result.error ?? result.partitions[index]?.error);
    const altered = broker.alterShareGroupOffsets({ groupId, partitions: allowed });
    const result = await audited(call, { request, resources, errors }, altered);
    if (result.error) return result;
    return { ...result, partitions: merge(result.partitions, refusedPartition) };
  },

  async deleteShareGroupOffsets(call, { groupId, topics: asked }) {
    const { broker, rights } = call;
    const request = "DeleteShareGroupOffsets";
    const error = rights.refusal(request, "delete", "group", groupId);
    if (error) return { error, topics: [] };
    const { allowed, merge } = screen(asked, (topic) =>
      rights.refusal(request, "read", "topic", topic),
    );
    const resources = allowed.map((topic) => `group ${groupId} topic ${topic}`);
    const errors = (result: DeletedShareOffsets) =>
      allowed.map((_, index) => result.error ?? result.topics[index]?.error);
    const deleted = broker.deleteShareGroupOffsets({ groupId, topics: allowed });
    const result = await audited(call, { request, resources, errors }, deleted);
    if (result.error) return result;
    const refused = (topic: string, refusal: ItemError) => ({
      topic,
      topicId: undefined,
      error: refusal,
    });
    return { ...result, topics: merge(result.topics, refused) };
  },
} satisfies Partial<Rules>;
