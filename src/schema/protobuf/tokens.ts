/** The tokens of `.proto` text, and the grammar of constants. */

import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { errorAt, SchemaError } from "../../core/model/schema-types.ts";
import { shortestFloat, shown } from "../json-text.ts";
import { bytesOfText, textOfBytes } from "./strings.ts";

/** An option's value: a quoted string, a number or name, a list, or a message. */
export type Constant =
  | { readonly text: string }
  | { readonly word: string }
  | { readonly list: readonly Constant[] }
  | { readonly entries: readonly (readonly [string, Constant])[] };

const NAME = /^[A-Za-z_]\w*$/;
const DOTTED_NAME = /^\.?[A-Za-z_]\w*(\.[A-Za-z_]\w*)*$/;
/** Space or a comment; or else a string, a word or a single character. */
const TOKEN =
  /\s+|\/\/[^\n]*|\/\*.*?\*\/|("[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'|[\w.+-]+|\/\*|.)/gs;
const ESCAPE = /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|(.))/gs;
const CONTROLS: Record<string, string> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

export class Tokens {
  readonly #tokens: string[] = [];
  readonly #lines: number[] = [];
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    let line = 1;
    for (const [all, token] of text.matchAll(TOKEN)) {
      if (token === "/*" || token === '"' || token === "'") {
        const what = token === "/*" ? "comment" : "string";
        throw errorAt("INVALID_SCHEMA", `line ${line}`, `the ${what} has no end`);
      }
      if (token !== undefined) {
        this.#tokens.push(token);
        this.#lines.push(line);
      }
      for (let at = all.indexOf("\n"); at >= 0; at = all.indexOf("\n", at + 1)) line++;
    }
  }

  /** The line of the last token that was read. */
  get line(): number {
    return this.#lines[this.#at - 1] ?? 1;
  }

  error(problem: string): SchemaError {
    return errorAt("INVALID_SCHEMA", `line ${this.line}`, problem);
  }

  peek(ahead = 0): string | undefined {
    return this.#tokens[this.#at + ahead];
  }

  next(): string {
    if (this.peek() === undefined) throw this.error("the text ends in the middle of a definition");
    return this.#tokens[this.#at++]!;
  }

  take(token: string): boolean {
    if (this.peek() !== token) return false;
    this.#at++;
    return true;
  }

  expect(token: string): void {
    if (!this.take(token)) throw this.error(`expected "${token}", but got ${shown(this.next())}`);
  }

  /** A dotted name may have space around its dots. */
  name(dotted = false): string {
    let token = this.next();
    while (dotted && (token.endsWith(".") || this.peek()?.startsWith("."))) token += this.next();
    if ((dotted ? DOTTED_NAME : NAME).test(token)) return token;
    throw this.error(`expected a name, but got ${shown(token)}`);
  }

  integer(min: number, max: number): number {
    const token = this.#signed();
    const value = Number(integerOfWord(token));
    if (value >= min && value <= max) return value;
    throw this.error(`expected a number from ${min} to ${max}, but got ${shown(token)}`);
  }

  #signed(): string {
    return (this.take("-") ? "-" : "") + this.next();
  }

  atString(): boolean {
    return /^["']/.test(this.peek() ?? "");
  }

  string(): string {
    if (!this.atString()) throw this.error(`expected a string, but got ${shown(this.next())}`);
    const parts: Buffer[] = [];
    while (this.atString()) parts.push(this.#unescaped(this.next().slice(1, -1)));
    return textOfBytes(Buffer.concat(parts));
  }

  #unescaped(literal: string): Buffer {
    // An escape can be one byte of a character, so the literal is handled as one character a byte.
    const bytesOf = (text: string): string => Buffer.from(text).toString("latin1");
    const paired = literal.replace(
      /\\u(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})|\\./gis,
      (all, high?: string, low?: string) =>
        high ? String.fromCharCode(Number(`0x${high}`), Number(`0x${low}`)) : all,
    );
    const bytes = bytesOf(paired).replace(ESCAPE, (all, octal, hex, short, long, letter) => {
      if (letter !== undefined) return CONTROLS[letter] ?? letter;
      const number = Number(octal ? `0o${octal}` : `0x${hex ?? short ?? long}`);
      if (octal ?? hex) return String.fromCharCode(number & 0xff);
      return number > 0x10ffff ? all : bytesOf(String.fromCodePoint(number));
    });
    return Buffer.from(bytes, "latin1");
  }

  /** Calls `item` until `close`, and skips the separators between items. */
  until(close: string, item: () => void): void {
    if (++this.#depth > SCHEMA_LIMITS.schemaDepth) {
      throw new SchemaError(
        "TOO_LARGE",
        `the schema is nested more than ${SCHEMA_LIMITS.schemaDepth} levels deep`,
      );
    }
    while (!this.take(close)) if (!this.take(";") && !this.take(",")) item();
    this.#depth--;
  }

  block(item: () => void): void {
    this.expect("{");
    this.until("}", item);
  }

  constant(): Constant {
    if (this.atString()) return { text: this.string() };
    if (this.take("[")) {
      const list: Constant[] = [];
      this.until("]", () => list.push(this.constant()));
      return { list };
    }
    if (this.peek() === "{" || this.peek() === "<") {
      const entries: [string, Constant][] = [];
      this.until(this.next() === "{" ? "}" : ">", () => {
        const name = this.take("[") ? this.#bracketedName() : this.name();
        this.take(":");
        entries.push([name, this.constant()]);
      });
      return { entries };
    }
    const word = this.#signed();
    if (/^[\w.+-]+$/.test(word)) return { word };
    throw this.error(`expected a value, but got ${shown(word)}`);
  }

  /** The name of an extension, or the type URL of an `Any`. */
  #bracketedName(): string {
    let name = "";
    while (!this.take("]")) name += this.next();
    if (/^[\w./-]+$/.test(name)) return `[${name}]`;
    throw this.error(`expected a name, but got ${shown(name)}`);
  }
}

