/**
 * Parses the JSON object around a record's key and value. Those are stored as they were written, so
 * large ones are only checked. They may have any depth and any number of elements.
 */

import { memberOf, nameOf, partsOf } from "../../../../core/base/json-spans.ts";
import {
  checkJson,
  checkShape,
  parseInSteps,
  parseJson,
  SHORT_CHARACTERS,
} from "../../json-body.ts";
import { JSON_LIMITS } from "../../limits.ts";

export interface Envelope {
  /** A member that is a large list or object has a small one in its place, unless it is `headers`. */
  readonly json: unknown;
  /** The text of a member that the object has. */
  readonly member: (name: string) => string;
}

/** Several times the fields of a record. */
export const MEMBERS_COUNT = 100;
/** A value with more elements is neither `{"base64": ...}` nor empty. */
const PARSED_ELEMENTS_COUNT = 100;

/** Throws INVALID_REQUEST or LIMIT_EXCEEDED. Yields between its steps. */
export function* parseEnvelope(source: string, place: string): Generator<undefined, Envelope> {
  let parts: readonly string[] | undefined;
  const member = (name: string): string => {
    parts ??= partsOf(source);
    return memberOf(parts, name) as string;
  };
  if (source.length <= SHORT_CHARACTERS) return { json: parseJson(source, place), member };
  const shape = yield* checkJson(source, place);
  const isList = /^\s*\[/.test(source);
  if (isList) return { json: [], member };
  let text = source;
  if (shape.elementsCount > PARSED_ELEMENTS_COUNT && shape.ownCount <= MEMBERS_COUNT) {
    parts = partsOf(source);
    text = yield* withoutLargeValues(parts);
  }
  checkShape(yield* checkJson(text, place), place, JSON_LIMITS.recordElementsCount);
  const json = yield* parseInSteps(text.trim());
  yield;
  return { json, member };
}

function* withoutLargeValues(parts: readonly string[]): Generator<undefined, string> {
  const members: string[] = [];
  for (let at = 0; at < parts.length; at += 2) {
    yield;
    const [name, value] = [parts[at] as string, parts[at + 1] as string];
    const isKept =
      nameOf(name) === "headers" ||
      (yield* checkJson(value)).elementsCount <= PARSED_ELEMENTS_COUNT;
    members.push(`${name}:${isKept ? value : value.startsWith("[") ? "[0]" : "{}"}`);
  }
  return `{${members.join()}}`;
}
