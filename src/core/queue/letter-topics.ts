/** Finds the topics that have dead letters, which outlast a retention that nobody set. */
import { DEAD_LETTER_TOPIC } from "../config/group-config.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource } from "../metadata/image-configs.ts";
import type { TopicId } from "../model/ids.ts";

export interface LetterTopic {
  readonly groupId: string;
  readonly topicId: TopicId;
}

export function letterTopicsOf(image: MetadataImage, groupIds: Iterable<string>): LetterTopic[] {
  return [...groupIds].flatMap((groupId) => {
    const named = image.configs.get(configResource("group", groupId))?.get(DEAD_LETTER_TOPIC);
    const topicId = image.topicIds.get(named?.trim() ?? "");
    return topicId === undefined ? [] : [{ groupId, topicId }];
  });
}
