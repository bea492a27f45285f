/** The options of a queue consumer, and of its `run`. */
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { WORKER_SETTINGS } from "../../core/model/worker-settings.ts";
import { checkObject, checkOptional, checkSignal, invalidArgument } from "../arguments.ts";
import { checkOptions, type KnownKeys, warnOnce } from "../check-options.ts";
import { type Backoff, LONGEST_DELAY_MS } from "../consumer/backoff.ts";
import { retryOptions } from "../consumer/run-options.ts";
import type { RetryOptions } from "../consumer/types.ts";
import {
  CLIENT_OPTION_KEYS,
  type ClientOptions,
  checkClientOptions,
  choiceOption,
  integerOption,
} from "../options.ts";
import type { AsyncDeserializer } from "../serializers.ts";
import { checkTopicName, TOPIC_NAME, TOPIC_NAME_ALLOWED } from "../topic-name.ts";
import type { QueueBatch, QueueMessage } from "./message.ts";
import type { RateLimit } from "./rate-limiter.ts";

/** What `new QueueConsumer` takes. Keys and values are Buffers. Any other type requires a deserializer. */
export type QueueConsumerOptions<Key = Buffer | null, Value = Buffer | null> = QueueSettings<
  Key,
  Value
> &
  ([Buffer | null] extends [Key] ? unknown : { readonly keyDeserializer: AsyncDeserializer<Key> }) &
  ([Buffer | null] extends [Value]
    ? unknown
    : { readonly valueDeserializer: AsyncDeserializer<Value> });

/**
 * Settings of the whole group. The consumer stores those that are given before it joins, which
 * needs the right AlterConfigs on the group if they differ from the stored ones.
 */
export interface QueueGroupOptions {
  /**
   * Where the group starts in a partition that it has never read. The brokers' default is
   * "earliest". With "latest", earlier records are never delivered.
   */
  readonly autoOffsetReset?: "earliest" | "latest" | undefined;
  /**
   * Receives the records that are rejected or reach `deliveryCountLimit`. It is auto-created.
   * Default: a topic that the brokers create for the group.
   */
  readonly deadLetterTopic?: string | undefined;
  /** How often a record is delivered at most. The brokers' default is 20. */
  readonly deliveryCountLimit?: number | undefined;
  /** How long a frozen worker keeps its records, in ms. The brokers' default is 30,000. */
  readonly lockDurationMs?: number | undefined;
  /** The brokers' default is "read_committed". "read_uncommitted" also delivers aborted records. */
  readonly isolationLevel?: "read_committed" | "read_uncommitted" | undefined;
}

interface QueueSettings<Key, Value> extends ClientOptions, QueueGroupOptions {
  /** The share group. */
  readonly groupId: string;
  readonly topics: readonly string[];
  /**
   * With true, `topics` are in order of priority: a free handler takes a job of a topic only while the
   * earlier ones have none. Default: the topics take turns.
   */
  readonly byPriority?: boolean | undefined;
  /** Decodes bytes, and may be async. A record that it throws for is rejected. */
  readonly keyDeserializer?: AsyncDeserializer<Key> | undefined;
  /** Decodes bytes, and may be async. A record that it throws for is rejected. */
  readonly valueDeserializer?: AsyncDeserializer<Value> | undefined;
  /**
   * How many records to acquire before a handler is free for them. It helps handlers that are faster
   * than a round trip. A record that waits for 250 ms goes back to the queue. Default 0.
   */
  readonly prefetch?: number | undefined;
  /**
   * The timeout of one attempt, in ms. Then `message.signal` aborts, and the attempt has failed.
   * Default: no limit.
   */
  readonly maxProcessingMs?: number | undefined;
  /** A job that runs for longer is reported, and goes on. In ms. Default 300,000. */
  readonly slowProcessingMs?: number | undefined;
}

