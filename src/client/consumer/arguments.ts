/** Validates the arguments of the consumer's methods. */
import { OttlaError } from "../../core/model/errors.ts";
import type { PartitionIndex } from "../../core/model/ids.ts";
import {
  checkObject,
  checkOptional,
  checkString,
  describeValue,
  invalidArgument,
  isObject,
} from "../arguments.ts";
import { checkOptions, type KnownKeys } from "../check-options.ts";
import { TOPIC_NAME, TOPIC_NAME_ALLOWED } from "../topic-name.ts";
import { type StartOffset, timestampOf } from "./core/partition-state.ts";
import type { GroupProtocol } from "./group/options.ts";
import type {
  ConsumerCloseOptions,
  PartitionOffset,
  Subscription,
  TopicPartition,
} from "./types.ts";

const PATTERN_CHARACTERS = 1_024;

const CLOSE_MS = 30_000;
const CLOSE_KEYS: KnownKeys<ConsumerCloseOptions> = { timeoutMs: true };
const SUBSCRIPTION_KEYS: KnownKeys<Subscription> = {
  topics: true,
  pattern: true,
  onAssigned: true,
  onRevoked: true,
  onLost: true,
};

/** The constructor's options that kafkajs takes in `run` and `subscribe` instead. */
export interface CallSettings {
  readonly enableAutoCommit: boolean;
  readonly autoOffsetReset: string;
}

/**
 * Checks the keys of a method's options. A foreign option such as `fromBeginning` is safe to ignore
 * if `settings` already says the same.
 */
export function checkCall<Options>(
  call: string,
  options: unknown,
  known: KnownKeys<Options>,
  settings?: CallSettings,
): void {
  checkObject("options", options, `an object for ${call}`);
  const given: unknown = Object.assign(Object.create(settings ?? null), options);
  checkOptions<Options>(given, { call, scope: "consumer", known });
}

/** Returns the place of a message, or of a batch's last message. */
export function messagesOf(item: unknown): readonly [PartitionOffset, ...PartitionOffset[]] {
  const { messages } = (item ?? {}) as { readonly messages?: unknown };
  const all = (Array.isArray(messages) ? messages : [item]) as [PartitionOffset];
  if (typeof all[0]?.topic === "string" && Number.isSafeInteger(all[0].offset)) return all;
  throw invalidArgument("message", item, "a consumed message or batch");
}

/**
 * Anything but an object counts as no options, because `close` may be a signal listener. A timeout
 * that the application computes from its own deadline may be negative.
 */
export function closeTimeoutOf(call: string, options: ConsumerCloseOptions | undefined): number {
  if (!isObject(options)) return CLOSE_MS;
  checkCall(call, options, CLOSE_KEYS);
  const { timeoutMs = CLOSE_MS } = options;
  const isNumeric = typeof timeoutMs === "number" || typeof timeoutMs === "string";
  if (timeoutMs === null || (isNumeric && !Number.isNaN(Number(timeoutMs)))) {
    return Math.max(0, timeoutMs);
  }
  throw invalidArgument("timeoutMs", timeoutMs, "a number of ms");
}

export function checkTopicPartition(field: string, target: TopicPartition): void {
  checkObject(field, target, "an object with topic and partition");
  checkString("topic", target.topic);
  checkPartition(target.partition);
}

/** Accepts any iterable of objects, and returns them as an array. */
export function listOf<Entry>(field: string, entries: readonly Entry[]): readonly Entry[] {
  if (typeof entries !== "object" || typeof entries?.[Symbol.iterator] !== "function") {
    throw invalidArgument(field, entries, "an array of objects with topic and partition");
  }
  const list = [...entries];
  for (const [index, entry] of list.entries()) {
    checkObject(`${field}[${index}]`, entry, "an object with topic and partition");
  }
  return list;
}

export function partitionsOf<Entry extends TopicPartition>(
  field: string,
  entries: readonly Entry[],
): readonly Entry[] {
  const list = listOf(field, entries);
  for (const entry of list) checkTopicPartition(field, entry);
  return list;
}

export function checkStart(start: StartOffset): void {
  if (start === "beginning" || start === "end") return;
  const isTime = typeof start === "object" && start !== null;
  const value = isTime ? timestampOf(start) : start;
  if (Number.isSafeInteger(value) && value >= 0) return;
  throw invalid(
    "offset",
    isTime ? `{ timestampMs: ${describeValue(value)} }` : describeValue(value),
    'an integer of at least 0, "beginning", "end" or { timestampMs } of at least 0',
  );
}

export function invalid(field: string, value: unknown, allowed: string): OttlaError {
  const message = `${field} is ${String(value)}; expected ${allowed}`;
  return new OttlaError("INVALID_ARGUMENT", message, { field });
}

export function checkFunction(field: string, value: unknown): void {
  if (typeof value !== "function") throw invalid(field, typeof value, "a function");
}

export function checkPartition(partition: PartitionIndex): void {
  if (Number.isSafeInteger(partition) && partition >= 0) return;
  throw invalidArgument("partition", partition, "an integer of at least 0");
}

/** Returns the validated topic names or pattern. */
export function checkSubscription(
  subscription: Subscription,
  settings: CallSettings,
  protocol: GroupProtocol = "classic",
): readonly string[] | RegExp | string {
  checkCall("subscribe()", subscription, SUBSCRIPTION_KEYS, settings);
  for (const name of ["onAssigned", "onRevoked", "onLost"] as const) {
    checkOptional(name, subscription[name], "function");
  }
  const { pattern, topics } = subscription;
  if (pattern !== undefined) {
    if (topics !== undefined)
      throw invalid("topics", "set together with pattern", "only one of the two");
    if (pattern instanceof RegExp && pattern.source.length <= PATTERN_CHARACTERS) return pattern;
    // The broker checks the syntax and the length.
    if (typeof pattern === "string" && pattern !== "" && protocol === "consumer") return pattern;
    throw invalid(
      "pattern",
      pattern instanceof RegExp ? String(pattern).slice(0, 100) : describeValue(pattern),
      `a RegExp of at most ${PATTERN_CHARACTERS} characters, or an RE2 pattern as a string with groupProtocol "consumer"`,
    );
  }
  if (!Array.isArray(topics) || topics.length === 0) {
    throw invalid(
      "topics",
      Array.isArray(topics) ? "[]" : describeValue(topics),
      "a list of one or more topics",
    );
  }
  for (const topic of topics) {
    if (typeof topic === "string" && TOPIC_NAME.test(topic)) continue;
    const hint = topic instanceof RegExp ? "; pass a RegExp as pattern" : "";
    throw invalidArgument("topics", topic, `names of ${TOPIC_NAME_ALLOWED}${hint}`);
  }
  return topics;
}
