/**
 * JSON that changes no integer and drops no content. An integer beyond the safe range is a bigint.
 * Ordinary values take `JSON.parse` and `JSON.stringify`, with one walk over the value: a reviver or
 * a replacer would cost several times as much.
 */
import { closingQuote } from "./json-spans.ts";

/** Converting between digits and a bigint takes more than linear time. */
export const INTEGER_DIGITS_MAX = 10_000;

/** A part of a value that cannot be written or read exactly. */
export interface JsonRefusal {
  /** Such as `items[2].price`. Empty for the value itself. */
  readonly path: string;
  readonly found: string;
  readonly expected: string;
}

export type Refuse = (refusal: JsonRefusal) => Error;

type Fields = Record<string | number, unknown>;

/** The walks of the fast paths give up here, so that a cycle or deep nesting cannot fill the stack. */
const WALK_DEPTH = 200;
const INTEGER_MAX = 10n ** BigInt(INTEGER_DIGITS_MAX) - 1n;
const INTEGER_MIN = -INTEGER_MAX;
const SHOWN_PATH_CHARACTERS = 200;
const TOO_LONG = {
  found: `an integer of more than ${INTEGER_DIGITS_MAX} digits`,
  expected: "a shorter integer, or a string",
};

/** Built-in types whose content JSON cannot reach. */
const OPAQUE = new Set([
  ...["Map", "Set", "WeakMap", "WeakSet", "WeakRef", "RegExp", "Error", "Promise"],
  ...["DataView", "ArrayBuffer", "SharedArrayBuffer", "Blob", "File"],
  ...["URLSearchParams", "Headers", "FormData"],
]);

/** Extends a path by a field's name or an item's index. */
export function pathTo(path: string, step: string | number): string {
  if (typeof step === "number") return `${path}[${step}]`;
  return path === "" ? step : `${path}.${step}`;
}

/** The sentence for a refusal, such as `the value has NaN in "a.b"; expected ...`. */
export function refusalText(subject: string, { expected, found, path }: JsonRefusal): string {
  const shown = JSON.stringify(path.slice(0, SHOWN_PATH_CHARACTERS));
  const problem = path === "" ? `is ${found}` : `has ${found} in ${shown}`;
  return `${subject} ${problem}; expected ${expected}`;
}

/** Unlike `instanceof`, this recognizes the types of another realm, such as Jest's. */
export function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/**
 * Like `JSON.parse`, but an unsafe integer becomes a bigint. A number with a fraction or an exponent
 * is a float, and is refused if it would become Infinity. Throws a SyntaxError for malformed text.
 */
export function readJson(text: string, refuse: Refuse): unknown {
  const value: unknown = JSON.parse(text);
  if (!mayBeRounded(value, 0)) return value;
  return restoreIntegers(value, JSON.parse(quoteLongIntegers(text)), refuse);
}

/** It does not call itself, so that V8 inlines it into the loops below. */
function mayBeRounded(value: unknown, depth: number): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  return typeof value === "object" && value !== null && mayHaveRounded(value, depth + 1);
}

function mayHaveRounded(parts: object, depth: number): boolean {
  if (depth > WALK_DEPTH) return true;
  if (Array.isArray(parts)) {
    for (let at = 0; at < parts.length; at++) if (mayBeRounded(parts[at], depth)) return true;
    return false;
  }
  for (const key in parts) if (mayBeRounded((parts as Fields)[key], depth)) return true;
  return false;
}

/** Turns each integer of 16 or more characters into a string. The text must be valid JSON. */
function quoteLongIntegers(text: string): string {
  let quoted = "";
  let copied = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text[at]!;
    if (character === '"') at = closingQuote(text, at);
    else if (character === "-" || isDigit(character)) {
      const start = at;
      let isInteger = true;
      for (let next = text[at + 1]; next !== undefined; next = text[++at + 1]) {
        if (isDigit(next)) continue;
        if (!".eE+-".includes(next)) break;
        isInteger = false;
      }
      if (!isInteger || at - start < 15) continue;
      quoted += `${text.slice(copied, start)}"${text.slice(start, at + 1)}"`;
      copied = at + 1;
    }
  }
  return quoted + text.slice(copied);
}

