/** Recognizes a dead letter of a queue, a consumer or a streams application by the header that names its origin. */
import { text } from "../base/bytes.ts";

interface Header {
  readonly key: string;
  readonly value: Uint8Array | null;
}

const QUEUE_ORIGIN = "__dlq.errors.topic";
const ORIGIN_HEADERS: readonly string[] = [QUEUE_ORIGIN, "ottla.dlq.topic"];

/** The topic of the job in a queue's letter. */
export function jobTopicOf(headers: readonly Header[]): string | undefined {
  const value = headers.find(({ key }) => key === QUEUE_ORIGIN)?.value;
  return value ? text(value) : undefined;
}

/** A letter that was written back to its own topic with its headers is an ordinary record again. */
export function isLetterIn(topic: string, headers: readonly Header[]): boolean {
  return headers.some(
    ({ key, value }) => ORIGIN_HEADERS.includes(key) && value !== null && text(value) !== topic,
  );
}
