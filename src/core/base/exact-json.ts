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

/** Beyond this depth, reading stops its walk so as not to fill the stack, and writing looks for cycles. */
const WALK_DEPTH = 200;
const INTEGER_MAX = 10n ** BigInt(INTEGER_DIGITS_MAX) - 1n;
const INTEGER_MIN = -INTEGER_MAX;
const SHOWN_PATH_CHARACTERS = 200;
const TOO_LONG = {
  found: `an integer of more than ${INTEGER_DIGITS_MAX} digits`,
  expected: "a shorter integer, or a string",
};
const CYCLE = { found: "a cycle", expected: "a value that does not contain itself" };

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
    if (isLongListOfNumbers(parts)) return false;
    for (let at = 0; at < parts.length; at++) if (mayBeRounded(parts[at], depth)) return true;
    return false;
  }
  for (const key in parts) if (mayBeRounded((parts as Fields)[key], depth)) return true;
  return false;
}

/** Only safe numbers count. A loop that also meets arrays of objects makes V8 box every number. */
function isLongListOfNumbers(items: readonly unknown[]): boolean {
  if (items.length < 8 || typeof items.at(0) !== "number") return false;
  for (let at = 0; at < items.length; at++) {
    const item = items[at];
    if (typeof item !== "number" || !(Math.abs(item) <= Number.MAX_SAFE_INTEGER)) return false;
  }
  return true;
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
  return new Writer(false).write(value, refuse).text;
}

/** Also gives what `JSON.parse` makes of the text, for a validator. It may share parts with the value. */
export function writeJsonWithData(value: unknown, refuse: Refuse): Written {
  return new Writer(true).write(value, refuse);
}

interface Written {
  readonly text: string;
  readonly data: unknown;
}

/** A refusal whose path is collected while the stack unwinds, so that success costs nothing. */
class Refused {
  readonly problem: Omit<JsonRefusal, "path">;
  /** From the refused part outward. */
  readonly steps: { readonly parent: object; readonly key: string | number }[] = [];

  constructor(problem: Omit<JsonRefusal, "path">) {
    this.problem = problem;
  }

  /** A cycle is noticed only after many rounds, so the path ends where it first closes. */
  get path(): string {
    const steps = this.steps.toReversed();
    const seen = new Set<object>();
    const end = steps.findIndex(({ parent }) => seen.size === seen.add(parent).size);
    const kept = this.problem === CYCLE && end >= 0 ? steps.slice(0, end) : steps;
    return kept.reduce((path, { key }) => pathTo(path, key), "");
  }
}

/**
 * Applies each `toJSON` and checks the result, in the order of `JSON.stringify`. It copies only the
 * objects and arrays in which something changes. It writes one value.
 */
class Writer {
  /** Whether the data may have nothing that the text lacks, such as an undefined field or a class. */
  readonly #isExact: boolean;
  #hasBigInt = false;
  #hasRawJson = false;
  /** The ancestors beyond `WALK_DEPTH`. Every cycle gets there. */
  #deepAncestors: Set<object> | undefined;

  constructor(isExact: boolean) {
    this.#isExact = isExact;
  }

  write(value: unknown, refuse: Refuse): Written {
    let data: unknown;
    try {
      data = this.#data(value, "", 0);
    } catch (thrown) {
      throw thrown instanceof Refused ? refuse({ path: thrown.path, ...thrown.problem }) : thrown;
    }
    const text = this.#hasBigInt ? printData(data) : JSON.stringify(data);
    if (text === undefined) throw refuse({ path: "", ...lost(value).problem });
    const isParsed = this.#isExact && (this.#hasBigInt || this.#hasRawJson);
    return { text, data: isParsed ? JSON.parse(text) : data };
  }

