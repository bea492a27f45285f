import { isDefaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { isInternalTopic } from "../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../server/operations/schema-log.ts";

/** Includes the registry's topic, which the Kafka protocol reports as an ordinary one. */
export function countsAsInternal(name: string, metadataVersion: number): boolean {
  return (
    name === SCHEMAS_TOPIC || isDefaultLetterTopic(name) || isInternalTopic(name, metadataVersion)
  );
}
