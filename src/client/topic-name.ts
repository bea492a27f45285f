/**
 * Topic names are validated in the client, because one bad name makes a broker reject the whole
 * request.
 */
import { OttlaError } from "../core/model/errors.ts";
import { describeValue } from "./arguments.ts";

export const TOPIC_NAME = /^[a-zA-Z0-9._-]{1,249}$/;
export const TOPIC_NAME_ALLOWED = "1 to 249 characters of a-z A-Z 0-9 . _ -";

/** Throws INVALID_TOPIC_EXCEPTION. */
export function checkTopicName(topic: unknown): void {
  if (typeof topic === "string" && TOPIC_NAME.test(topic)) return;
  const shown = describeValue(topic);
  const message = `topic is ${shown}; expected ${TOPIC_NAME_ALLOWED}`;
  throw new OttlaError("INVALID_TOPIC_EXCEPTION", message, { field: "topic" });
}