export interface QueueRunOptions<Key = Buffer | null, Value = Buffer | null> {
  /** Returning accepts the message and throwing releases it, unless the handler has settled it. */
  readonly eachMessage: (message: QueueMessage<Key, Value>) => unknown;
  /** How many handlers run at a time, whatever the number of partitions. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * Delay after a handler threw, in ms. It doubles with each delivery, up to 32-fold. Default:
   * the group's backoff, which doubles from 1 s to 5 minutes.
   */
  readonly retryDelayMs?: number | undefined;
  /**
   * As in `Consumer.run`, but the broker keeps the waits, and an error that `retryIf` refuses rejects
   * the message. `attempts` is the group's `deliveryCountLimit`, and keeps its value if left out.
   * Without `backoffMs`, `maxBackoffMs` and `backoff`, the group's backoff applies.
   */
  readonly retry?: RetryOptions | undefined;
  /** The same as `deadLetterTopic`. */
  readonly deadLetter?: { readonly topic: string } | undefined;
  /** Limits how many handlers start, in this run only. */
  readonly rateLimit?: RateLimit | undefined;
  /** Stops taking messages. `run` rejects with ABORTED when the running handlers have finished. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a `run` that handles several messages in one call. */
export interface QueueBatchRunOptions<Key = Buffer | null, Value = Buffer | null>
  extends Omit<QueueRunOptions<Key, Value>, "eachMessage"> {
  /**
   * Returning accepts the messages that the handler has not settled. After a throw, it is called again
   * with each half of them. A throw spends an attempt only in a batch of one message.
   */
  readonly eachBatch: (batch: QueueBatch<Key, Value>) => unknown;
  readonly eachMessage?: never;
  /** Maximum messages in a batch, 1 to 10,000. Default 100. */
  readonly maxMessages?: number | undefined;
  /** How long a batch that is not full waits after its first message arrived, in ms. Default 100. */
  readonly maxWaitMs?: number | undefined;
}

export interface BatchLimits {
  readonly maxMessages: number;
  readonly maxWaitMs: number;
}

type QueueHandler<Key, Value> =
  | Pick<QueueRunOptions<Key, Value>, "eachMessage">
  | (Pick<QueueBatchRunOptions<Key, Value>, "eachBatch"> & BatchLimits);

export interface ResolvedQueueOptions {
  readonly groupId: string;
  readonly topics: readonly string[];
  /** `topics`, if their order counts. */
  readonly priorities: readonly string[] | undefined;
  readonly prefetch: number;
  /** Infinity if there is no limit. */
  readonly maxProcessingMs: number;
  readonly slowProcessingMs: number;
  /** By Kafka's names. */
  readonly groupConfigs: Map<string, string>;
}

export interface ResolvedQueueRun<Key, Value> {
  readonly handler: QueueHandler<Key, Value>;
  readonly concurrency: number;
  readonly retryDelayMs: number | undefined;
  readonly retryIf: ((error: unknown) => boolean) | undefined;
  /** Undefined if `retry` says nothing about delays. */
  readonly backoff: Backoff | undefined;
  readonly rateLimit: RateLimit | undefined;
  readonly groupConfigs: ReadonlyMap<string, string>;
}

export const DEAD_LETTER_KEY = WORKER_SETTINGS.deadLetterTopic;
const RECORDS_COUNT = 10_000;
const BACKOFF_KEYS = ["backoff", "backoffMs", "maxBackoffMs"] as const;

const KNOWN: KnownKeys<QueueSettings<unknown, unknown>> = {
  ...CLIENT_OPTION_KEYS,
  groupId: true,
  topics: true,
  byPriority: true,
  keyDeserializer: true,
  valueDeserializer: true,
  prefetch: true,
  maxProcessingMs: true,
  slowProcessingMs: true,
  autoOffsetReset: true,
  deadLetterTopic: true,
  deliveryCountLimit: true,
  lockDurationMs: true,
  isolationLevel: true,
};

const RUN_KEYS: KnownKeys<QueueBatchRunOptions> = {
  eachMessage: true,
  eachBatch: true,
  maxMessages: true,
  maxWaitMs: true,
  concurrency: true,
  retryDelayMs: true,
  retry: true,
  deadLetter: true,
  rateLimit: true,
  signal: true,
};

/** Checks and completes the options. Throws INVALID_ARGUMENT or INVALID_TOPIC_EXCEPTION. */
export function queueOptions<Key, Value>(options: QueueSettings<Key, Value>): ResolvedQueueOptions {
  checkOptions(options, { call: "new QueueConsumer()", scope: "queue", known: KNOWN });
  checkClientOptions(options);
  checkOptional("keyDeserializer", options.keyDeserializer, "function");
  checkOptional("valueDeserializer", options.valueDeserializer, "function");
  checkOptional("byPriority", options.byPriority, "boolean");
  const { groupId, maxProcessingMs, prefetch, slowProcessingMs, topics } = options;
  const most = LIMITS.groupIdCharacters;
  if (typeof groupId !== "string" || groupId === "" || groupId.length > most) {
    throw invalidArgument("groupId", groupId, `the share group's id, of 1 to ${most} characters`);
  }
  if (!Array.isArray(topics) || topics.length === 0) {
    throw invalidArgument("topics", topics, "an array of at least one topic name");
  }
  for (const topic of topics) checkTopicName(topic);
  return {
    groupId,
    topics: [...new Set(topics)],
    priorities: options.byPriority === true ? [...new Set(topics)] : undefined,
    prefetch: integerOption("prefetch", prefetch, 0, { min: 0, max: RECORDS_COUNT }),
    maxProcessingMs: integerOption("maxProcessingMs", maxProcessingMs, Infinity, { min: 1 }),
    slowProcessingMs: integerOption("slowProcessingMs", slowProcessingMs, 300_000, { min: 1 }),
    groupConfigs: groupConfigsOf(options, topics),
  };
}

/** The brokers check the upper limits, which their own settings determine. */
function groupConfigsOf(
  options: QueueGroupOptions,
  topics: readonly string[],
): Map<string, string> {
  const configs = new Map<string, string>();
  const choice = (name: "autoOffsetReset" | "isolationLevel", all: string[]): void => {
    if (options[name] !== undefined)
      configs.set(WORKER_SETTINGS[name], choiceOption(name, options[name], "", all));
  };
  const integer = (name: "deliveryCountLimit" | "lockDurationMs", min: number): void => {
    if (options[name] === undefined) return;
    configs.set(WORKER_SETTINGS[name], String(integerOption(name, options[name], min, { min })));
  };
  choice("autoOffsetReset", ["earliest", "latest"]);
  choice("isolationLevel", ["read_committed", "read_uncommitted"]);
  integer("deliveryCountLimit", 1);
  integer("lockDurationMs", 1_000);
  const { deadLetterTopic } = options;
  if (deadLetterTopic === undefined) return configs;
  if (typeof deadLetterTopic !== "string" || !TOPIC_NAME.test(deadLetterTopic)) {
    throw invalidArgument("deadLetterTopic", deadLetterTopic, TOPIC_NAME_ALLOWED);
  }
  if (topics.includes(deadLetterTopic)) {
    const message = `deadLetterTopic "${deadLetterTopic}" is also in topics, so a failed record would return forever`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "deadLetterTopic" });
  }
  return configs.set(DEAD_LETTER_KEY, deadLetterTopic);
}

