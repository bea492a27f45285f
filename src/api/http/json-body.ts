/** Reads and validates JSON requests. */
import type { z } from "zod";
import { savedText } from "../../adapters/system/saved-text.ts";
import { type JsonShape, scanJson } from "../../core/base/json-scan.ts";
import { partsOf } from "../../core/base/json-spans.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { runInTurns } from "../../server/concurrency/in-turns.ts";
import { HttpError, invalid, shown } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { JSON_LIMITS } from "./limits.ts";

export const JSON_TYPE = "application/json";
/** Text of this length parses in a millisecond, whatever its shape. */
export const SHORT_CHARACTERS = 16 * 1024;
/** This many parsed elements take about the memory of a record in progress. */
const ELEMENTS_PER_OBJECT = 4;
/** The context of zod's own `validate`: a list or object stops at its first invalid element. */
const FIRST_ERROR_ONLY = { abortEarly: true } as z.core.ParseContext<z.core.$ZodIssue>;
const BODY = {
  name: "the body",
  code: "INVALID_REQUEST",
  field: "body",
  otherwise: "send binary values as base64",
} as const;

/** Returns the body without a byte order mark. A form in a browser cannot send a JSON media type. */
export async function bodyText(exchange: Exchange, mediaTypes: readonly string[]): Promise<string> {
  const { "content-encoding": encoding = "identity", "content-type": type } =
    exchange.request.headers;
  if (!mediaTypes.includes(exchange.mediaType)) {
    const message = `Content-Type is ${shown(type)}; expected ${mediaTypes.join(" or ")}. With curl, add -H 'Content-Type: ${mediaTypes[0]}'`;
    throw new HttpError(415, "INVALID_REQUEST", message, "Content-Type");
  }
  if (encoding !== "identity") {
    const message = `Content-Encoding is ${shown(encoding)}; send the body uncompressed`;
    throw new HttpError(415, "INVALID_REQUEST", message, "Content-Encoding");
  }
  return textOf(await exchange.body());
}

/** Parses a body that is not a list of records. */
export async function parseBody(exchange: Exchange, text: string): Promise<unknown> {
  if (text.length <= SHORT_CHARACTERS) return parseJson(text);
  const shape = await runInTurns(exchange, checkJson(text));
  checkShape(shape, "body", JSON_LIMITS.bodyElementsCount);
  exchange.holdElements(Math.ceil(shape.elementsCount / ELEMENTS_PER_OBJECT));
  const json = await runInTurns(exchange, parseInSteps(text.trim()));
  await exchange.turns.next("large");
  return json;
}

/** For text whose shape was checked. A long list or object is parsed part by part. */
export function* parseInSteps(text: string): Generator<undefined, unknown> {
  if (text.length <= SHORT_CHARACTERS || !/^[[{]/.test(text)) return JSON.parse(text);
  yield;
  const values: unknown[] = [];
  for (const part of partsOf(text)) {
    values.push(yield* parseInSteps(part));
    yield;
  }
  if (text.startsWith("[")) return values;
  const names = values.filter((_, index) => index % 2 === 0);
  return Object.fromEntries(names.map((name, index) => [name, values[2 * index + 1]]));
}

export function textOf(bytes: Buffer): string {
  return savedText(bytes, BODY);
}

/** Throws INVALID_REQUEST unless the text is JSON. `place` names it in the error. */
export function* checkJson(
  text: string,
  place = "body",
  boundedCount = 0,
): Generator<undefined, JsonShape> {
  const shape = yield* scanJson(text, boundedCount);
  const { errorAt } = shape;
  if (errorAt === undefined) return shape;
  // The parser has the better messages.
  if (text.length <= SHORT_CHARACTERS) parseJson(text, place);
  const found = errorAt < text.length ? shown(text.slice(errorAt, errorAt + 20)) : "end";
  const message = `${place} is not valid JSON: unexpected ${found} at position ${errorAt}`;
  throw new OttlaError("INVALID_REQUEST", message, { field: place });
}

/** Throws LIMIT_EXCEEDED. */
export function checkShape(shape: JsonShape, place: string, elementsCount: number): void {
  const { levelsCount, membersCount } = JSON_LIMITS;
  for (const [found, limit, unit] of [
    [shape.elementsCount, elementsCount, "JSON values and names"],
    [shape.membersCount, membersCount, "members in one object"],
    [shape.levelsCount, levelsCount, "levels of nesting"],
  ] as const) {
    if (found <= limit) continue;
    const message = `${place} has ${found} ${unit}, and the limit is ${limit}`;
    throw new HttpError(413, "LIMIT_EXCEEDED", message, place);
  }
}

/** For short text. */
export function parseJson(text: string, place = "body"): unknown {
  try {
    return JSON.parse(text);
  } catch (thrown) {
    const message = `${place} is not valid JSON: ${(thrown as Error).message}`;
    throw new OttlaError("INVALID_REQUEST", message, { field: place });
  }
}

/** Throws INVALID_REQUEST with the first field at fault, its value and what is allowed. */
export function validated<Schema extends z.ZodType>(
  schema: Schema,
  input: unknown,
  place = "",
): z.output<Schema> {
  const { data, error } = schema.safeParse(input, FIRST_ERROR_ONLY);
  const [issue] = error?.issues ?? [];
  if (issue === undefined) return data as z.output<Schema>;
  const unknown = issue.code === "unrecognized_keys" ? issue.keys.slice(0, 1) : [];
  let field = place;
  let value = input;
  for (const key of [...issue.path, ...unknown]) {
    const name = String(key).slice(0, 100);
    field += typeof key === "number" ? `[${key}]` : field === "" ? name : `.${name}`;
    value = (value as Record<PropertyKey, unknown> | null | undefined)?.[key];
  }
  if (unknown.length === 0) {
    throw invalid(field || "body", value, issue.message.replace(/^[A-Z][\w ]+: /, ""));
  }
  const known =
    issue.path.length === 0 && "shape" in schema ? Object.keys(schema.shape as object) : undefined;
  const hint = known === undefined ? "" : `; expected ${known.join(", ") || "none"}`;
  throw new OttlaError("INVALID_REQUEST", `${field} is not known${hint}`, { field });
}

/** The JSON of a list, one item at a time. */
export function* listPieces(items: readonly unknown[]): Generator<string> {
  yield "[";
  for (const [index, item] of items.entries()) yield (index > 0 ? "," : "") + JSON.stringify(item);
  yield "]";
}
