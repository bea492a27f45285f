import { compareText } from "../../../core/base/text.ts";
import { derived } from "../../../core/metadata/derived.ts";
import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { isInternalTopic } from "../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../server/operations/schema-log.ts";

/** Includes the registry's topic, which the Kafka protocol reports as an ordinary one. */
export function countsAsInternal(name: string): boolean {
  return name === SCHEMAS_TOPIC || isDefaultLetterTopic(name) || isInternalTopic(name);
}

/** The sorted names of all topics, and of those that do not count as internal. */
export const topicNames = derived(["topicIds"], (image) => {
  const all: readonly string[] = [...image.topicIds.keys()].sort(compareText);
  const ordinary: readonly string[] = all.filter((name) => !countsAsInternal(name));
  return { all, ordinary };
});
