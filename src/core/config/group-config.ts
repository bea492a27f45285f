/** A group's effective configuration: its override, else the broker's value, else the default. */
import { defaultLetterTopic } from "../model/dead-letters.ts";
import { OttlaError } from "../model/errors.ts";
import { BROKER_CONFIG_KEYS, knownConfig, splitList } from "./definitions.ts";
import { quoteValue } from "./secrets.ts";
import { type ConfigSources, configBoolean, configNumber, resolveConfig } from "./values.ts";

export const DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name";
export const RETENTION_HOLD = "share.retention.hold.ms";
const DEFAULT_HOLD_MS = 7 * 86_400_000;
export const AUTO_OFFSET_RESET = "share.auto.offset.reset";

export interface MembershipConfig {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly maxSize: number;
}

export interface ConsumerGroupConfig extends MembershipConfig {
  readonly isSessionSet: boolean;
  readonly assignmentIntervalMs: number;
  readonly patternRefreshMs: number;
  readonly migrationPolicy: "bidirectional" | "upgrade" | "downgrade" | "disabled";
  /** As configured, so a name may be unknown. */
  readonly assignorNames: readonly string[];
}

export interface ShareGroupConfig extends MembershipConfig {
  readonly lockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly maxRecordLocks: number;
  readonly retryBackoffMs: number;
  readonly maxRetryBackoffMs: number;
  readonly isPaused: boolean;
  readonly isRenewalEnabled: boolean;
  /** A number is the duration of `by_duration` in ms. */
  readonly autoOffsetReset: "earliest" | "latest" | number;
  readonly isolationLevel: "read_uncommitted" | "read_committed";
  /** The topic that the group names, or else its default topic. */
  readonly deadLetterTopic: string;
  /** Whether the broker creates the dead-letter topic if it is missing. */
  readonly createsDeadLetterTopic: boolean;
  readonly copiesDeadRecords: boolean;
  readonly retentionHoldMs: number;
  readonly maxRetentionHoldMs: number;
}

/** Each part applies while the group is of that type. */
export interface GroupConfig {
  readonly consumer: ConsumerGroupConfig;
  readonly share: ShareGroupConfig;
}

/** `deadLetterTopic` is empty if the group names none. `withLetterTopic` fills it in. */
export function effectiveGroupConfig(sources: ConfigSources): GroupConfig {
  const text = (key: string): string => resolveConfig("group", key, sources).value?.trim() ?? "";
  const brokerText = (key: string): string =>
    resolveConfig("broker", key, sources).value?.trim() ?? "";
  const policy = brokerText("group.consumer.migration.policy").toLowerCase();
  return {
    consumer: {
      ...membershipOf("consumer", sources),
      isSessionSet:
        resolveConfig("group", "consumer.session.timeout.ms", sources).source !== "DEFAULT_CONFIG",
      assignmentIntervalMs: bounded("consumer.assignment.interval.ms", sources),
      patternRefreshMs: configNumber("broker", "group.consumer.regex.refresh.interval.ms", sources),
      migrationPolicy: policy as ConsumerGroupConfig["migrationPolicy"],
      assignorNames: splitList(brokerText("group.consumer.assignors")),
    },
    share: {
      ...membershipOf("share", sources),
      lockDurationMs: bounded("share.record.lock.duration.ms", sources),
      deliveryCountLimit: bounded("share.delivery.count.limit", sources),
      maxRecordLocks: bounded("share.partition.max.record.locks", sources),
      retryBackoffMs: configNumber("group", "share.retry.backoff.ms", sources),
      maxRetryBackoffMs: configNumber("group", "share.retry.backoff.max.ms", sources),
      isPaused: configBoolean("group", "share.paused", sources),
      isRenewalEnabled: configBoolean("group", "share.renew.acknowledge.enable", sources),
      autoOffsetReset: parseOffsetReset(text(AUTO_OFFSET_RESET)),
      isolationLevel: text("share.isolation.level") as ShareGroupConfig["isolationLevel"],
      maxRetentionHoldMs: boundOf("max", RETENTION_HOLD, sources),
      retentionHoldMs: retentionHoldOf(sources),
      deadLetterTopic: text(DEAD_LETTER_TOPIC),
      createsDeadLetterTopic:
        configBoolean("broker", "errors.deadletterqueue.auto.create.topics.enable", sources) &&
        text(DEAD_LETTER_TOPIC).startsWith(brokerText("errors.deadletterqueue.topic.name.prefix")),
      copiesDeadRecords: configBoolean(
        "group",
        "errors.deadletterqueue.copy.record.enable",
        sources,
      ),
    },
  };
}

