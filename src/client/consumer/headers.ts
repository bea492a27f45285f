/**
 * Header lookup. These are functions, not methods, so that a message stays a plain object that can
 * be spread, compared and cloned.
 */
import { checkArray, checkString } from "../arguments.ts";
import type { MessageHeader } from "./core/messages.ts";

/** A message, a raw record or a deserializer's context. */
export interface WithHeaders {
  readonly headers: readonly MessageHeader[];
}

/** Returns the last header with this name: undefined if there is none, null if it has no value. */
export function headerBytes(message: WithHeaders, name: string): Buffer | null | undefined {
  checkArray("message.headers", message?.headers, "a message's list of headers");
  checkString("name", name);
  return message.headers.findLast(({ key }) => key === name)?.value;
}

/** Like `headerBytes`, decoded as UTF-8. A header without a value is undefined too. */
export function headerText(message: WithHeaders, name: string): string | undefined {
  return headerBytes(message, name)?.toString();
}