/** Throws INVALID_ARGUMENT. */
export function queueRunOptions<Key, Value>(
  options: QueueRunOptions<Key, Value> | QueueBatchRunOptions<Key, Value>,
  topics: readonly string[],
): ResolvedQueueRun<Key, Value> {
  checkOptions(options, { call: "QueueConsumer.run()", scope: "queue", known: RUN_KEYS });
  const { concurrency, deadLetter, rateLimit, retry, retryDelayMs, signal } = options;
  const handler = handlerOf(options);
  checkSignal(signal);
  if (retry !== undefined && retryDelayMs !== undefined) {
    throw invalidArgument(
      "retryDelayMs",
      retryDelayMs,
      "no value beside retry; set retry.backoffMs",
    );
  }
  const resolvedRetry = retry === undefined ? undefined : retryOptions(retry);
  const hasBackoff = BACKOFF_KEYS.some((key) => (retry?.[key] ?? undefined) !== undefined);
  const deadLetterTopic = deadLetter === undefined ? undefined : deadLetterTopicOf(deadLetter);
  return {
    handler,
    retryIf: resolvedRetry?.retryIf,
    backoff: hasBackoff ? resolvedRetry : undefined,
    rateLimit: rateLimit === undefined ? undefined : rateLimitOf(rateLimit),
    groupConfigs: groupConfigsOf({ deadLetterTopic, deliveryCountLimit: retry?.attempts }, topics),
    concurrency: integerOption("concurrency", concurrency, 1, { min: 1, max: RECORDS_COUNT }),
    retryDelayMs:
      retryDelayMs === undefined
        ? undefined
        : integerOption("retryDelayMs", retryDelayMs, 0, { min: 0 }),
  };
}

