/** The rules for topic limits. A right on the topics is not enough, or a team could lift its own limit. */
import { findAcls } from "../../../../core/security/acl/binding.ts";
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
  /** Without the right on the cluster, a caller gets the limits of the names that it may describe. */
  async "describe-topic-limits"({ broker, rights }, asked, send) {
    const all = await send(asked);
    const view = rights.view();
    // Until the ACLs are loaded, the answer is a retriable error and not an empty list.
    if (view !== undefined && !view.clusterId)
      rights.require("DescribeTopicLimits", "describe-configs", "cluster");
    const describes = (name: string): boolean => rights.allows("describe", "topic", name);
    const limits = all.limits.map((limit) => ({
      ...limit,
      violations: limit.violations.filter(({ topic }) => topic === null || describes(topic)),
    }));
    if (rights.allows("describe-configs", "cluster")) return { limits };
    const { acls, topics } = broker.image();
    const names = [
      ...limits.map(({ prefix }) => prefix),
      ...findAcls(acls, { resourceType: "topic" }).map(({ resourceName }) => resourceName),
      ...[...topics.values()].map(({ name }) => name),
    ].filter(describes);
    return { limits: limits.filter(({ prefix }) => names.some((name) => name.startsWith(prefix))) };
  },
};
