import { configBoolean } from "../../../config/values.ts";
import { OttlaError } from "../../../model/errors.ts";
import type { TopicId } from "../../../model/ids.ts";
import { LIMITS } from "../../../model/limits.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../image.ts";
import type { ItemError } from "../../item-error.ts";
import type { MetadataRecord } from "../../records.ts";
import * as is from "../../shapes.ts";
import { type DecideContext, type Decision, itemErrorOf } from "../decision.ts";
import { checkDeletable } from "./kept-records.ts";
import { LimitCheck } from "./limit-check.ts";

export const DELETE_TOPICS = is.object({
  /** Each by name or by id. */
  topics: is.list(
    is.object({ name: is.optional(is.name), topicId: is.optional(is.id) }),
    LIMITS.partitionsPerClusterCount,
  ),
  /** Allows the internal topics and `_schemas`. Default false. */
  internal: is.optional(is.boolean),
});
export type DeleteTopics = is.Of<typeof DELETE_TOPICS>;

export interface DeleteTopicResult {
  readonly name: string;
  readonly topicId: TopicId;
  readonly error: ItemError | null;
}

export function decideDeleteTopics(
  image: MetadataImage,
  request: DeleteTopics,
  context: Pick<DecideContext, "properties" | "charge">,
): Decision<{ readonly topics: readonly DeleteTopicResult[] }> {
  if (!configBoolean("broker", "delete.topic.enable", { properties: context.properties })) {
    throw new OttlaError("TOPIC_DELETION_DISABLED", "delete.topic.enable is false");
  }
  if (request.topics.length > LIMITS.topicsPerRequestCount) {
    throw new OttlaError(
      "LIMIT_EXCEEDED",
      `the request has ${request.topics.length} topics; the limit is ${LIMITS.topicsPerRequestCount}`,
      { field: "topics" },
    );
  }
  const records: MetadataRecord[] = [];
  const limits = new LimitCheck(image);
  const gone = new Set<TopicId>();
  const topics = request.topics.map((wanted): DeleteTopicResult => {
    let topic: TopicImage | undefined;
    const error = itemErrorOf(() => {
      topic = find(image, wanted);
      if (gone.has(topic.id)) {
        throw new OttlaError("DUPLICATE_RESOURCE", `topic ${topic.name} is listed more than once`);
      }
      if (request.internal !== true) checkDeletable(topic.name);
      limits.delete(topic.name);
      context.charge?.(topic.partitions.length);
      gone.add(topic.id);
      records.push({ type: "remove-topic", topicId: topic.id });
    });
    return {
      name: topic?.name ?? wanted.name ?? "",
      topicId: topic?.id ?? wanted.topicId ?? "",
      error,
    };
  });
  return { records, reply: { topics } };
}

function find(image: MetadataImage, wanted: DeleteTopics["topics"][number]): TopicImage {
  const { name, topicId } = wanted;
  if ((name === undefined) === (topicId === undefined)) {
    throw new OttlaError("INVALID_REQUEST", "name a topic either by its name or by its id");
  }
  const topic =
    topicId === undefined ? topicByName(image, name as string) : image.topics.get(topicId);
  if (topic !== undefined) return topic;
  throw topicId === undefined
    ? new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} does not exist`)
    : new OttlaError("UNKNOWN_TOPIC_ID", `no topic has the id ${topicId}`);
}
