/** Decides whether new settings of a topic keep fewer records than the old ones. */
import { splitList } from "./definitions.ts";
import { type ConfigSources, configNumber, resolveConfig } from "./values.ts";

/** Which stored records a change can remove. */
export interface Removal {
  /** It can remove any record, whatever its age. This is a phrase such as "turns compaction on". */
  readonly cause?: string | undefined;
  readonly olderThanMs?: number | undefined;
  /** What is left of each partition. */
  readonly keptBytes?: number | undefined;
}

interface Keeping {
  readonly ms: number;
  readonly bytes: number;
  /** A retention that nobody set waits for unfinished jobs and unread records. */
  readonly isDefault: boolean;
  readonly isCompacted: boolean;
  readonly lagMs: number;
  readonly tombstoneMs: number;
}

export function removalOf(before: ConfigSources, after: ConfigSources): Removal | undefined {
  const [was, is] = [keepingOf(before), keepingOf(after)];
  const expires = is.ms < was.ms || (was.isDefault && !is.isDefault && is.ms < Infinity);
  const cause = causeOf(was, is);
  if (cause === undefined && !expires && is.bytes >= was.bytes) return undefined;
  return {
    cause,
    olderThanMs: expires ? is.ms : undefined,
    keptBytes: is.bytes < was.bytes ? is.bytes : undefined,
  };
}

function causeOf(was: Keeping, is: Keeping): string | undefined {
  if (was.ms === Infinity && is.ms < Infinity) return "turns retention on";
  if (!is.isCompacted) return undefined;
  if (!was.isCompacted) return "turns compaction on";
  if (is.lagMs < was.lagMs) return "lets compaction remove old values sooner";
  return is.tombstoneMs < was.tombstoneMs ? "lets compaction remove tombstones sooner" : undefined;
}

function keepingOf(sources: ConfigSources): Keeping {
  const policy = splitList(resolveConfig("topic", "cleanup.policy", sources).value ?? "");
  const number = (key: string): number => configNumber("topic", key, sources);
  const limit = (key: string): number =>
    policy.includes("delete") && number(key) >= 0 ? number(key) : Infinity;
  return {
    ms: limit("retention.ms"),
    bytes: limit("retention.bytes"),
    isDefault: resolveConfig("topic", "retention.ms", sources).source === "DEFAULT_CONFIG",
    isCompacted: policy.includes("compact"),
    lagMs: number("min.compaction.lag.ms"),
    tombstoneMs: number("delete.retention.ms"),
  };
}
