/** Shared by the offset APIs. Recent versions name topics by id, while the coordinator uses names. */
import { LIMITS } from "../../../../core/model/limits.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";

/** The first version that names topics by id (KIP-848). */
export const TOPIC_IDS = 10;
/** Large requests are split: the first member of a large group briefly owns every partition. */
export const OFFSETS_AT_ONCE = LIMITS.offsetsPerRequestCount;

export interface NamedTopic {
  readonly name: string;
  readonly topicId: string;
}

/** The topic's name, or undefined if no topic has the id. */
export function nameOf(
  topic: NamedTopic,
  { version, broker }: Pick<RequestContext, "version" | "broker">,
): string | undefined {
  return version < TOPIC_IDS ? topic.name : broker.topicName(topic.topicId);
}

export const UNKNOWN_ID = errorNumber({ code: "UNKNOWN_TOPIC_ID" });
