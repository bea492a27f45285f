/** Sets, removes and describes topic limits. Topics that already break a new limit stay as they are. */
import { OttlaError } from "../../../model/errors.ts";
import {
  checkTopicLimit,
  limitTitle,
  TOPIC_LIMIT_RULES,
  TOPIC_LIMITS_COUNT,
  type TopicLimit,
  type TopicLimitAlteration,
  type TopicLimitDescription,
} from "../../../model/topic-limits.ts";
import { SECURITY_LIMITS } from "../../../security/limits.ts";
import type { MetadataImage } from "../../image.ts";
import { describeTopicLimits } from "../../limit-usage.ts";
import type { TopicLimitRecord } from "../../records.ts";
import { type ChangeOutcomes, changeOutcomes } from "../../security-commands.ts";
import * as is from "../../shapes.ts";
import { type DecideContext, type Decision, itemErrorOf } from "../decision.ts";

export const ALTER_TOPIC_LIMITS = is.object({
  limits: is.list(
    is.object({
      prefix: is.kafkaString,
      maxPartitions: is.optional(is.nullable(is.finite)),
      minReplicationFactor: is.optional(is.nullable(is.finite)),
      maxRetentionMs: is.optional(is.nullable(is.finite)),
      deletionProtection: is.optional(is.nullable(is.boolean)),
    }),
    SECURITY_LIMITS.itemsPerRequestCount,
  ),
  validateOnly: is.boolean,
});

/** The level is checked for each item, so that a restore into an older cluster only skips the limits. */
export function decideAlterTopicLimits(
  image: MetadataImage,
  { limits, validateOnly }: is.Of<typeof ALTER_TOPIC_LIMITS>,
): Decision<ChangeOutcomes> {
  const records: TopicLimitRecord[] = [];
  const seen = new Set<string>();
  let limitsCount = image.topicLimits.size;
  const unchanged: number[] = [];
  const errors = limits.map((change, at) =>
    itemErrorOf(() => {
      checkTopicLimit(change);
      if (seen.has(change.prefix)) {
        const message = `${limitTitle(change)} is listed more than once`;
        throw new OttlaError("INVALID_REQUEST", message, { field: "prefix" });
      }
      seen.add(change.prefix);
      const old = image.topicLimits.get(change.prefix);
      const limit = altered(old, change);
      if (TOPIC_LIMIT_RULES.every((rule) => limit[rule] === old?.[rule]))
        return void unchanged.push(at);
      if (old === undefined && ++limitsCount > TOPIC_LIMITS_COUNT) {
        const message = `a cluster stores at most ${TOPIC_LIMITS_COUNT} topic limits; remove one first`;
        throw new OttlaError("POLICY_VIOLATION", message);
      }
      records.push({ type: "topic-limit", ...limit });
    }),
  );
  return { records: validateOnly ? [] : records, reply: changeOutcomes(errors, unchanged) };
}

function altered(old: TopicLimit | undefined, change: TopicLimitAlteration): TopicLimit {
  const rules = TOPIC_LIMIT_RULES.flatMap((rule) => {
    const value = change[rule] === undefined ? old?.[rule] : change[rule];
    return (value ?? false) === false ? [] : [[rule, value]];
  });
  return { prefix: change.prefix, ...Object.fromEntries(rules) };
}

export function decideDescribeTopicLimits(
  image: MetadataImage,
  _request: Record<string, never>,
  { properties }: Pick<DecideContext, "properties">,
): Decision<{ readonly limits: readonly TopicLimitDescription[] }> {
  return { records: [], reply: { limits: describeTopicLimits(image, properties) } };
}