function isDigit(character: string): boolean {
  return character >= "0" && character <= "9";
}

/**
 * `quoted` has the shape of `rounded`, with digits in place of its long integers. Comparing the two
 * needs no marker that a string could imitate. It uses no recursion, as `JSON.parse` accepts any depth.
 */
function restoreIntegers(rounded: unknown, quoted: unknown, refuse: Refuse): unknown {
  const exact = (number: number, digits: unknown, path: string): number | bigint => {
    if (typeof digits !== "string") {
      if (Number.isFinite(number)) return number;
      const expected = "at most about 1.8e308, or an integer without a fraction or exponent";
      throw refuse({ path, found: "a number that is too large for a float", expected });
    }
    if (digits.length - Number(number < 0) > INTEGER_DIGITS_MAX)
      throw refuse({ path, ...TOO_LONG });
    return BigInt(digits);
  };
  if (typeof rounded === "number") return exact(rounded, quoted, "");
  const pending = [{ parent: rounded as Fields, twin: quoted as Fields, path: "" }];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const { parent, path, twin } = next;
    for (const key of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
      const part = parent[key];
      if (typeof part === "object" && part !== null)
        pending.push({
          parent: part as Fields,
          twin: twin[key] as Fields,
          path: pathTo(path, key),
        });
      // The property exists, so this sets no prototype even if its name is `__proto__`.
      else if (typeof part === "number" && Math.abs(part) > Number.MAX_SAFE_INTEGER)
        parent[key] = exact(part, twin[key], pathTo(path, key));
    }
  }
  return rounded;
}

/**
 * Gives the text of `JSON.stringify`, and writes a bigint as its digits. It refuses what
 * `JSON.stringify` would replace by `null` or `{}`, such as NaN or a Set, and a value without any text.
 */
export function writeJson(value: unknown, refuse: Refuse): string {
  const text = isOrdinary(value, 0) ? JSON.stringify(value) : new Writer(refuse).write(value);
  if (text !== undefined) return text;
  throw refuse({ path: "", found: describe(value), expected: "a value that JSON can represent" });
}

/** Whether `JSON.stringify` surely loses nothing. It calls no `toJSON`, so that each runs only once. */
function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object") return typeof value !== "bigint" && typeof value !== "function";
  if (value === null) return true;
  if (depth > WALK_DEPTH) return false;
  const { toJSON } = value as Fields;
  if (toJSON !== undefined)
    return toJSON === Date.prototype.toJSON && Number.isFinite((value as Date).valueOf());
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) if (!isOrdinary(value[at], depth + 1)) return false;
    return true;
  }
  if (value.constructor !== Object && typeOf(value) !== "Object") return false;
  for (const key in value) {
    const field = (value as Fields)[key];
    if (typeof field !== "string" && !isOrdinary(field, depth + 1)) return false;
  }
  return true;
}

/** Applies each `toJSON` and checks the result, in the order of `JSON.stringify`. It writes one value. */
class Writer {
  readonly #refuse: Refuse;
  readonly #ancestors: object[] = [];
  readonly #steps: (string | number)[] = [];
  #hasBigInt = false;

  constructor(refuse: Refuse) {
    this.#refuse = refuse;
  }

  write(value: unknown): string | undefined {
    const data = this.#data(value, "");
    return this.#hasBigInt ? printData(data) : JSON.stringify(data);
  }

