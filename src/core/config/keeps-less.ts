/** Decides whether new settings of a topic keep fewer records than the old ones. */

import { splitList } from "./definitions.ts";
import { EXCLUDED_GROUPS } from "./hold-exclusions.ts";
import { type ConfigSources, configBoolean, configNumber, resolveConfig } from "./values.ts";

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
  readonly maxLagMs: number;
  readonly tombstoneMs: number;
  readonly isTiered: boolean;
  readonly deletesOnDisable: boolean;
  /** The groups that may not hold records. */
  readonly excluded: readonly string[];
}

const OLD_VALUES_SOONER = "lets compaction remove old values sooner";

export function removalOf(before: ConfigSources, after: ConfigSources): Removal | undefined {
  const [was, is] = [keepingOf(before), keepingOf(after)];
  const endsHold = is.excluded.some((pattern) => !was.excluded.includes(pattern));
  const isSet = was.isDefault && !is.isDefault;
  const expires = is.ms < was.ms || ((isSet || endsHold) && is.ms < Infinity);
  const cause = causeOf(was, is, endsHold);
  if (cause === undefined && !expires && is.bytes >= was.bytes) return undefined;
  return {
    cause,
    olderThanMs: expires ? is.ms : undefined,
    keptBytes: is.bytes < was.bytes ? is.bytes : undefined,
  };
}

/** What a queue's shorter hold, which is now `holdMs`, can remove from a topic that it holds. */
export function removalOfHold(sources: ConfigSources, holdMs: number): Removal | undefined {
  const { isCompacted, isDefault, ms } = keepingOf(sources);
  const olderThanMs = isDefault || ms === Infinity ? undefined : ms + holdMs;
  const cause = isCompacted ? OLD_VALUES_SOONER : undefined;
  return cause === undefined && olderThanMs === undefined ? undefined : { cause, olderThanMs };
}

function causeOf(was: Keeping, is: Keeping, endsHold: boolean): string | undefined {
  if (was.ms === Infinity && is.ms < Infinity) return "turns retention on";
  // Without it the controller refuses, unless the same request sets it, which is a confirmation.
  if (was.isTiered && !is.isTiered && was.deletesOnDisable) return "turns tiering off";
  if (!is.isCompacted) return undefined;
  if (!was.isCompacted) return "turns compaction on";
  if (is.lagMs < was.lagMs || is.maxLagMs < was.maxLagMs || endsHold) return OLD_VALUES_SOONER;
  return is.tombstoneMs < was.tombstoneMs ? "lets compaction remove tombstones sooner" : undefined;
}

function keepingOf(sources: ConfigSources): Keeping {
  const policy = splitList(resolveConfig("topic", "cleanup.policy", sources).value ?? "");
  const number = (key: string): number => configNumber("topic", key, sources);
  const isDefault = (key: string): boolean =>
    resolveConfig("topic", key, sources).source === "DEFAULT_CONFIG";
  const limit = (key: string): number =>
    policy.includes("delete") && number(key) >= 0 ? number(key) : Infinity;
  return {
    ms: limit("retention.ms"),
    bytes: limit("retention.bytes"),
    isDefault: isDefault("retention.ms"),
    isCompacted: policy.includes("compact"),
    isTiered: configBoolean("topic", "remote.storage.enable", sources),
    deletesOnDisable: configBoolean("topic", "remote.log.delete.on.disable", sources),
    lagMs: number("min.compaction.lag.ms"),
    maxLagMs: number("max.compaction.lag.ms"),
    tombstoneMs: isDefault("delete.retention.ms") ? Infinity : number("delete.retention.ms"),
    excluded: splitList(resolveConfig("topic", EXCLUDED_GROUPS, sources).value ?? ""),
  };
}
