/** The tokens of `.proto` text, from protobufjs, and the grammar of constants. */
import type { ITokenizerHandle } from "protobufjs";
import { shown } from "../json-text.ts";
import { library } from "../library.ts";
import { SCHEMA_LIMITS } from "../limits.ts";
import { errorAt, SchemaError } from "../types.ts";

/** An option's value: a quoted string, a number or name, a list, or a message. */
export type Constant =
  | { readonly text: string }
  | { readonly word: string }
  | { readonly list: readonly Constant[] }
  | { readonly entries: readonly (readonly [string, Constant])[] };

const NAME = /^[A-Za-z_]\w*$/;
const DOTTED_NAME = /^\.?[A-Za-z_]\w*(\.[A-Za-z_]\w*)*$/;

export class Tokens {
  readonly #tokens: ITokenizerHandle;
  #depth = 0;

  constructor(text: string) {
    this.#tokens = library("protobufjs").tokenize(text, false);
  }

  get line(): number {
    return this.#tokens.line;
  }

  error(problem: string): SchemaError {
    return errorAt("INVALID_SCHEMA", `line ${this.line}`, problem);
  }

  peek(): string | null {
    return this.#tokens.peek();
  }

  next(): string {
    const token = this.#tokens.next();
    if (token === null) throw this.error("the text ends in the middle of a definition");
    return token;
  }

  take(token: string): boolean {
    return this.#tokens.skip(token, true);
  }

  expect(token: string): void {
    if (!this.take(token)) throw this.error(`expected "${token}", but got ${shown(this.next())}`);
  }

  name(dotted = false): string {
    const token = this.next();
    if ((dotted ? DOTTED_NAME : NAME).test(token)) return token;
    throw this.error(`expected a name, but got ${shown(token)}`);
  }

  integer(min: number, max: number): number {
    const token = this.next();
    const value = Number(integerOfWord(token));
    if (value >= min && value <= max) return value;
    throw this.error(`expected a number from ${min} to ${max}, but got ${shown(token)}`);
  }

  atString(): boolean {
    return this.peek() === '"' || this.peek() === "'";
  }

  string(): string {
    if (!this.atString()) throw this.error(`expected a string, but got ${shown(this.next())}`);
    let text = "";
    while (this.atString()) {
      const quote = this.next();
      text += this.next();
      this.expect(quote);
    }
    return text;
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
    if (this.peek() === "{") {
      const entries: [string, Constant][] = [];
      this.block(() => {
        const isExtension = this.take("[");
        const name = isExtension ? `[${this.name(true)}]` : this.name();
        if (isExtension) this.expect("]");
        this.take(":");
        entries.push([name, this.constant()]);
      });
      return { entries };
    }
    const word = this.next();
    if (/^[\w.+-]+$/.test(word)) return { word };
    throw this.error(`expected a value, but got ${shown(word)}`);
  }
}

export function integerOfWord(word: string): bigint | undefined {
  const match = /^(-?)(0x[\da-f]+|0[0-7]*|[1-9]\d*)$/i.exec(word);
  if (match === null) return undefined;
  const magnitude = BigInt(match[2]!.replace(/^0(?=\d)/, "0o"));
  return match[1] === "-" ? -magnitude : magnitude;
}

export function quoted(text: string): string {
  const escaped = (character: string): string =>
    character === "\n" ? "\\n" : `\\${character.charCodeAt(0).toString(8).padStart(3, "0")}`;
  return `"${text.replace(/["\\]/g, "\\$&").replace(/\p{Cc}/gu, escaped)}"`;
}

export function printConstant(constant: Constant): string {
  if ("text" in constant) return quoted(constant.text);
  if ("word" in constant) return constant.word;
  if ("list" in constant) return `[${constant.list.map(printConstant).join(", ")}]`;
  return `{ ${constant.entries.map(([name, value]) => `${name}: ${printConstant(value)}`).join(", ")} }`;
}
