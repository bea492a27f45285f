/** Finds the topics that have dead letters, which outlast a retention that nobody set. */
import { DEAD_LETTER_TOPIC } from "../config/group-config.ts";
import { FORMER_LETTERS } from "../config/letter-keys.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource } from "../metadata/image-configs.ts";
import { queuesWithLetters } from "../metadata/letter-origins.ts";
import { defaultLetterTopic } from "../model/dead-letters.ts";
import type { TopicId } from "../model/ids.ts";

export interface LetterTopic {
  readonly groupId: string;
  readonly topicId: TopicId;
}

/** The topics that these groups name, those that any group has named, and every default topic. */
export function letterTopicsOf(image: MetadataImage, groupIds: Iterable<string>): LetterTopic[] {
  const { configs, topicIds } = image;
  const found = new Map<string, LetterTopic>();
  const add = (groupId: string, topic: string): void => {
    const topicId = topicIds.get(topic);
    if (topicId !== undefined) found.set(`${topicId} ${groupId}`, { groupId, topicId });
  };
  for (const groupId of groupIds)
    add(
      groupId,
      configs.get(configResource("group", groupId))?.get(DEAD_LETTER_TOPIC)?.trim() ?? "",
    );
  for (const groupId of queuesWithLetters(image)) add(groupId, defaultLetterTopic(groupId));
  const prefix = configResource("topic", "");
  for (const [resource, own] of configs) {
    const former = own.get(FORMER_LETTERS);
    if (former !== undefined) add(former, resource.slice(prefix.length));
  }
  return [...found.values()];
}
