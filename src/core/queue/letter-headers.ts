/** Recognizes a dead letter of a queue, a consumer or a streams application by the header that names its origin. */
import { text } from "../base/bytes.ts";

interface Header {
  readonly key: string;
  readonly value: Uint8Array | null;
}

const QUEUE_ORIGIN = "__dlq.errors.topic";
const CONSUMER_ORIGIN = "ottla.dlq.topic";

/** The topic of the job in a queue's letter. */
export function jobTopicOf(headers: readonly Header[]): string | undefined {
  const value = headers.find(({ key }) => key === QUEUE_ORIGIN)?.value;
  return value ? text(value) : undefined;
}

/**
 * Who wrote a record of `topic` as a dead letter. "consumer" includes streams applications. A letter that
 * was written back to its own topic with its headers is an ordinary record again.
 */
export function letterKindIn(
  topic: string,
  headers: readonly Header[],
): "queue" | "consumer" | undefined {
  const has = (origin: string): boolean =>
    headers.some(({ key, value }) => key === origin && value !== null && text(value) !== topic);
  if (has(QUEUE_ORIGIN)) return "queue";
  return has(CONSUMER_ORIGIN) ? "consumer" : undefined;
}
