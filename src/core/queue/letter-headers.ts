/** Recognizes a dead letter of a queue, a consumer or a streams application by the header that names its origin. */
import { text } from "../base/bytes.ts";

interface Header {
  readonly key: string;
  readonly value: Uint8Array | null;
}

const QUEUE_PREFIX = "__dlq.errors.";
const CONSUMER_PREFIX = "ottla.dlq.";

/** The topic of the job in a queue's letter. */
export function jobTopicOf(headers: readonly Header[]): string | undefined {
  return textOf(headers, `${QUEUE_PREFIX}topic`);
}

/**
 * Who wrote a record of `topic` as a dead letter. "consumer" includes streams applications. A letter that was copied
 * with its headers to another topic than its target is an ordinary record. Letters of release 0.6.0 name only their origin.
 */
export function letterKindIn(
  topic: string,
  headers: readonly Header[],
): "queue" | "consumer" | undefined {
  const has = (prefix: string): boolean => {
    const [origin, target] = [`${prefix}topic`, `${prefix}target`].map((key) =>
      textOf(headers, key),
    );
    return origin !== undefined && origin !== topic && (target ?? topic) === topic;
  };
  if (has(QUEUE_PREFIX)) return "queue";
  return has(CONSUMER_PREFIX) ? "consumer" : undefined;
}

function textOf(headers: readonly Header[], name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value ? text(value) : undefined;
}