/** How long compaction, and a retention that was set, wait for a queue's unfinished jobs. */
export function retentionHoldOf(sources: ConfigSources): number {
  if (sources.group?.has(RETENTION_HOLD)) return bounded(RETENTION_HOLD, sources);
  return Math.min(DEFAULT_HOLD_MS, boundOf("max", RETENTION_HOLD, sources));
}

export function withLetterTopic(config: GroupConfig, groupId: string): GroupConfig {
  if (config.share.deadLetterTopic !== "") return config;
  return { ...config, share: { ...config.share, deadLetterTopic: defaultLetterTopic(groupId) } };
}

function membershipOf(type: "consumer" | "share", sources: ConfigSources): MembershipConfig {
  const sessionTimeoutMs = bounded(`${type}.session.timeout.ms`, sources);
  const intervalMs = bounded(`${type}.heartbeat.interval.ms`, sources);
  return {
    sessionTimeoutMs,
    // The two values can come from different sources, and members must still keep their sessions.
    heartbeatIntervalMs:
      intervalMs < sessionTimeoutMs ? intervalMs : Math.ceil(sessionTimeoutMs / 3),
    maxSize: configNumber("broker", `group.${type}.max.size`, sources),
  };
}

/** An override is clamped, because the broker's bounds may have changed since it was stored. */
function bounded(key: string, sources: ConfigSources): number {
  const value = configNumber("group", key, sources);
  if (sources.group?.has(key) !== true) return value;
  return Math.max(boundOf("min", key, sources), Math.min(value, boundOf("max", key, sources)));
}

/** `share.session.timeout.ms` is bounded by `group.share.min.session.timeout.ms`, and so on. */
function boundKey(side: "min" | "max", key: string): string {
  return `group.${key.replace(".", `.${side}.`)}`;
}

function boundOf(side: "min" | "max", key: string, sources: ConfigSources): number {
  const name = boundKey(side, key);
  if (BROKER_CONFIG_KEYS.has(name)) return configNumber("broker", name, sources);
  return side === "min" ? 0 : Number.POSITIVE_INFINITY;
}

/**
 * Checks what the table of keys cannot express, for the keys that a request sets. `sources.group` holds
 * the overrides after the change. Throws INVALID_CONFIG.
 */
export function checkGroupConfig(keys: readonly string[], sources: ConfigSources): void {
  for (const key of keys) {
    const text = sources.group?.get(key)?.trim();
    if (text === undefined) continue;
    if (key === AUTO_OFFSET_RESET) parseOffsetReset(text);
    if (knownConfig("group", key).type !== "int") continue;
    const [least, most] = [boundOf("min", key, sources), boundOf("max", key, sources)];
    if (Number(text) < least) refuse(key, text, `at least ${least} (${boundKey("min", key)})`);
    if (Number(text) > most) refuse(key, text, `at most ${most} (${boundKey("max", key)})`);
  }
  for (const type of ["consumer", "share"]) {
    const [session, heartbeat] = [`${type}.session.timeout.ms`, `${type}.heartbeat.interval.ms`];
    if (!keys.some((key) => (key === session || key === heartbeat) && sources.group?.has(key))) {
      continue;
    }
    const [sessionMs, heartbeatMs] = [bounded(session, sources), bounded(heartbeat, sources)];
    if (sessionMs <= heartbeatMs) {
      refuse(session, String(sessionMs), `more than ${heartbeat}, which is ${heartbeatMs}`);
    }
  }
}

const DURATION =
  /^by_duration:P(?=.)(?:(\d{1,9})D)?(?:T(?=.)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,12}(?:\.\d{1,9})?)S)?)?$/i;

function parseOffsetReset(text: string): ShareGroupConfig["autoOffsetReset"] {
  if (text === "earliest" || text === "latest") return text;
  const match = DURATION.exec(text);
  if (match === null) {
    const allowed = "earliest, latest, or by_duration: and an ISO 8601 duration such as PT1H";
    refuse(AUTO_OFFSET_RESET, quoteValue(text, 100), allowed);
  }
  const part = (index: number): number => Number(match[index] ?? 0);
  const seconds = ((part(1) * 24 + part(2)) * 60 + part(3)) * 60 + part(4);
  return Math.min(Math.round(seconds * 1000), Number.MAX_SAFE_INTEGER);
}

function refuse(key: string, value: string, allowed: string): never {
  throw new OttlaError("INVALID_CONFIG", `${key} is ${value}; expected ${allowed}`, { field: key });
}