export function integerOfWord(word: string): bigint | undefined {
  const match = /^(-?)(0x[\da-f]+|0[0-7]*|[1-9]\d*)$/i.exec(word);
  if (match === null) return undefined;
  const magnitude = BigInt(match[2]!.replace(/^0(?=\d)/, "0o"));
  return match[1] === "-" ? -magnitude : magnitude;
}

export function floatOfWord(word: string): number | undefined {
  const sign = word.startsWith("-") ? -1 : 1;
  const rest = word.replace(/^[+-]/, "").toLowerCase();
  if (rest === "nan") return Number.NaN;
  if (rest === "inf" || rest === "infinity") return sign * Number.POSITIVE_INFINITY;
  const digits =
    integerOfWord(rest) ?? /^((?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)f?$/.exec(rest)?.[1];
  return digits === undefined ? undefined : sign * Number(digits);
}

/** The one spelling of a floating-point number. */
export function wordOfFloat(number: number, scalar: "float" | "double"): string {
  const rounded = scalar === "float" ? shortestFloat(Math.fround(number)) : number;
  if (Object.is(rounded, -0)) return "-0.0";
  // protoc refuses an integer of more than 64 bits.
  const word = Math.abs(rounded) >= 2 ** 63 ? rounded.toExponential() : String(rounded);
  return word.replace("Infinity", "inf").replace("NaN", "nan");
}

/** Each byte of the text as an octal escape. */
export function octal(text: string): string {
  return [...bytesOfText(text)].map((byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("");
}

export function quoted(text: string): string {
  const escaped = (character: string): string => (character === "\n" ? "\\n" : octal(character));
  return `"${text.replace(/["\\]/g, "\\$&").replace(/[\p{Cc}\p{Cs}]/gu, escaped)}"`;
}

export function printConstant(constant: Constant): string {
  if ("text" in constant) return quoted(constant.text);
  if ("word" in constant) return constant.word;
  if ("list" in constant) return `[${constant.list.map(printConstant).join(", ")}]`;
  return `{ ${constant.entries.map(([name, value]) => `${name}: ${printConstant(value)}`).join(", ")} }`;
}
