/** PostgreSQL's types, named as in the header of types: which to choose, and what each would round. */
import { partsOf } from "../../../core/base/json-spans.ts";
import { decimalOf, fitsFloat, isNumber, plainText, Refusal } from "./json-values.ts";

/** Of a value without a header. It holds every value of the same kind. */
export function inferredType(json: string): string {
  if (isNumber(json)) return "numeric";
  return json[0] === '"' ? "text" : json === "true" || json === "false" ? "bool" : "jsonb";
}

const LADDER = ["int2", "int4", "int8", "numeric"];

/** A type that holds every value of both. */
export function widerType(left: string, right: string): string {
  if (left === right) return left;
  const [one, other] = [left, right].map((type) => type.replace(/\(.*\)/, "")) as [string, string];
  if (one === other) return one;
  const floatsCount = [one, other].filter((type) => /^float\d$/.test(type)).length;
  if (floatsCount === 2) return "float8";
  // Only `numeric` holds every integer and every float.
  const ranks = [one, other].map((type) => LADDER.indexOf(type.replace(/^float\d$/, "numeric")));
  return ranks.includes(-1) ? "text" : LADDER[Math.max(...ranks)]!;
}

type Fits = (text: string) => boolean;

const DAY = String.raw`\d{4,}-\d\d-\d\d`;
const CLOCK = String.raw`\d\d?:\d\d(?::\d\d(?:\.\d+)?)?`;
const UTC = String.raw`(?:Z|\+00(?::?00)?)?`;
const dated = (rest: string) => new RegExp(`^(?:${DAY}${rest}(?: BC)?|-?infinity)$`);

/** PostgreSQL ignores the parts that a type lacks, such as a zone, and takes words such as `now`. */
const FORMS: Readonly<Record<string, RegExp>> = {
  date: dated(""),
  timestamp: dated(`(?:[T ]${CLOCK}${UTC})?`),
  timestamptz: dated("(?:[T ].*)?"),
  time: new RegExp(`^${CLOCK}$`),
  timetz: new RegExp(`^${CLOCK}`),
  interval: /^/,
};

/** Undefined for a type whose input reports every loss itself. */
function fitsOf(type: string): Fits | undefined {
  const [name = "", size, scale] = type.split(/[(,)]/);
  if (Object.hasOwn(FORMS, name)) {
    const finer = new RegExp(String.raw`\.\d{${size ?? 6}}0*[1-9]`);
    return (text) => FORMS[name]!.test(text) && !finer.test(text);
  }
  if (name === "float4" || name === "float8")
    return (text) => fitsFloat(text, name === "float4" ? 32 : 64);
  if (name === "numeric" && scale !== undefined) {
    const mayBeFiner = new RegExp(String.raw`\.\d{${Math.max(0, +scale + 1)}}|e`, "i");
    return (text) =>
      (+scale >= 0 && !mayBeFiner.test(text)) || (decimalOf(text)?.exponent ?? 0) >= -scale;
  }
  if (name === "varchar" && size !== undefined) return (text) => [...text].length <= +size;
  if (name === "bytea") return (text) => text.startsWith("\\x");
  if (name === "money") return (text) => !/\.\d\d0*[1-9]/.test(text);
  if (name === "name") return (text) => Buffer.byteLength(text) <= 63;
  return name === "char" ? (text) => Buffer.byteLength(text) <= 1 : undefined;
}

/** The most dimensions of an array. */
const DEPTH_MAX = 6;

/**
 * Returns a function from JSON to the type's input, in the quotes of an array's element. It throws a
 * Refusal for a value that the type would change. `declared` is the type in the record's header.
 */
export function encoderOf(
  field: string,
  type: string,
  declared: string | undefined,
): (json: string) => string {
  const element = type.replace("[]", "");
  // A float's own digits need no check. A list of JSON that has a header holds each element as a string.
  const fits = declared === type && type.startsWith("float") ? undefined : fitsOf(element);
  const isJson = /^jsonb?$/.test(element) && !(element !== type && declared?.startsWith("json"));
  const scalar = (json: string): string => {
    if (isJson) return quoted(json);
    if (fits?.(plainText(json)) === false)
      throw new Refusal(
        `the field ${field} is ${json.slice(0, 80)}, which ${type} cannot hold as it is`,
      );
    return json[0] === '"' && !json.includes("\\") ? json : quoted(plainText(json));
  };
  if (element === type) return scalar;
  const list = (json: string, depth: number): string => {
    if (json[0] !== "[" || depth === DEPTH_MAX) return json === "null" ? "NULL" : scalar(json);
    return `{${partsOf(json).map((each) => list(each, depth + 1))}}`;
  };
  return (json) => quoted(json[0] === "[" ? list(json, 0) : plainText(json));
}

function quoted(text: string): string {
  return `"${/["\\]/.test(text) ? text.replace(/["\\]/g, "\\$&") : text}"`;
}
