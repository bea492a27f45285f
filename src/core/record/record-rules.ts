/** What a topic demands of each record. A leader refuses the whole batch if one record breaks a rule. */

import type { TopicConfig } from "../config/topic-config.ts";
import { OttlaError } from "../model/errors.ts";
import { LIMITS } from "../model/limits.ts";
import type { SchemaDemand } from "../model/schema-demand.ts";

export interface TopicRules {
  /** The topic is compacted: a record without a key could never be superseded. */
  readonly keysRequired: boolean;
  /** Of a whole batch. */
  readonly maxMessageBytes: number;
  /** Inclusive range of allowed timestamps, in ms. */
  readonly minTimestamp: number;
  readonly maxTimestamp: number;
  readonly schemaDemand?: SchemaDemand | undefined;
}

/** A header may have two bytes, and every reader makes an object for each. */
export const RECORD_HEADERS_COUNT = 65_536;
export const NO_KEY = "the record has no key, which a topic with cleanup.policy=compact requires";

/** `jumpMs` is a jump of the clock that is not confirmed yet. Timestamps may follow either side of it. */
export function topicRules(config: TopicConfig, nowMs: number, jumpMs: number): TopicRules {
  const limit = (ms: number): number =>
    // The configuration caps a long at 2^53 - 1, which stands for "no limit".
    config.messageTimestampType === "CreateTime" && ms < Number.MAX_SAFE_INTEGER ? ms : Infinity;
  return {
    keysRequired: config.cleanupPolicy.includes("compact"),
    maxMessageBytes: config.maxMessageBytes,
    minTimestamp: nowMs + Math.min(0, jumpMs) - limit(config.messageTimestampBeforeMaxMs),
    maxTimestamp: nowMs + Math.max(0, jumpMs) + limit(config.messageTimestampAfterMaxMs),
    schemaDemand: config.schemaDemand,
  };
}

/** `field` is the setting that the timestamp breaks. */
export function outOfRange(
  { minTimestamp = -Infinity, maxTimestamp }: Partial<TopicRules>,
  timestamp: number,
): { readonly field: string; readonly message: string } {
  const [field, bound] =
    timestamp < minTimestamp
      ? ["message.timestamp.before.max.ms", `at least ${minTimestamp}`]
      : ["message.timestamp.after.max.ms", `at most ${maxTimestamp}`];
  return { field, message: `timestamp ${timestamp} is out of range: ${field} allows ${bound}` };
}

export function tooManyHeaders(index: number, count: number): OttlaError {
  const message = `record ${index} has ${count} headers; the limit is ${RECORD_HEADERS_COUNT}`;
  return new OttlaError("INVALID_RECORD", message);
}

/** The end of a refusal for size. Clients read the number from it with `sizeRefusalIn`. */
export function sizeLimitOf({ maxMessageBytes }: Pick<TopicRules, "maxMessageBytes">): string {
  const isHighest = maxMessageBytes === LIMITS.batchBytes;
  return `max.message.bytes allows ${maxMessageBytes}${isHighest ? ", which is Ottla's limit even if the setting is higher" : ""}`;
}
