/** Finds the topics that have dead letters, which outlast a retention that nobody set. */
import { DEAD_LETTER_TOPIC } from "../config/group-config.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource } from "../metadata/image-configs.ts";
import { queuesWithLetters } from "../metadata/letter-origins.ts";
import { defaultLetterTopic } from "../model/dead-letters.ts";
import type { TopicId } from "../model/ids.ts";

export interface LetterTopic {
  readonly groupId: string;
  readonly topicId: TopicId;
}

/** The named topics of these queues, and every default topic, also that of a deleted queue. */
export function letterTopicsOf(image: MetadataImage, groupIds: Iterable<string>): LetterTopic[] {
  return [...new Set([...groupIds, ...queuesWithLetters(image)])].flatMap((groupId) => {
    const named = image.configs.get(configResource("group", groupId))?.get(DEAD_LETTER_TOPIC);
    return [...new Set([named?.trim() ?? "", defaultLetterTopic(groupId)])].flatMap((name) => {
      const topicId = image.topicIds.get(name);
      return topicId === undefined ? [] : [{ groupId, topicId }];
    });
  });
}
