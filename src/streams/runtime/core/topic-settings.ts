/** What a topic's settings mean for the copies of its rows. */
import { OttlaError } from "../../../core/model/errors.ts";

export const MAX_LAG = "max.compaction.lag.ms";

/** A topic's effective settings. */
export type TopicSettings = ReadonlyMap<string, string>;

function hasPolicy(settings: TopicSettings, policy: "compact" | "delete"): boolean {
  return settings.get("cleanup.policy")?.includes(policy) === true;
}

/** How long an overwritten or deleted value may stay. Infinity if the topic sets no limit. */
export function erasureLimitMs(settings: TopicSettings): number {
  const lagMs = Number(settings.get(MAX_LAG));
  return hasPolicy(settings, "compact") && lagMs < Number.MAX_SAFE_INTEGER ? lagMs : Infinity;
}

/**
 * Throws if a new copy of the topic would lack rows that nobody deleted. Brokers delete by offset only
 * with the policy `delete`, so the lost start of any other topic is left from an earlier retention.
 */
export function checkKeepsRows(
  topic: string,
  settings: TopicSettings,
  hasLostStart: boolean,
): void {
  const deletes = hasPolicy(settings, "delete");
  const limit = ["retention.ms", "retention.bytes"].find((key) => Number(settings.get(key)) >= 0);
  if (deletes ? limit === undefined : !hasLostStart) return;
  const problem = deletes
    ? `forgets rows, because its cleanup.policy is ${settings.get("cleanup.policy")} with ${limit}=${settings.get(limit!)}`
    : "has forgotten rows";
  const remedy = hasLostStart
    ? `its oldest records are gone, so write again the rows that you need; then run "ottla topic alter ${topic} --config cleanup.policy=compact,delete --config retention.ms=-1 --config retention.bytes=-1 --confirm"`
    : `run "ottla topic alter ${topic} --config cleanup.policy=compact --confirm"`;
  const message = `a global table needs every row, but ${topic} ${problem}; ${remedy}`;
  throw new OttlaError("INVALID_CONFIG", message, { field: "cleanup.policy" });
}
