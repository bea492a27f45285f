/** The Admin service's methods for topic limits. */
import {
  TOPIC_LIMIT_RULES,
  TOPIC_LIMITS_COUNT,
  type TopicLimitAlteration,
} from "../../../core/model/topic-limits.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { checkCount } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";
import { invalid } from "../calls/status.ts";
import { resultsOf } from "./access-results.ts";

export const TOPIC_LIMIT_HANDLERS = {
  AlterTopicLimits: alterLimits,
  DescribeTopicLimits: describeLimits,
} as const;

async function alterLimits(
  { changes, validateOnly }: In.AlterTopicLimitsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.AlterTopicLimitsResponse> {
  const limits = checkCount("changes", changes, TOPIC_LIMITS_COUNT).map(alterationOf);
  const reply = await broker.controller("alter-topic-limits", { limits, validateOnly }, timeoutMs);
  return { results: resultsOf(reply) };
}

async function describeLimits(
  _request: object,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.DescribeTopicLimitsResponse> {
  const { limits } = await broker.controller("describe-topic-limits", {}, timeoutMs);
  return { limits: limits.map((described) => ({ limit: described, ...described })) };
}

function alterationOf({ remove, set }: In.TopicLimitChange): TopicLimitAlteration {
  if (!set) throw invalid("set", "missing", "it must name the prefix");
  const unknown = remove.find((name) => !TOPIC_LIMIT_RULES.some((rule) => rule === name));
  if (unknown !== undefined)
    throw invalid("remove", unknown, `it must be one of ${TOPIC_LIMIT_RULES.join(", ")}`);
  const rules = TOPIC_LIMIT_RULES.map((rule) => {
    const value = set[rule];
    if (!remove.includes(rule)) return [rule, value];
    if (value !== undefined) throw invalid("remove", rule, "the same change also sets it");
    return [rule, null];
  });
  return { prefix: set.prefix, ...Object.fromEntries(rules) };
}
