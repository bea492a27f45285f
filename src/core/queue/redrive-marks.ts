import { DEAD_LETTER_TOPIC } from "../config/group-config.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configResource } from "../metadata/image-configs.ts";
import { defaultLetterTopic, queueOfRedriveGroup } from "../model/dead-letters.ts";

/** If the offsets of `<queue>.redrive` expired, the next redrive would repeat jobs that have run. */
export function holdsRedriveMarks({ configs, topicIds }: MetadataImage, groupId: string): boolean {
  const queue = queueOfRedriveGroup(groupId);
  if (queue === undefined) return false;
  const isNamed = configs.get(configResource("group", queue))?.has(DEAD_LETTER_TOPIC) === true;
  return isNamed || topicIds.has(defaultLetterTopic(queue));
}