  /** A copy that has only primitives, arrays and plain objects. */
  #data(given: unknown, key: string | number): unknown {
    const value = converted(given, key);
    if (typeof value === "bigint") {
      if (value > INTEGER_MAX || value < INTEGER_MIN) throw this.#refusal(TOO_LONG);
      this.#hasBigInt = true;
    }
    if (typeof value === "number" && !Number.isFinite(value)) throw this.#lost(value);
    if (value === null && typeOf(given) === "Date") throw this.#lost(given);
    if (typeof value === "function") return undefined;
    if (typeof value !== "object" || value === null || isRawJson(value)) return value;
    if (this.#ancestors.includes(value))
      throw this.#refusal({ found: "a cycle", expected: "a value that does not contain itself" });
    this.#ancestors.push(value);
    const copy = Array.isArray(value) ? this.#items(value) : this.#fields(value);
    this.#ancestors.pop();
    return copy;
  }

  #items(items: readonly unknown[]): unknown[] {
    const copy: unknown[] = [];
    for (let at = 0; at < items.length; at++) copy.push(this.#part(items[at], at));
    return copy;
  }

  #fields(fields: object): Fields {
    if (fields.constructor !== Object && isOpaque(fields)) throw this.#lost(fields);
    const copy: Fields = { ...fields };
    for (const key of Object.keys(copy)) copy[key] = this.#part(copy[key], key);
    return copy;
  }

  #part(part: unknown, key: string | number): unknown {
    if (typeof part === "string" || typeof part === "boolean" || part === null) return part;
    if (Number.isFinite(part)) return part;
    this.#steps.push(key);
    const data = this.#data(part, key);
    this.#steps.pop();
    return data;
  }

  #lost(value: unknown): Error {
    const hint = { Set: ", such as an array", Map: ", such as an object" }[typeOf(value)] ?? "";
    const expected = `a value that JSON can represent${hint}`;
    return this.#refusal({ found: describe(value), expected });
  }

  #refusal(problem: Omit<JsonRefusal, "path">): Error {
    return this.#refuse({ path: this.#steps.reduce<string>(pathTo, ""), ...problem });
  }
}

/** `JSON.stringify` for data with bigints. */
function printData(data: unknown): string | undefined {
  if (typeof data === "bigint" || typeof data === "number") return String(data);
  if (typeof data !== "object" || data === null || isRawJson(data)) return JSON.stringify(data);
  if (Array.isArray(data)) return `[${data.map((item) => printData(item) ?? "null").join(",")}]`;
  let text = "";
  for (const key of Object.keys(data)) {
    const part = printData((data as Fields)[key]);
    if (part !== undefined) text += `${text === "" ? "" : ","}${JSON.stringify(key)}:${part}`;
  }
  return `{${text}}`;
}

/** Applies `toJSON`, and unwraps a boxed primitive. */
function converted(given: unknown, key: string | number): unknown {
  const type = typeof given;
  if (given === null || (type !== "object" && type !== "function" && type !== "bigint"))
    return given;
  const { toJSON } = given as Fields;
  const value: unknown = typeof toJSON === "function" ? toJSON.call(given, String(key)) : given;
  if (typeof value !== "object" || value === null || value.constructor === Object) return value;
  return /^(?:Number|String|Boolean|BigInt)$/.test(typeOf(value)) ? value.valueOf() : value;
}

/** Some browsers lack `JSON.rawJSON`. */
function isRawJson(value: object): boolean {
  return (JSON as { isRawJSON?: (value: object) => boolean }).isRawJSON?.(value) === true;
}

function isOpaque(value: object): boolean {
  // A subclass, such as DOMException, may have a tag of its own.
  if (value instanceof Error || value instanceof Map || value instanceof Set) return true;
  const type = typeOf(value);
  return OPAQUE.has(type) || /(?:Iterator|Generator)$/.test(type);
}

function describe(value: unknown): string {
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  if (typeof value !== "object" || value === null) return String(value);
  const type = typeOf(value);
  if (type === "Date") return "an invalid Date";
  return isOpaque(value) ? `an instance of ${type}` : "an object whose toJSON returns nothing";
}
