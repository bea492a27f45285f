/** Reads the parts of a record as JSON text, so that no number passes through a double. */
import { nameOf, partsOf } from "../../../core/base/json-spans.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { COLUMN_TYPES } from "../../core/row-headers.ts";

/** A fault of one record, which makes it a dead letter. */
export class Refusal extends OttlaError {
  constructor(message: string) {
    super("INVALID_RECORD", message);
  }
}

/** The members of an object. Neighbours with the same names share the list. */
export interface Fields {
  readonly names: readonly string[];
  readonly values: readonly string[];
}

/** Each column's type, as in the header of types. */
export type Types = ReadonlyMap<string, string>;

/** `json` must be a valid object. */
export function fieldsOf(json: string, previous?: Fields): Fields {
  const parts = partsOf(json);
  const names: string[] = [];
  const values: string[] = [];
  for (let at = 0; at < parts.length; at += 2) {
    names.push(nameOf(parts[at]!));
    values.push(parts[at + 1]!);
  }
  if (previous?.names.length === names.length && previous.names.every((n, at) => n === names[at]))
    return { names: previous.names, values };
  if (new Set(names).size < names.length) throw new Refusal("two fields have the same name");
  return { names, values };
}

/** A string without its quotes, and any other value as it is written. */
export function plainText(json: string): string {
  return json[0] === '"' ? nameOf(json) : json;
}

export function isNumber(json: string): boolean {
  return /^[-\d]/.test(json);
}

/** Throws a Refusal unless the text is JSON whose strings UTF-8 can hold. */
export function checkJson(json: string): void {
  try {
    const value: unknown = JSON.parse(json);
    // `stringify` escapes only the surrogates that lack their other half.
    if (json.includes("\\u") && /(?<!\\)(?:\\\\)*\\ud[89a-f]/.test(JSON.stringify(value)))
      throw new Error("a string has half of a surrogate pair");
  } catch (thrown) {
    throw new Refusal(`not valid JSON: ${(thrown as Error).message}`);
  }
}

/** The header comes from a record, so whatever is not a known type counts as absent. */
export function typesOf(header: string): Types {
  const isKnown = ([, type]: [string, unknown]): boolean => {
    const [, name = "", precision, scale] = (typeof type === "string" && TYPE.exec(type)) || [];
    if (precision === undefined) return COLUMN_TYPES.has(name);
    if (scale === undefined) return /^time(?:stamp)?$/.test(name) && +precision <= 6;
    return name === "numeric" && +scale <= +precision && +precision >= 1 && +precision <= 1_000;
  };
  return new Map(Object.entries<string>(Object(parsedOrNull(header))).filter(isKnown));
}

const TYPE = /^(\w+)(?:\((0|[1-9]\d*)(?:,(0|[1-9]\d*))?\))?(?:\[\])?$/;

export function parsedOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** A number as `digits` times ten to the power of `exponent`, with no zero at either end of `digits`. */
export function decimalOf(text: string): { digits: string; exponent: number } | undefined {
  const [, whole, fraction = "", power = 0] =
    /^[-+]?(\d*)(?:\.(\d*))?(?:e([-+]?\d+))?$/i.exec(text) ?? [];
  if (whole === undefined || whole + fraction === "") return undefined;
  const all = (whole + fraction).replace(/^0+/, "");
  let end = all.length;
  while (all[end - 1] === "0") end--;
  const exponent = end === 0 ? 0 : Number(power) - fraction.length + all.length - end;
  return { digits: all.slice(0, end), exponent };
}

/** Whether the nearest float gives the number back, when it is printed with as many digits. */
export function fitsFloat(text: string, bits: 32 | 64): boolean {
  const given = decimalOf(text);
  if (given === undefined) return /^(?:NaN|-?Infinity)$/.test(text);
  const float = bits === 32 ? Math.fround(Number(text)) : Number(text);
  const precision = Math.min(Math.max(given.digits.length, 1), 100);
  return [String(float), float.toPrecision(precision)].some((each) => {
    const printed = decimalOf(each);
    return printed?.digits === given.digits && printed.exponent === given.exponent;
  });
}
