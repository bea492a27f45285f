/** Helpers that the administrative handlers share. */
import type { ItemError } from "../../../../core/metadata/commands.ts";
import { OttlaError, toOttlaError } from "../../../../core/model/errors.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import type { Clock } from "../../../../ports/clock.ts";
import { errorNumber } from "../../wire-errors.ts";

/** An item's error, in the form that most responses use. */
export interface ErrorFields {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

export function errorFields(error: ItemError | null | undefined): ErrorFields {
  return { errorCode: errorNumber(error), errorMessage: error?.message ?? null };
}

/** The wait for a request whose timeout is 0 or negative. */
const NO_TIMEOUT_WAIT_MS = 5_000;

/**
 * How long a request may take. A timeout of 0 or less asks for the change without waiting for it, and
 * librdkafka then reports REQUEST_TIMED_OUT as success. So the change must be made all the same.
 */
export function waitOf(timeoutMs: number): number {
  return timeoutMs <= 0 ? NO_TIMEOUT_WAIT_MS : Math.min(timeoutMs, LIMITS.kafkaAdminWaitMs);
}

/**
 * Like `waitOf`, for a request that is split into calls. The returned function gives the time left.
 */
export function waitTogether(clock: Clock, timeoutMs: number): () => number {
  const endMs = clock.monotonicMs() + waitOf(timeoutMs);
  return () => Math.max(0, endMs - clock.monotonicMs());
}

/** The result of a call, or its error. */
export async function settled<Value>(
  call: Promise<Value>,
): Promise<{ readonly value: Value } | { readonly error: ItemError }> {
  try {
    return { value: await call };
  } catch (thrown) {
    return { error: refusalOf(thrown) };
  }
}

const REPEATS_COUNT = 10;

/**
 * Returns a function that says whether to answer an item. As in Kafka, a repeated item is answered
 * again, but only a few times: each repeat of a large group or a configuration costs the client a
 * few bytes and the broker megabytes.
 */
export function fewRepeats(): (name: string | number) => boolean {
  const named = new Set<string | number>();
  let repeats = 0;
  return (name) => {
    const before = named.size;
    return named.add(name).size > before || ++repeats <= REPEATS_COUNT;
  };
}

export function withFewRepeats<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string | number,
): readonly Item[] {
  const answers = fewRepeats();
  return items.filter((item) => answers(nameOf(item)));
}

/** A refusal as an item's error. */
export function refusalOf(thrown: unknown): ItemError {
  const { code, message, field } = toOttlaError(thrown);
  return field === undefined ? { code, message } : { code, message, field };
}

/**
 * The error for a partition that cannot exist. The controller refuses a whole request that names one,
 * but Kafka's clients expect an error for that partition alone.
 */
export function impossiblePartition(topic: string, partition: number): ItemError | undefined {
  const code = "UNKNOWN_TOPIC_OR_PARTITION";
  if (isOverlong(topic))
    return { code, message: `no topic has a name of ${topic.length} characters` };
  if (partition >= 0 && partition < LIMITS.partitionsPerClusterCount) return undefined;
  return { code, message: `topic ${topic} has no partition ${partition}` };
}

export function isOverlong(topic: string): boolean {
  return topic.length > LIMITS.topicNameCharacters;
}

export function invalidRequest(message: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", message);
}

/** The names that occur more than once. */
export function duplicatesOf<Name extends string | number>(
  names: readonly Name[],
): ReadonlySet<Name> {
  const seen = new Set<Name>();
  const twice = new Set<Name>();
  for (const name of names) {
    if (seen.has(name)) twice.add(name);
    seen.add(name);
  }
  return twice;
}
