/** DescribeTopicPartitions (KIP-966). */

import { compareText } from "../../../../core/base/text.ts";
import type { ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../../core/kafka-wire/reader.ts";
import type { PartitionImage, TopicImage } from "../../../../core/metadata/image.ts";
import { topicByName } from "../../../../core/metadata/image.ts";
import { isDefaultLetterTopic } from "../../../../core/model/dead-letters.ts";
import { isInternalTopic } from "../../../../core/model/internal-topics.ts";
import type { CallerApi } from "../../../../server/access/caller-api.ts";
import { TURN_COUNT } from "../../../../server/concurrency/in-turns.ts";
import { nodeEndpoints } from "../../endpoints.ts";
import type { Handler } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { authorizedOperations, NOT_ASKED } from "../common/authorized-operations.ts";
import { NULL_NAMES, TopicView, unknownOrBad } from "../common/cluster-view.ts";

type DescribedTopic = ResponseInputs["DescribeTopicPartitions"]["topics"][number];

/**
 * KIP-966: pages of about `responsePartitionLimit` partitions, topics by name. The cursor is the
 * first partition of the next page.
 */
export const describeTopicPartitions: Handler<"DescribeTopicPartitions"> = async (
  request,
  context,
) => {
  const { broker, server, ports } = context;
  const image = broker.image();
  const view = new TopicView({
    nodes: nodeEndpoints(broker.liveBrokers(), broker.caller.listenerName),
    justLost: broker.justLostLeaders(),
    version: NULL_NAMES,
  });
  const limit = Math.min(
    Math.max(1, request.responsePartitionLimit),
    server.config.requestPartitionsMaxCount,
  );
  const { cursor } = request;
  const asked =
    request.topics.length === 0
      ? [...image.topicIds.keys()]
      : [...new Set(request.topics.map(({ name }) => name))];
  const names = asked
    .sort(compareText)
    .filter((name) => cursor === null || name >= cursor.topicName);
  const topics: DescribedTopic[] = [];
  let remaining = limit;
  let unknownCount = 0;
  for (const name of names) {
    const topic = topicByName(image, name);
    const refusal =
      request.topics.length === 0
        ? undefined
        : broker.refusal("DescribeTopicPartitions", "describe", "topic", name);
    if (topic === undefined || refusal !== undefined) {
      topics.push(
        refusal ? missing(name, errorNumber(refusal), NOT_ASKED) : unknownTopic(name, broker),
      );
      if (++unknownCount % TURN_COUNT === 0) await ports.turns.next("large");
      continue;
    }
    const from = cursor?.topicName === name ? Math.max(0, cursor.partitionIndex) : 0;
    if (remaining === 0) return { topics, nextCursor: { topicName: name, partitionIndex: from } };
    const page = topic.partitions.slice(from, from + remaining);
    const isInternal = isInternalTopic(name) || isDefaultLetterTopic(name);
    const topicAuthorizedOperations = authorizedOperations(broker, "topic", name);
    topics.push({ ...described(topic, page, from, view), isInternal, topicAuthorizedOperations });
    remaining -= page.length;
    if (from + page.length < topic.partitions.length) {
      const nextCursor = { topicName: name, partitionIndex: from + page.length };
      return { topics, nextCursor };
    }
  }
  return { topics, nextCursor: null };
};

function unknownTopic(name: string, broker: CallerApi): DescribedTopic {
  return missing(
    name,
    errorNumber(unknownOrBad(name)),
    authorizedOperations(broker, "topic", name),
  );
}

function missing(
  name: string,
  errorCode: number,
  topicAuthorizedOperations: number,
): DescribedTopic {
  return { errorCode, name, topicId: ZERO_UUID, partitions: [], topicAuthorizedOperations };
}

/** Java's client does not accept null for the two ELR lists (KIP-966). */
function described(
  topic: TopicImage,
  page: readonly PartitionImage[],
  from: number,
  view: TopicView,
): DescribedTopic {
  return {
    errorCode: 0,
    name: topic.name,
    topicId: topic.id,
    partitions: page.map((image, index) => ({
      ...view.partition(image, from + index),
      eligibleLeaderReplicas: image.elr,
      lastKnownElr: image.lastKnownLeader < 0 ? [] : [image.lastKnownLeader],
    })),
  };
}
