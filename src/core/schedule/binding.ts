/** Finds a lane's topic in this cluster. A restore or a mirror gives every topic a new id. */
import { type MetadataImage, topicByName } from "../metadata/image.ts";
import { mirrorOf } from "../metadata/mirrors.ts";
import type { TopicId } from "../model/ids.ts";
import { type Binding, laneTarget } from "./records.ts";

export interface BoundTopic {
  /** The id of a deleted topic, or "", ends the lane's records. Undefined lets them wait for the topic. */
  readonly topicId: TopicId | undefined;
  /** The log must store it as the lane's binding. */
  readonly isNew: boolean;
}

/** `home` is the id of `__scheduled` in `image`. */
export function boundTopic(
  image: MetadataImage,
  home: TopicId,
  lane: string,
  binding: Binding | undefined,
): BoundTopic {
  const target = laneTarget(lane);
  const own = target.home === home ? target.topicId : undefined;
  const known = binding?.home === home && !image.topics.has(own ?? "") ? binding.topicId : own;
  const named = topicByName(image, target.topic);
  // A topic that was deleted in order to be mirrored again keeps its records.
  const isCopiedAgain = named?.mirror !== undefined && named.id !== known;
  if (known !== undefined && !isCopiedAgain) return { topicId: known, isNew: false };
  // The topic was left out of the mirror. A switch back would carry the loss of its records to the source.
  const isAwaited = binding?.home === home;
  if (named === undefined && (isAwaited || mirrorOf(image, home) !== undefined))
    return { topicId: undefined, isNew: !isAwaited };
  return { topicId: named?.id ?? "", isNew: true };
}
