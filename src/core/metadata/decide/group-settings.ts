/** The checks of a change to a group's settings. Settings may precede their group and outlive it. */

import { checkGroupConfig, DEAD_LETTER_TOPIC } from "../../config/group-config.ts";
import { defaultLetterTopic } from "../../model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../model/errors.ts";
import { LIMITS } from "../../model/limits.ts";
import { groupSources } from "../group-configs.ts";
import type { MetadataImage } from "../image.ts";
import type { ConfigRecord } from "../records.ts";
import { checkTopicName } from "./topics/topic-names.ts";

export function checkGroupResource(groupId: string): void {
  if (groupId !== "" && groupId.length <= LIMITS.groupIdCharacters) return;
  throw new OttlaError(
    "INVALID_REQUEST",
    `the group id has ${groupId.length} characters; expected 1 to ${LIMITS.groupIdCharacters}`,
    { field: "name" },
  );
}

/** Throws INVALID_CONFIG. */
export function checkGroupChanges(
  image: MetadataImage,
  groupId: string,
  changes: readonly ConfigRecord[],
  properties: ReadonlyMap<string, string>,
): void {
  const sources = groupSources(image, groupId, { properties });
  const group = new Map(sources.group);
  for (const { key, value } of changes) {
    if (value === null) group.delete(key);
    else group.set(key, value);
    if (key === DEAD_LETTER_TOPIC) checkDeadLetterTopic(value?.trim() ?? "", groupId);
  }
  checkGroupConfig(
    changes.map(({ key }) => key),
    { ...sources, group },
  );
}

function checkDeadLetterTopic(topic: string, groupId: string): void {
  if (topic === "" || topic === defaultLetterTopic(groupId)) return;
  const invalid = (why: string): OttlaError =>
    new OttlaError("INVALID_CONFIG", `${DEAD_LETTER_TOPIC}: ${why}`, { field: DEAD_LETTER_TOPIC });
  try {
    checkTopicName(topic);
  } catch (thrown) {
    throw invalid(toOttlaError(thrown).message);
  }
  // The broker writes dead letters itself, so they must not reach a topic that it relies on.
  if (topic.startsWith("__") || topic === "_schemas") {
    throw invalid(`${topic} is reserved for internal topics`);
  }
}