function handlerOf<Key, Value>(
  options: QueueRunOptions<Key, Value> | QueueBatchRunOptions<Key, Value>,
): QueueHandler<Key, Value> {
  const { eachMessage } = options;
  const { eachBatch, maxMessages, maxWaitMs } = options as QueueBatchRunOptions<Key, Value>;
  if (typeof eachMessage === "function") {
    if ((eachBatch ?? maxMessages ?? maxWaitMs) !== undefined)
      warnOnce(
        "QueueConsumer.run() ignores eachBatch, maxMessages and maxWaitMs beside eachMessage",
      );
    return { eachMessage };
  }
  if (eachMessage !== undefined || eachBatch === undefined)
    throw invalidArgument("eachMessage", eachMessage, "a function, or eachBatch in its place");
  if (typeof eachBatch !== "function") throw invalidArgument("eachBatch", eachBatch, "a function");
  return {
    eachBatch,
    maxMessages: integerOption("maxMessages", maxMessages, 100, { min: 1, max: RECORDS_COUNT }),
    maxWaitMs: integerOption("maxWaitMs", maxWaitMs, 100, { min: 0, max: LONGEST_DELAY_MS }),
  };
}

function deadLetterTopicOf(deadLetter: { readonly topic: string }): string {
  checkObject("deadLetter", deadLetter, "an object such as { topic: name }");
  const { onSent, topic } = deadLetter as { readonly topic: unknown; readonly onSent?: unknown };
  const why = "because the broker writes a queue's dead letters";
  if (onSent !== undefined) throw invalidArgument("deadLetter.onSent", onSent, `no value, ${why}`);
  if (typeof topic !== "string") throw invalidArgument("deadLetter.topic", topic, `a name, ${why}`);
  return topic;
}

function rateLimitOf(given: RateLimit): RateLimit {
  const example = "an object such as { max: 10, durationMs: 1000 }";
  checkObject("rateLimit", given, example);
  const { durationMs, max } = given as Partial<RateLimit>;
  if (typeof max !== "number" || typeof durationMs !== "number") {
    throw invalidArgument("rateLimit", given, example);
  }
  return {
    max: integerOption("rateLimit.max", max, 1, { min: 1, max: RECORDS_COUNT }),
    durationMs: integerOption("rateLimit.durationMs", durationMs, 1, {
      min: 1,
      max: LONGEST_DELAY_MS,
    }),
  };
}

/** Adds a run's settings to those that the consumer stores before it joins. Throws INVALID_ARGUMENT. */
export function addGroupConfigs(
  { groupConfigs }: ResolvedQueueOptions,
  added: ReadonlyMap<string, string>,
  hasStarted: boolean,
): void {
  for (const [key, value] of added) {
    const earlier = groupConfigs.get(key);
    if (earlier === value || (earlier === undefined && !hasStarted)) continue;
    const field = key === DEAD_LETTER_KEY ? "deadLetter.topic" : "retry.attempts";
    const allowed =
      earlier === undefined
        ? "no value, because this consumer has already joined its group without one"
        : `${earlier}, which this consumer was given before`;
    throw invalidArgument(field, value, allowed);
  }
  for (const [key, value] of added) groupConfigs.set(key, value);
}
