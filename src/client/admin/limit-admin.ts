/** The requests and results of `Admin`'s methods for topic limits. */
import {
  TOPIC_LIMIT_RULES,
  type TopicLimit,
  type TopicLimitAlteration,
  type TopicLimitDescription,
} from "../../core/model/topic-limits.ts";
import type { TopicLimitChangeMessage, TopicLimitUsageMessage } from "../cluster/messages.ts";
import { arrayOf, boolean, int32, int64, optional, type Shape, string } from "../shapes.ts";
import { exactObject } from "./security-admin.ts";

export type { TopicLimit, TopicLimitAlteration, TopicLimitDescription };

const limit = exactObject<TopicLimit>({
  prefix: string,
  maxPartitions: optional(int32),
  minReplicationFactor: optional(int32),
  maxRetentionMs: optional(int64),
  deletionProtection: optional(boolean),
});

export const limitChanges: Shape<readonly TopicLimitChangeMessage[]> = arrayOf((value, field) => {
  const {
    prefix,
    maxPartitions = null,
    minReplicationFactor = null,
    maxRetentionMs = null,
    deletionProtection = null,
  } = limit(value, field);
  return {
    set: { prefix, maxPartitions, minReplicationFactor, maxRetentionMs, deletionProtection },
    remove: TOPIC_LIMIT_RULES.filter((rule) => (value as TopicLimitAlteration)[rule] === null),
  };
});

export function describedLimit(usage: TopicLimitUsageMessage): TopicLimitDescription {
  const rules = TOPIC_LIMIT_RULES.map((rule) => [rule, usage.limit?.[rule] ?? null]);
  return {
    prefix: usage.limit?.prefix ?? "",
    ...Object.fromEntries(rules.filter(([, value]) => value !== null)),
    partitionsCount: usage.partitionsCount,
    violationsCount: usage.violationsCount,
    violations: usage.violations.map(({ message, topic }) => ({ topic: topic ?? null, message })),
  };
}
