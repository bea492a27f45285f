/**
 * Parses the JSON object around a record's key and value. Those are stored as they were written, so
 * the value and a large key are only checked. They may have any depth and any number of elements.
 */

import {
  type Bounds,
  type JsonShape,
  memberIn,
  scanJsonAtOnce,
} from "../../../../core/base/json-scan.ts";
import { nameOf, partsOf } from "../../../../core/base/json-spans.ts";
import {
  checkJson,
  checkShape,
  parseInSteps,
  parseJson,
  SHORT_CHARACTERS,
} from "../../json-body.ts";
import { JSON_LIMITS } from "../../limits.ts";

export interface Envelope {
  /** A list or object may have a small one in its place, unless it is `headers`. */
  readonly json: unknown;
  /** The text of a member that the object has. */
  readonly member: (name: string) => string;
}

/** Several times the fields of a record. */
export const MEMBERS_COUNT = 100;
/** A value with more elements is neither `{"base64": ...}` nor empty. */
const PARSED_ELEMENTS_COUNT = 100;
/** The start of a list that is not empty, or of an object that is neither empty nor `{"base64": ...}`. */
const NEEDS_NO_PARSING = /^(?:\[\s*[^\s\]]|\{\s*"(?![^"]*(?:base64|\\)))/;
const [SOME_LIST, SOME_OBJECT] = [[0], {}] as const;

export interface EnvelopeOptions {
  /** The member with the data. Default: `value`. */
  readonly bulk?: string;
  /** Of the object's members, if the scan of its list has found them. */
  readonly bounds?: Bounds | undefined;
}

/** Throws INVALID_REQUEST or LIMIT_EXCEEDED. Yields between its steps. */
export function* parseEnvelope(
  source: string,
  place: string,
  options: EnvelopeOptions = {},
): Generator<undefined, Envelope> {
  let shape: JsonShape | undefined;
  let { bounds } = options;
  let isPlain = true;
  if (bounds === undefined) {
    shape =
      source.length <= SHORT_CHARACTERS
        ? scanJsonAtOnce(source, JSON_LIMITS.membersCount)
        : yield* checkJson(source, place, JSON_LIMITS.membersCount);
    bounds = shape.bounds;
    isPlain =
      shape.errorAt === undefined && shape.ownCount <= MEMBERS_COUNT && /^\s*\{/.test(source);
  }
  const member = (name: string): string => memberIn(source, bounds, name) as string;
  const json = isPlain ? objectOf(source, bounds, options.bulk ?? "value") : undefined;
  if (json !== undefined) return { json, member };
  if (source.length <= SHORT_CHARACTERS) return { json: parseJson(source, place), member };
  if (/^\s*\[/.test(source)) return { json: [], member };
  return { json: yield* parseLong(source, place, shape), member };
}

function* parseLong(
  source: string,
  place: string,
  known?: JsonShape,
): Generator<undefined, unknown> {
  let shape = known ?? (yield* checkJson(source, place));
  let text = source;
  if (shape.elementsCount > PARSED_ELEMENTS_COUNT && shape.ownCount <= MEMBERS_COUNT) {
    text = yield* withoutLargeValues(partsOf(source));
    shape = yield* checkJson(text, place);
  }
  checkShape(shape, place, JSON_LIMITS.recordElementsCount);
  const json = yield* parseInSteps(text.trim());
  yield;
  return json;
}

/** Parses the members besides a list or object in `bulk`. Returns undefined if they are long. */
function objectOf(source: string, bounds: Bounds, bulk: string): object | undefined {
  const object: Record<string, unknown> = {};
  let leftLength = SHORT_CHARACTERS;
  for (let at = 0; at < bounds.length; at += 4) {
    const name = nameOf(source.slice(bounds[at], bounds[at + 1]));
    const text = source.slice(bounds[at + 2], bounds[at + 3]);
    const isSkipped = name === bulk && NEEDS_NO_PARSING.test(text);
    leftLength -= isSkipped ? 0 : text.length;
    // Assigning `__proto__` would add no member.
    if (leftLength < 0 || name === "__proto__") return undefined;
    if (isSkipped) object[name] = text.startsWith("[") ? SOME_LIST : SOME_OBJECT;
    else object[name] = text.startsWith('"') ? nameOf(text) : JSON.parse(text);
  }
  return object;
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
