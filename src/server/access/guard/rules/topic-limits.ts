/** The rules for topic limits. A right on the topics is not enough, or a team could lift its own limit. */
import { type AdminRule, audited } from "./rule.ts";

export const TOPIC_LIMIT_ADMIN_RULES: {
  readonly [Name in "alter-topic-limits" | "describe-topic-limits"]: AdminRule<Name>;
} = {
  async "alter-topic-limits"(call, asked, send) {
    const request = "AlterTopicLimits";
    call.rights.require(request, "alter-configs", "cluster");
    const { limits, validateOnly } = asked;
    const resources = limits.map((limit) => `limit ${JSON.stringify(limit)}`);
    return await audited(
      call,
      { request, resources, validateOnly, errors: ({ errors }) => errors },
      send(asked),
    );
  },
  async "describe-topic-limits"({ rights }, asked, send) {
    rights.require("DescribeTopicLimits", "describe-configs", "cluster");
    const limits = (await send(asked)).limits.map((limit) => ({
      ...limit,
      violations: limit.violations.filter(
        ({ topic }) => topic === null || rights.allows("describe", "topic", topic),
      ),
    }));
    return { limits };
  },
};