  #data(given: unknown, key: string | number, depth: number): unknown {
    const isObject = typeof given === "object" && given !== null;
    if (isObject && depth <= WALK_DEPTH && (given as Fields)["toJSON"] === undefined) {
      const type = given.constructor;
      if (type === Object) return this.#fields(given as Fields, true, depth + 1);
      if (type === Array && Array.isArray(given)) return this.#items(given, true, depth + 1);
    }
    const value = converted(given, key);
    if (typeof value !== "object" || value === null) return this.#primitive(value, given);
    if (isRawJson(value)) {
      this.#hasRawJson = true;
      return value;
    }
    if (value.constructor !== Object && isOpaque(value)) throw lost(value);
    // The result of a `toJSON` may have one too, which `JSON.stringify` must not find.
    const isKept = !this.#isExact && (given as Fields)["toJSON"] === undefined;
    if (depth > WALK_DEPTH) {
      this.#deepAncestors ??= new Set();
      if (this.#deepAncestors.has(value)) throw new Refused(CYCLE);
      this.#deepAncestors.add(value);
    }
    const data = Array.isArray(value)
      ? this.#items(value, isKept, depth + 1)
      : this.#fields(value as Fields, isKept, depth + 1);
    this.#deepAncestors?.delete(value);
    return data;
  }

  #primitive(value: unknown, given: unknown): unknown {
    if (typeof value === "bigint") {
      if (value > INTEGER_MAX || value < INTEGER_MIN) throw new Refused(TOO_LONG);
      this.#hasBigInt = true;
    }
    if (typeof value === "number" && !Number.isFinite(value)) throw lost(value);
    if (value === null && typeOf(given) === "Date") throw lost(given);
    return typeof value === "function" || typeof value === "symbol" ? undefined : value;
  }

  #items(items: unknown[], isKept: boolean, depth: number): unknown[] {
    let copy = isKept ? items : Array.from(items);
    if (isLongListOfNumbers(items)) return copy;
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      if (isFinal(item)) continue;
      let data: unknown;
      try {
        data = this.#data(item, at, depth) ?? null;
      } catch (thrown) {
        throw within(items, at, thrown);
      }
      if (data === item) continue;
      if (copy === items) copy = Array.from(items);
      copy[at] = data;
    }
    return copy;
  }

  #fields(fields: Fields, isKept: boolean, depth: number): Fields {
    let copy = isKept ? fields : { ...fields };
    let writtenCount = 0;
    let inherits = false;
    for (const key in fields) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this call from such a loop, but not `Object.hasOwn`.
      if (!Object.prototype.hasOwnProperty.call(fields, key)) {
        inherits = true;
        continue;
      }
      writtenCount++;
      const field = fields[key];
      if (isFinal(field)) continue;
      let data: unknown;
      try {
        if (field !== undefined) data = this.#data(field, key, depth);
      } catch (thrown) {
        throw within(fields, key, thrown);
      }
      if (data === undefined) writtenCount--;
      if (data === field) continue;
      if (copy === fields) copy = { ...fields };
      // The property exists, so this sets no prototype even if its name is `__proto__`.
      copy[key] = data;
    }
    if (!this.#isExact) return copy;
    const isAllWritten = !inherits && Object.getOwnPropertyNames(copy).length === writtenCount;
    return isAllWritten ? copy : writtenFields(copy);
  }
}

/** Whether `JSON.stringify` writes the part as it is. */
function isFinal(part: unknown): boolean {
  if (typeof part === "number") return Number.isFinite(part);
  return typeof part === "string" || typeof part === "boolean" || part === null;
}

/** Leaves out the fields that are undefined, inherited or not enumerable. */
function writtenFields(fields: Fields): Fields {
  let written: Fields = {};
  for (const key of Object.keys(fields)) {
    const field = fields[key];
    if (field === undefined) continue;
    if (key === "__proto__") written = { ...written, [key]: field };
    else written[key] = field;
  }
  return written;
}

function within(parent: object, key: string | number, thrown: unknown): unknown {
  if (thrown instanceof Refused) thrown.steps.push({ parent, key });
  return thrown;
}

function lost(value: unknown): Refused {
  const hint = { Set: ", such as an array", Map: ", such as an object" }[typeOf(value)] ?? "";
  return new Refused({
    found: describe(value),
    expected: `a value that JSON can represent${hint}`,
  });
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
  if (typeof value !== "object" || value === null) return value;
  if (value.constructor === Object || Array.isArray(value)) return value;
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
