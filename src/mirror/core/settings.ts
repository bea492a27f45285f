/** Decides which settings of a source's topic its mirror gets. */
import {
  actingValue,
  TOPIC_CONFIG_KEYS,
  validateConfigValue,
} from "../../core/config/definitions.ts";
import { consequenceOf } from "../../core/config/keys/consequences.ts";
import { itemErrorOf } from "../../core/metadata/decide/decision.ts";
import { demandedPartOf, strategyKey } from "../../core/model/schema-demand.ts";
import type { Settings } from "../../server/backup/restore/core/topic-settings.ts";
import type { SourceSettings } from "../source/source.ts";

export const DELETE_RETENTION = "delete.retention.ms";
const SHORT_DELETE_RETENTION_MS = 3_600_000;
const LEAST_SEGMENT_BYTES = 1_048_576;

/** Copied even if the topic inherits them, because the target's brokers may have other defaults. */
const EFFECTIVE_KEYS =
  /^(?:cleanup\.policy|retention\.(?:ms|bytes)|delete\.retention\.ms|m(?:in|ax)\.compaction\.lag\.ms|max\.message\.bytes|message\.timestamp\.(?:type|(?:before|after)\.max\.ms)|compression\.type|segment\.(?:ms|bytes))$/;
const LOCAL_KEYS: readonly (readonly [keys: RegExp, reason: string])[] = [
  [/^(?:flush\.|min\.insync\.|unclean\.)/, "the target's own durability settings apply"],
  [
    /^(?:remote\.|local\.retention\.)/,
    "all records are on the target's disks unless you tier the mirror",
  ],
  [/\.throttled\.replicas$/, "it names the source's brokers"],
];

export interface CopiedSettings {
  readonly settings: Settings;
  /** One sentence for each setting that Ottla leaves out or treats differently. */
  readonly notes: readonly string[];
}

export function copiedSettings(source: SourceSettings): CopiedSettings {
  const settings: Record<string, string> = {};
  const notes: string[] = [];
  for (const [key, { value, isOwn }] of source) {
    if (!isOwn && !EFFECTIVE_KEYS.test(key)) continue;
    // A broker takes any negative value for unlimited, and a topic only -1.
    const given = key.startsWith("retention.") && Number(value) < 0 ? "-1" : value;
    const taken = withinLimits(key, given);
    const refusal = refusalOf(key, taken) ?? strategyRefusal(key, source);
    if (refusal !== undefined) {
      notes.push(`${key}=${value} is not copied: ${refusal}`);
      continue;
    }
    settings[key] = taken;
    if (taken !== given) notes.push(`${key}=${value} becomes ${taken}, which is Ottla's limit`);
    const consequence = TOPIC_CONFIG_KEYS.get(key)?.effect ? undefined : consequenceOf(key);
    if (consequence !== undefined) notes.push(`${key} has no effect. ${consequence}`);
  }
  // Before 3.6, Kafka had one limit for both directions, and none by default.
  const difference = source.get("message.timestamp.difference.max.ms")?.value;
  for (const side of difference === undefined ? [] : ["before", "after"])
    settings[`message.timestamp.${side}.max.ms`] ??= difference!;
  return { settings, notes };
}

/** The `SettingOrigin` of each copied setting that has one. */
export function originsOf(source: SourceSettings, settings: Settings): Settings {
  return Object.fromEntries(
    Object.keys(settings).flatMap((key) => {
      const found = source.get(key);
      const origin = found?.isOwn ? found.origin : "inherited";
      return origin === undefined ? [] : [[key, origin]];
    }),
  );
}

/**
 * How far a mirror may fall behind a source that compacts. The ledger of an Ottla streams application
 * has no limit: it has no tombstones, and a task continues from the group's offsets, not from its rows.
 */
export function lagLimitMs(topic: string, settings: Settings): number {
  return topic.endsWith("-streams.ledger") ? Infinity : deleteRetentionOf(settings);
}

/** What Ottla leaves out or treats differently, and what endangers the copy. */
export function settingsNotes(topic: string, source: SourceSettings): readonly string[] {
  const { notes, settings } = copiedSettings(source);
  if (lagLimitMs(topic, settings) >= SHORT_DELETE_RETENTION_MS) return notes;
  return [
    ...notes,
    `${DELETE_RETENTION} is only ${settings[DELETE_RETENTION]}, and the mirror can stop if its first copy or a pause takes longer; raise it on the source`,
  ];
}

/** Infinity for a topic without compaction. */
export function deleteRetentionOf(settings: Settings): number {
  const isCompacted = settings["cleanup.policy"]?.includes("compact") ?? false;
  return isCompacted ? Number(settings[DELETE_RETENTION] ?? 0) : Infinity;
}

export function isOfOttla(source: SourceSettings): boolean {
  return source.has("backup.enable");
}

/** A target of any release and level can store the result. */
function withinLimits(key: string, value: string): string {
  if (key === "segment.bytes") return `${Math.max(Number(value), LEAST_SEGMENT_BYTES)}`;
  return actingValue("topic", key, value);
}

/** With the default strategy in place of a custom one, the promoted topic would refuse its producers. */
function strategyRefusal(key: string, source: SourceSettings): string | undefined {
  const part = demandedPartOf(key);
  const strategy = part && source.get(strategyKey(part));
  return strategy && refusalOf(strategyKey(part), strategy.value);
}

function refusalOf(key: string, value: string): string | undefined {
  if (!TOPIC_CONFIG_KEYS.has(key)) return "Ottla has no such setting";
  const local = LOCAL_KEYS.find(([keys]) => keys.test(key));
  return local?.[1] ?? itemErrorOf(() => validateConfigValue("topic", key, value))?.message;
}
