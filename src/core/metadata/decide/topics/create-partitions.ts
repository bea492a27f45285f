/** Adds partitions to a topic. The partition count cannot be reduced. */

import { OttlaError } from "../../../model/errors.ts";
import { internalTopic } from "../../../model/internal-topics.ts";
import { clusterLoadOf } from "../../cluster-load.ts";
import { creationTime } from "../../creation-times.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../image.ts";
import { configuredMinIsr } from "../../image-configs.ts";
import { readOnlyError } from "../../mirrors.ts";
import type { PartitionRecord } from "../../records.ts";
import * as is from "../../shapes.ts";
import type { DecideContext, Decision } from "../decision.ts";
import {
  checkAssignment,
  checkPlaceable,
  newPartition,
  partitionsCountIn,
  placePartitions,
} from "./assignment.ts";
import { checkPartitionsCount, checkTotal } from "./create-topics.ts";
import { LimitCheck } from "./limit-check.ts";

export const CREATE_PARTITIONS = is.object({
  topic: is.name,
  /** The new total. */
  partitionsCount: is.int32,
  /** Replicas of the new partitions; empty: the controller places them. */
  assignment: is.partitions(is.brokerIds),
  validateOnly: is.boolean,
  /** For the broker that forwards the request: see `confirmations.ts`. Default false. */
  isUnconfirmed: is.optional(is.boolean),
});
export type CreatePartitions = is.Of<typeof CREATE_PARTITIONS>;

export function decideCreatePartitions(
  image: MetadataImage,
  request: CreatePartitions,
  context: Pick<DecideContext, "seed" | "isGone" | "charge" | "wallMs">,
): Decision<Record<string, never>> {
  const topic = topicByName(image, request.topic);
  if (topic === undefined) {
    throw new OttlaError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${request.topic} does not exist`, {
      field: "topic",
    });
  }
  const readOnly = readOnlyError(image, topic.id);
  if (readOnly !== undefined) throw readOnly;
  const charge = request.validateOnly ? undefined : context.charge;
  const records = addedPartitions(
    image,
    topic,
    request,
    { ...context, charge },
    new LimitCheck(image),
  );
  return { records: request.validateOnly ? [] : records, reply: {} };
}

export function addedPartitions(
  image: MetadataImage,
  topic: TopicImage,
  { partitionsCount, assignment }: Pick<CreatePartitions, "partitionsCount" | "assignment">,
  context: Pick<DecideContext, "seed" | "isGone" | "charge" | "wallMs">,
  limits: LimitCheck,
): PartitionRecord[] {
  const internal = internalTopic(topic.name);
  if (internal !== undefined) {
    throw new OttlaError(
      "INVALID_PARTITIONS",
      `partitions is ${partitionsCount}; internal topic ${topic.name} must keep its ${topic.partitions.length} partitions, or ${internal.owner} would not find its stored state`,
      { field: "partitions" },
    );
  }
  checkPartitionsCount(partitionsCount);
  const now = topic.partitions.length;
  if (partitionsCount <= now) {
    throw new OttlaError(
      "INVALID_PARTITIONS",
      `partitions is ${partitionsCount}; topic ${topic.name} has ${now} already, and partitions can only be added`,
      { field: "partitions" },
    );
  }
  const newCount = partitionsCount - now;
  checkTotal(partitionsCountIn(image) + newCount);
  const first = topic.partitions[0];
  // During a reassignment the partition temporarily has extra replicas.
  const moving = first?.removing.length ?? 0;
  const replicationFactor = (first?.replicas.length ?? 1) - moving;
  if (assignment.length > 0) {
    if (assignment.length !== newCount) {
      throw new OttlaError(
        "INVALID_REPLICA_ASSIGNMENT",
        `the assignment has ${assignment.length} partitions, but ${newCount} are being added`,
        { field: "assignment" },
      );
    }
    checkAssignment(image, assignment, replicationFactor);
  } else checkPlaceable(image, replicationFactor);
  limits.addPartitions(topic.name, newCount);
  context.charge?.(newCount);
  const of = { topicId: topic.id, minIsr: configuredMinIsr(image, topic.name) };
  const replicas =
    assignment.length > 0
      ? assignment
      : placePartitions(image, {
          partitionsCount: newCount,
          replicationFactor,
          minIsr: of.minIsr,
          clusterLoad: clusterLoadOf(image),
          existing: topic.partitions,
          seed: context.seed,
          isGone: context.isGone,
        });
  const leaderEpoch = topic.mirror?.ownEpoch ?? 0;
  return replicas.map((ids, index) => ({
    ...newPartition(image, of, now + index, ids),
    ...creationTime(image, context.wallMs),
    leaderEpoch,
  }));
}
