/** Validates and completes the options of `run`, `messages` and `batches`. */
import { checkObject, checkOptional, checkSignal, invalidArgument } from "../arguments.ts";
import { type KnownKeys, warnOnce } from "../check-options.ts";
import { integerOption } from "../options.ts";
import { checkTopicName } from "../topic-name.ts";
import { type CallSettings, checkCall, checkFunction, invalid } from "./arguments.ts";
import type { Backoff } from "./backoff.ts";
import type { WindowLimits } from "./core/key-scheduler.ts";
import type { BatchLimits } from "./cursor.ts";
import type {
  BatchesOptions,
  BatchSizeOptions,
  DeadLetterOptions,
  MessagesOptions,
  RetryOptions,
  RunOptions,
} from "./types.ts";

export interface ResolvedRetry extends Backoff {
  readonly attempts: number;
  readonly retryIf: (error: unknown) => boolean;
}

export interface ResolvedRunOptions {
  readonly concurrency: number;
  /** Set if the run is ordered by key. */
  readonly window: WindowLimits | undefined;
  readonly limits: BatchLimits;
  readonly retry: ResolvedRetry;
  readonly deadLetter: DeadLetterOptions | undefined;
}

const CONCURRENT_PARTITIONS = { min: 1, max: 1_000 };
const CONCURRENT_KEYS = { min: 1, max: 10_000 };
const MILLISECONDS = { min: 0, max: 0x7fff_ffff };

const MESSAGES_KEYS: KnownKeys<MessagesOptions> = { signal: true, onError: true };
const BATCHES_KEYS: KnownKeys<BatchesOptions> = {
  ...MESSAGES_KEYS,
  maxMessages: true,
  maxBytes: true,
  maxWaitMs: true,
};
const RUN_KEYS: KnownKeys<RunOptions<unknown, unknown>> = {
  eachMessage: true,
  eachBatch: true,
  partitionsConsumedConcurrently: true,
  orderBy: true,
  concurrency: true,
  maxPendingMessages: true,
  maxPendingBytes: true,
  retry: true,
  deadLetter: true,
  ...BATCHES_KEYS,
};
const RETRY_KEYS: KnownKeys<RetryOptions> = {
  attempts: true,
  backoffMs: true,
  maxBackoffMs: true,
  backoff: true,
  retryIf: true,
};
const DEAD_LETTER_KEYS: KnownKeys<DeadLetterOptions> = { topic: true, onSent: true };

export function checkMessagesOptions(options: MessagesOptions, settings: CallSettings): void {
  checkCall("messages()", options, MESSAGES_KEYS, settings);
  checkIteration(options);
}

export function batchesOptions(options: BatchesOptions, settings: CallSettings): BatchLimits {
  checkCall("batches()", options, BATCHES_KEYS, settings);
  checkIteration(options);
  return batchLimits(options);
}

export function runOptions<Key, Value>(
  options: RunOptions<Key, Value>,
  settings: CallSettings,
): ResolvedRunOptions {
  checkCall("run()", options, RUN_KEYS, settings);
  const { deadLetter, eachBatch, eachMessage, onError } = options;
  // Without this check, a TypeError would hide the first error that a handler throws.
  checkOptional("onError", onError, "function");
  checkFunction("eachMessage", eachMessage ?? eachBatch);
  checkSignal(options.signal);
  if (deadLetter !== undefined) {
    checkObject("deadLetter", deadLetter, "an object with a topic");
    checkCall("deadLetter", deadLetter, DEAD_LETTER_KEYS);
    if (typeof deadLetter.topic !== "function") checkTopicName(deadLetter.topic);
    checkOptional("deadLetter.onSent", deadLetter.onSent, "function");
  }
  return {
    ...ordering(options),
    limits: batchLimits(options),
    retry: retryOf(options),
    deadLetter,
  };
}

/** A program that says nothing about failures outlasts an outage: its retries have no limit. */
function retryOf<Key, Value>({
  deadLetter,
  onError,
  retry,
}: RunOptions<Key, Value>): ResolvedRetry {
  if (retry !== undefined) return retryOptions(retry);
  const isHandled = deadLetter !== undefined || typeof onError === "function";
  return { ...retryOptions({}), attempts: isHandled ? 1 : Number.POSITIVE_INFINITY };
}

