/** Compares the settings of a topic or a group, and finds the changes that can lose records. */
import { compareText } from "../../core/base/text.ts";
import { configKeys, splitList } from "../../core/config/definitions.ts";
import { RETENTION_HOLD, retentionHoldOf } from "../../core/config/group-config.ts";
import { EXCLUDED_GROUPS } from "../../core/config/hold-exclusions.ts";
import { WORKER_SETTINGS } from "../../core/model/worker-settings.ts";
import { changesOf, formatChanges } from "./changes.ts";
import type { Configured, CurrentSettings, Policy, Scope, Settings, Step } from "./model.ts";

/** Set for the length of a reassignment or an incident. They are neither removed nor exported. */
export const TEMPORARY_KEYS: ReadonlySet<string> = new Set([
  "leader.replication.throttled.replicas",
  "follower.replication.throttled.replicas",
  "share.paused",
]);

/** One spelling for each valid value. */
export function canonical(scope: Scope, key: string, value: string): string {
  const text = value.trim();
  switch (configKeys(scope).get(key)?.type) {
    case "boolean":
      return text.toLowerCase();
    case "short":
    case "int":
    case "long":
      return /^[+-]?\d+$/.test(text) ? String(BigInt(text)) : text;
    case "double":
      return String(Number(text));
    case "list":
      return [...new Set(splitList(text))].sort(compareText).join(",");
    default:
      return text;
  }
}

/** A value is undefined if the broker did not tell its default. That counts as a loss. */
type Loses = (before: string | undefined, after: string | undefined) => boolean;

const isSmaller: Loses = (before, after) => {
  if (before === undefined || after === undefined) return true;
  // A negative value means unlimited.
  return BigInt(after) >= 0n && (BigInt(before) < 0n || BigInt(after) < BigInt(before));
};
const isTurnedOff: Loses = (before, after) => before !== "false" && after !== "true";

export const LOSSES: Readonly<Record<string, Loses>> = {
  "retention.ms": isSmaller,
  "retention.bytes": isSmaller,
  "delete.retention.ms": isSmaller,
  "min.compaction.lag.ms": isSmaller,
  "cleanup.policy": (before, after) => before !== after,
  [EXCLUDED_GROUPS]: (before = "", after = "") =>
    splitList(after).some((entry) => !splitList(before).includes(entry)),
  "remote.storage.enable": isTurnedOff,
  "backup.enable": isTurnedOff,
  "errors.deadletterqueue.copy.record.enable": isTurnedOff,
};

export function settingsSteps(
  scope: Scope,
  entry: Configured,
  { own, defaults }: CurrentSettings,
  { keeps }: Policy,
): Step[] {
  const after = { ...entry.configs };
  for (const [key, value] of Object.entries(own)) {
    if (key in after) continue;
    const text = `the setting ${key}=${value} of ${entry.id}`;
    if (TEMPORARY_KEYS.has(key) || keeps?.(entry, key, text)) after[key] = value;
  }
  const changes = changesOf(own, after);
  if (changes === undefined) return [];
  const holdsLess = holdMsOf(after) < holdMsOf(own);
  // A running worker is not told, and would go on with fewer attempts or with aborted jobs.
  const ofWorkers = Object.values(WORKER_SETTINGS).filter(
    (key) => changes[key] === null && own[key] !== defaults[key],
  );
  const workers =
    ofWorkers.length === 0
      ? ""
      : ` (if its workers set ${ofWorkers.join(" or ")}, list that in the file)`;
  const shortens =
    holdsLess ||
    ofWorkers.length > 0 ||
    Object.keys(changes).some((key) =>
      LOSSES[key]?.(own[key] ?? defaults[key], after[key] ?? defaults[key]),
    );
  return [
    {
      action: `configure-${scope}`,
      entry,
      item: { name: entry.name, changes },
      text: `change ${entry.id}: ${formatChanges(changes, own, defaults)}${workers}`,
      needs: shortens ? "shorten" : undefined,
    },
  ];
}

/** How long a queue keeps unfinished records. */
function holdMsOf(settings: Settings): number {
  const sources = { group: new Map(Object.entries(settings)), properties: new Map() };
  return Number(settings[RETENTION_HOLD] ?? retentionHoldOf(sources));
}
