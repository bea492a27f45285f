/** The topic of the schema registry, and the record that marks it as Ottla's. */
import type { TopicId } from "./ids.ts";

export const SCHEMAS_TOPIC = "_schemas";

export const OWNER_KEY = '{"keytype":"NOOP","subject":"__ottla_owner","magic":0}';

/** It has the topic's id, so a copy of the topic does not count as Ottla's until it is adopted. */
export function ownerValue(topicId: TopicId): string {
  return JSON.stringify({ topicId });
}