function ordering<Key, Value>(
  options: RunOptions<Key, Value>,
): Pick<ResolvedRunOptions, "concurrency" | "window"> {
  const { concurrency, maxPendingBytes, maxPendingMessages, orderBy } = options;
  const field = "partitionsConsumedConcurrently";
  const partitions = options[field];
  if (orderBy === undefined || orderBy === null) {
    // These options must not turn a sequential program into a concurrent one.
    for (const name of ["concurrency", "maxPendingMessages", "maxPendingBytes"] as const) {
      if (options[name] === undefined || options[name] === null) continue;
      warnOnce(`${name} is ignored by run() without orderBy; set orderBy: "key", or use ${field}`);
    }
    const count = integerOption(field, partitions, 1, CONCURRENT_PARTITIONS);
    return { concurrency: count, window: undefined };
  }
  if (orderBy !== "key") throw invalidArgument("orderBy", orderBy, '"key"');
  if (partitions !== undefined) throw invalid(field, 'set with orderBy "key"', "concurrency");
  if (options.eachMessage === undefined || options.eachMessage === null) {
    throw invalid("eachBatch", 'set with orderBy "key"', "eachMessage");
  }
  return {
    concurrency: integerOption("concurrency", concurrency, 1, CONCURRENT_KEYS),
    window: {
      maxItems: integerOption("maxPendingMessages", maxPendingMessages, 10_000, { min: 1 }),
      maxBytes: integerOption("maxPendingBytes", maxPendingBytes, 16_777_216, { min: 1 }),
    },
  };
}

function checkIteration({ onError, signal }: MessagesOptions): void {
  checkSignal(signal);
  if (onError !== undefined) checkFunction("onError", onError);
}

/** Larger batches keep so many messages alive that garbage collection costs a third more CPU. */
const DEFAULT_MAX_MESSAGES = 1_000;

export function batchLimits({ maxBytes, maxMessages, maxWaitMs }: BatchSizeOptions): BatchLimits {
  return {
    maxMessages: integerOption("maxMessages", maxMessages, DEFAULT_MAX_MESSAGES, { min: 1 }),
    maxBytes: integerOption("maxBytes", maxBytes, 1_048_576, { min: 1 }),
    maxWaitMs: integerOption("maxWaitMs", maxWaitMs, 0, MILLISECONDS),
  };
}

export function retryOptions(options: RetryOptions): ResolvedRetry {
  checkObject("retry", options, "an object such as { attempts: 3 }");
  // Ignoring BullMQ's form of a backoff would retry far too early.
  for (const [name, value] of Object.entries(options)) {
    if (!/^(?:delay|delayMs|type)$/.test(name) || value === undefined || value === null) continue;
    throw invalid(`retry.${name}`, "set", "backoffMs, with an equal maxBackoffMs for a fixed wait");
  }
  checkCall("retry", options, RETRY_KEYS);
  checkOptional("retry.retryIf", options.retryIf, "function");
  checkOptional("retry.backoff", options.backoff, "function");
  const backoffMs = integerOption("retry.backoffMs", options.backoffMs, 300, MILLISECONDS);
  const usualMaxMs = Math.min(Math.max(30_000, 100 * backoffMs), MILLISECONDS.max);
  const maxBackoffMs = integerOption(
    "retry.maxBackoffMs",
    options.maxBackoffMs,
    usualMaxMs,
    MILLISECONDS,
  );
  if (maxBackoffMs < (options.backoffMs ?? 0)) {
    warnOnce(`retry.backoffMs of ${backoffMs} is cut to retry.maxBackoffMs of ${maxBackoffMs}`);
  }
  return {
    attempts: integerOption("retry.attempts", options.attempts, 3, { min: 1 }),
    backoffMs,
    maxBackoffMs,
    backoff: options.backoff ?? undefined,
    retryIf: options.retryIf ?? (() => true),
  };
}
