/** The Admin service's methods for topic limits. */
import {
  requireMetadataVersion,
  TOPIC_LIMITS_METADATA_VERSION,
} from "../../../core/model/metadata-version.ts";
import {
  TOPIC_LIMIT_RULES,
  TOPIC_LIMITS_COUNT,
  type TopicLimitAlteration,
} from "../../../core/model/topic-limits.ts";
import { ottla } from "../../../gen/ottla.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { checkCount } from "../calls/checks.ts";
import { method } from "../calls/method.ts";
import { errorMessage, invalid } from "../calls/status.ts";

const v1 = ottla.v1;

export const TOPIC_LIMIT_METHODS = {
  AlterTopicLimits: method(
    v1.AlterTopicLimitsRequest,
    v1.AlterTopicLimitsResponse,
    async (
      request: ottla.v1.AlterTopicLimitsRequest.$Properties,
      { broker, timeoutMs },
    ): Promise<ottla.v1.AlterTopicLimitsResponse.$Properties> => {
      if (isBelowLevel(broker)) {
        broker.require("AlterTopicLimits", "alter-configs", "cluster");
        requireMetadataVersion(
          broker.image().metadataVersion,
          TOPIC_LIMITS_METADATA_VERSION,
          "a topic limit",
        );
      }
      const limits = checkCount("changes", request.changes, TOPIC_LIMITS_COUNT).map(alterationOf);
      const asked = { limits, validateOnly: request.validateOnly ?? false };
      const { errors } = await broker.controller("alter-topic-limits", asked, timeoutMs);
      return { results: errors.map((error) => ({ error: errorMessage(error) })) };
    },
  ),

  DescribeTopicLimits: method(
    v1.DescribeTopicLimitsRequest,
    v1.DescribeTopicLimitsResponse,
    async (
      _request,
      { broker, timeoutMs },
    ): Promise<ottla.v1.DescribeTopicLimitsResponse.$Properties> => {
      if (isBelowLevel(broker)) return { limits: [] };
      const { limits } = await broker.controller("describe-topic-limits", {}, timeoutMs);
      return {
        limits: limits.map(({ partitionsCount, violations, violationsCount, ...limit }) => ({
          limit: limit as ottla.v1.TopicLimit.$Properties,
          partitionsCount,
          violationsCount,
          violations: [...violations],
        })),
      };
    },
  ),
} as const;

/** The controller may then be of a release that knows neither request. Level 0 means not loaded yet. */
function isBelowLevel(broker: CallerApi): boolean {
  const { metadataVersion } = broker.image();
  return metadataVersion > 0 && metadataVersion < TOPIC_LIMITS_METADATA_VERSION;
}

function alterationOf({
  remove,
  set,
}: ottla.v1.TopicLimitChange.$Properties): TopicLimitAlteration {
  if (!set) throw invalid("set", "missing", "it must name the prefix");
  const unknown = remove?.find((name) => !TOPIC_LIMIT_RULES.some((rule) => rule === name));
  if (unknown !== undefined)
    throw invalid("remove", unknown, `it must be one of ${TOPIC_LIMIT_RULES.join(", ")}`);
  const rules = TOPIC_LIMIT_RULES.map((rule) => {
    const value = set[rule] ?? undefined;
    if (!remove?.includes(rule)) return [rule, value];
    if (value !== undefined) throw invalid("remove", rule, "the same change also sets it");
    return [rule, null];
  });
  return { prefix: set.prefix ?? "", ...Object.fromEntries(rules) };
}
