/** Limits for the topics whose names start with a prefix, and the test of whether a topic breaks one. */
import { count } from "../base/text.ts";
import { OttlaError } from "./errors.ts";
import { REPARTITION_TOPICS } from "./internal-topics.ts";
import { LIMITS } from "./limits.ts";

export interface TopicLimit {
  /** The empty prefix covers every topic. A topic must keep all limits that cover it. */
  readonly prefix: string;
  /** For all topics with the prefix together. */
  readonly maxPartitions?: number | undefined;
  readonly minReplicationFactor?: number | undefined;
  /** It does not apply to repartition topics, or with `cleanup.policy=compact`. */
  readonly maxRetentionMs?: number | undefined;
  readonly deletionProtection?: boolean | undefined;
}

export const TOPIC_LIMIT_RULES = [
  "maxPartitions",
  "minReplicationFactor",
  "maxRetentionMs",
  "deletionProtection",
] as const;
export type TopicLimitRule = (typeof TOPIC_LIMIT_RULES)[number];

/** Null removes a rule, and a rule that is not named stays. A limit without rules is deleted. */
export type TopicLimitAlteration = Pick<TopicLimit, "prefix"> & {
  readonly [Rule in TopicLimitRule]?: TopicLimit[Rule] | null;
};

export interface TopicLimitDescription extends TopicLimit {
  /** The partitions that the topics with the prefix have now. */
  readonly partitionsCount: number;
  readonly violationsCount: number;
  /** A long list is cut short. `topic` is null for `maxPartitions`, which topics break together. */
  readonly violations: readonly { readonly topic: string | null; readonly message: string }[];
}

export const TOPIC_LIMITS_COUNT = 1_000;

/** What a limit restricts. An absent fact is not checked. */
export interface TopicFacts {
  /** Of all topics with the limit's prefix. */
  readonly partitionsCount?: number | undefined;
  readonly replicationFactor?: number | undefined;
  /** From `retentionOf`. */
  readonly retentionMs?: number | undefined;
  readonly isDeleted?: boolean | undefined;
}

/**
 * A compacted topic holds a table, and a repartition topic only unprocessed records, so neither has a
 * retention time. An empty policy deletes nothing.
 */
export function retentionOf(topic: string, cleanupPolicy: string, retentionMs: number): number {
  if (REPARTITION_TOPICS.test(topic)) return 0;
  if (cleanupPolicy.includes("delete")) return retentionMs < 0 ? Infinity : retentionMs;
  return cleanupPolicy.includes("compact") ? 0 : Infinity;
}

export interface Violation {
  readonly rule: TopicLimitRule;
  readonly message: string;
}

/** With `before`, a broken rule counts only if the change moves further away from it. */
export function violationsOf(
  limit: TopicLimit,
  facts: TopicFacts,
  before: TopicFacts = {},
): Violation[] {
  const { maxPartitions = Infinity, minReplicationFactor = 0, maxRetentionMs = Infinity } = limit;
  const { partitionsCount = 0, replicationFactor = Infinity, retentionMs = 0 } = facts;
  const violations: Violation[] = [];
  const add = (rule: TopicLimitRule, text: string): void => {
    violations.push({ rule, message: `${limitTitle(limit)} ${text}` });
  };
  if (partitionsCount > Math.max(maxPartitions, before.partitionsCount ?? 0)) {
    const most = count(maxPartitions, "partition");
    add("maxPartitions", `allows at most ${most} in total, not ${partitionsCount}`);
  }
  if (replicationFactor < Math.min(minReplicationFactor, before.replicationFactor ?? Infinity)) {
    const least = `a replication factor of at least ${minReplicationFactor}`;
    add("minReplicationFactor", `requires ${least}, not ${replicationFactor}`);
  }
  if (retentionMs > Math.max(maxRetentionMs, before.retentionMs ?? 0)) {
    const most = `${formatRetention(maxRetentionMs)} (retention.ms=${maxRetentionMs})`;
    const found = formatRetention(retentionMs);
    add("maxRetentionMs", `allows a retention of at most ${most}, not ${found}`);
  }
  if (facts.isDeleted && limit.deletionProtection) {
    add("deletionProtection", "protects topics from deletion");
  }
  return violations;
}

export function limitTitle({ prefix }: Pick<TopicLimit, "prefix">): string {
  return prefix === "" ? "the limit for all topics" : `the limit for the prefix "${prefix}"`;
}

const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 };

/** Exact, in the largest unit that fits, such as `7d` or `36h`. */
export function formatRetention(ms: number): string {
  if (ms === Infinity) return "unlimited";
  const [unit, size] = Object.entries(UNITS_MS).find(([, each]) => ms % each === 0) ?? ["ms", 1];
  return `${ms / size}${unit}`;
}

const RANGES = [
  ["maxPartitions", 0, 2 ** 31 - 1],
  ["minReplicationFactor", 1, 2 ** 15 - 1],
  ["maxRetentionMs", 1, Number.MAX_SAFE_INTEGER],
] as const;

/** Throws INVALID_REQUEST. A prefix such as `shop.*` would silently cover nothing. */
export function checkTopicLimit(limit: TopicLimitAlteration): void {
  const { prefix } = limit;
  if (!/^[\w.-]*$/.test(prefix) || prefix.length > LIMITS.topicNameCharacters) {
    const meant = /^\s*([\w.-]{1,80})[\s*]*$/.exec(prefix)?.[1];
    const advice = meant === undefined ? "" : `; did you mean "${meant}"?`;
    const message = `prefix is ${JSON.stringify(prefix.slice(0, 80))}; expected the start of a topic name, without wildcards, or "" for all topics${advice}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: "prefix" });
  }
  for (const [field, least, most] of RANGES) {
    const value = limit[field] ?? least;
    if (Number.isInteger(value) && value >= least && value <= most) continue;
    const message = `${field} is ${value}; expected an integer from ${least} to ${most}`;
    throw new OttlaError("INVALID_REQUEST", message, { field });
  }
}
