/**
 * Translates a pattern of `java.util.regex` for JavaScript's Unicode mode. That has no inline
 * flags like Java's, so each flag is applied to the parts that it governs.
 */
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { classOfEscape, classOfProperty } from "./java-classes.ts";

const CONTROLS: Record<string, number> = { a: 7, t: 9, n: 10, f: 12, r: 13, e: 27 };
const LINE_ENDS = String.raw`\n\r\x85\u2028\u2029`;
const NOT_IN_CRLF = String.raw`(?!(?<=\r)\n)`;
/** The characters with a case end here. */
const LAST_CASED = 0x1e943;

/** Throws if the pattern is not Java's, or uses something that JavaScript cannot do. */
export function translateJavaPattern(pattern: string): string {
  // Java takes quotations out first, too.
  const unquoted = pattern.replace(/\\Q(.*?)(?:\\E|$)|\\./gsu, (all, text?: string) =>
    text === undefined ? all : [...text].map((each) => `\\x{${hexOf(each)}}`).join(""),
  );
  return new Translator(unquoted).all();
}

class Translator {
  readonly #pattern: string;
  #at = 0;
  #flags = "";
  #depth = 0;
  #isBehind = false;
  /** The names of the capturing groups, by their number less one. */
  readonly #groups: (string | undefined)[] = [];
  #atomics = 0;

  constructor(pattern: string) {
    this.#pattern = pattern;
  }

  all(): string {
    const source = this.#alternatives();
    if (this.#at < this.#pattern.length) throw new Error('a ")" has no "("');
    return source;
  }

  /** Consumes what a sticky expression matches. */
  #take(expression: RegExp): RegExpExecArray | null {
    expression.lastIndex = this.#at;
    const match = expression.exec(this.#pattern);
    if (match !== null) this.#at = expression.lastIndex;
    return match;
  }

  /** The same, after any space and comments of `(?x)`. */
  #token(expression: RegExp): RegExpExecArray | null {
    if (this.#has("x")) this.#take(/(?:[ \t-\r]|#[^\n\r]*)*/y);
    return this.#take(expression);
  }

  #has(flag: string): boolean {
    return this.#flags.includes(flag);
  }

  #nested(read: () => string): string {
    if (++this.#depth > SCHEMA_LIMITS.schemaDepth) throw new Error("it is nested too deeply");
    const source = read();
    this.#depth--;
    return source;
  }

  #alternatives(): string {
    let source = "";
    while (!this.#token(/(?=\)|$)/y)) {
      const flags = this.#take(/\(\?([idmsuxU]*)(?:-([idmsuxU]*))?\)/y);
      if (flags) this.#setFlags(flags);
      else source += this.#take(/\|/y) ? "|" : this.#quantified(this.#atom());
    }
    return source;
  }

  #setFlags([, on = "", off = ""]: RegExpExecArray): void {
    const expanded = (flags: string): string => flags.replace("U", "Uu");
    const all = new Set(this.#flags + expanded(on));
    this.#flags = [...all].filter((flag) => !expanded(off).includes(flag)).join("");
  }

  #quantified(atom: string): string {
    const count = this.#token(/[?*+]|\{\d+(?:,\d*)?\}/y)?.[0];
    if (count === undefined) return atom;
    const mode = this.#token(/[?+]/y)?.[0] ?? "";
    return mode === "+" ? this.#atomic(`(?:${atom})${count}`) : `(?:${atom})${count}${mode}`;
  }

  /** A lookahead does not backtrack. The form works only from left to right. */
  #atomic(source: string): string {
    if (this.#isBehind) return `(?:${source})`;
    const name = `a${++this.#atomics}`;
    return `(?=(?<${name}>${source}))\\k<${name}>`;
  }

  #atom(): string {
    const character = this.#take(/./suy)![0];
    const ends = this.#has("d") ? "\\n" : LINE_ENDS;
    const whole = this.#has("d") ? "" : NOT_IN_CRLF;
    switch (character) {
      case "(":
        return this.#nested(() => this.#group());
      case "[":
        return this.#nested(() => this.#class());
      case "\\":
        return this.#escape();
      case ".":
        return this.#has("s") ? "[^]" : `[^${ends}]`;
      case "^":
        return this.#has("m") ? `(?<![^${ends}])${whole}(?!$)` : "^";
      case "$":
        return this.#has("m") ? `(?![^${ends}])${whole}` : this.#lastLineEnd();
    }
    if ("?*+{".includes(character)) throw new Error(`"${character}" has nothing to repeat`);
    return this.#literal(character.codePointAt(0)!);
  }

  #lastLineEnd(): string {
    return this.#has("d") ? "(?=\\n?$)" : `(?=(?:\\r\\n|[${LINE_ENDS}])?$)${NOT_IN_CRLF}`;
  }

  #literal(code: number): string {
    return `[${this.#range(code, code)}]`;
  }

  #group(): string {
    const [outerFlags, wasBehind] = [this.#flags, this.#isBehind];
    const flags = this.#take(/\?([idmsuxU]*)(?:-([idmsuxU]*))?:/y);
    if (flags) this.#setFlags(flags);
    let kind = flags ? "?:" : this.#take(/\?(?:<?[=!]|>)/y)?.[0];
    if (kind === undefined) {
      const name = this.#take(/\?<([a-z][a-z\d]*)>/iy)?.[1];
      if (this.#take(/\?/y)) throw new Error("a group is of an unknown kind");
      kind = `?<g${this.#groups.push(name)}>`;
    } else if (/[=!]/.test(kind)) this.#isBehind = kind.includes("<");
    const source = this.#alternatives();
    if (!this.#take(/\)/y)) throw new Error('a "(" has no ")"');
    [this.#flags, this.#isBehind] = [outerFlags, wasBehind];
    return kind === "?>" ? this.#atomic(source) : `(${kind}${source})`;
  }

  #escape(): string {
    const word = `[${classOfEscape("w", this.#has("U"))}]`;
    const boundary = `(?<=${word})(?!${word})|(?<!${word})(?=${word})`;
    switch (this.#take(/[AGzZRB]|b(?!\{g)/y)?.[0]) {
      // A value is searched once, so the previous match of `\G` ends at the start.
      case "A":
      case "G":
        return "^";
      case "z":
        return "$";
      case "Z":
        return this.#lastLineEnd();
      case "R":
        return `(?:\\r\\n|[${classOfEscape("v", false)}])`;
      case "b":
        return `(?:${boundary})`;
      case "B":
        return `(?!${boundary})`;
    }
    const group = this.#backReference();
    if (group === undefined) return this.#namedClass() ?? this.#literal(this.#escapedCode());
    if (this.#has("i")) throw new Error("a back reference under (?i) is not supported");
    return `\\k<g${group}>`;
  }

  #backReference(): number | undefined {
    const name = this.#take(/k<([a-z][a-z\d]*)>/iy)?.[1];
    if (name !== undefined) return this.#groups.indexOf(name) + 1;
    let digits = this.#take(/[1-9]/y)?.[0];
    if (digits === undefined) return undefined;
    // A further digit belongs to the number only if there is such a group.
    while (/^\d/.test(this.#pattern.charAt(this.#at))) {
      if (Number(digits + this.#pattern[this.#at]) > this.#groups.length) break;
      digits += this.#pattern[this.#at++];
    }
    return Number(digits);
  }

  /** Reads what follows the backslash of `\d`, `\p{Alpha}` and the like. */
  #namedClass(): string | undefined {
    const match = this.#take(/([dhsvw])|(p)(?:\{([^}]*)\}|([a-z]))/iy);
    if (match === null) return undefined;
    const [all, letter, , long, short] = match;
    const inside = letter
      ? classOfEscape(letter.toLowerCase(), this.#has("U"))
      : classOfProperty(long ?? short!, this.#has("U"), this.#has("i"));
    if (inside === undefined) throw new Error(`\\${all} is not supported`);
    return /^[A-Z]/.test(all) ? `[^${inside}]` : `[${inside}]`;
  }

  /** Reads what follows the backslash of one character. */
  #escapedCode(): number {
    const pair = this.#take(/u([dD][89abAB]\w\w)\\u([dD][c-fC-F]\w\w)/y);
    if (pair)
      return String.fromCharCode(Number(`0x${pair[1]}`), Number(`0x${pair[2]}`)).codePointAt(0)!;
    const hex = this.#take(/x([\da-fA-F]{2})|x\{([\da-fA-F]+)\}|u([\da-fA-F]{4})/y);
    if (hex) return Number(`0x${hex[1] ?? hex[2] ?? hex[3]}`);
    const octal = this.#take(/0([0-3][0-7]{2}|[0-7]{1,2})/y);
    if (octal) return Number(`0o${octal[1]}`);
    const control = this.#take(/c(.)/sy);
    if (control) return control[1]!.charCodeAt(0) ^ 64;
    const character = this.#take(/./suy)?.[0] ?? "";
    const code = /^[a-z\d]?$/i.test(character) ? CONTROLS[character] : character.codePointAt(0);
    if (code === undefined) throw new Error(`\\${character} is not supported`);
    return code;
  }

  /** The result matches one character. Lookaheads stand for union, intersection and negation. */
  #class(): string {
    const isNegated = this.#take(/\^/y) !== null;
    const operands: string[] = [];
    let [ranges, others, isFirst] = ["", [] as string[], true];
    const endOperand = (): void => {
      const parts = ranges === "" ? others : [`[${ranges}]`, ...others];
      if (parts.length > 0) operands.push(parts.join("|"));
      [ranges, others] = ["", []];
    };
    for (; isFirst || !this.#token(/\]/y); isFirst = false) {
      if (this.#token(/$/y)) throw new Error('a "[" has no "]"');
      if (this.#take(/&&/y)) endOperand();
      else if (this.#take(/\[/y)) others.push(this.#nested(() => this.#class()));
      else if (this.#take(/\\(?=[dhsvwp])/iy)) others.push(this.#namedClass() ?? this.#unknown());
      else {
        const first = this.#classCode();
        const last = this.#token(/-(?![[\]]|$)/y) ? this.#classCode() : first;
        if (last < first) throw new Error("a range of characters is out of order");
        ranges += this.#range(first, last);
      }
    }
    if (operands.length + others.length === 0) return `[${isNegated ? "^" : ""}${ranges}]`;
    endOperand();
    const all = operands.map((operand) => `(?=${operand})`).join("");
    return isNegated ? `(?:(?!${all})[^])` : `(?:${all}[^])`;
  }

  #unknown(): never {
    throw new Error("\\p needs the name of a class");
  }

  #classCode(): number {
    if (this.#token(/\\/y)) return this.#escapedCode();
    return this.#take(/./suy)?.[0].codePointAt(0) ?? 0;
  }

  /** Without `(?u)`, only ASCII letters have a case. */
  #range(first: number, last: number): string {
    const escaped = (code: number): string => `\\u{${code.toString(16)}}`;
    let source = first === last ? escaped(first) : `${escaped(first)}-${escaped(last)}`;
    const end = this.#has("i") ? Math.min(last, this.#has("u") ? LAST_CASED : 0x7f) : -1;
    for (let code = first; code <= end; code++) {
      const character = String.fromCodePoint(code);
      const upper = character.toUpperCase();
      for (const other of new Set([character.toLowerCase(), upper, upper.toLowerCase()])) {
        const otherCode = other.codePointAt(0)!;
        if ([...other].length === 1 && (otherCode < first || otherCode > last))
          source += escaped(otherCode);
      }
    }
    return source;
  }
}

function hexOf(character: string): string {
  return character.codePointAt(0)!.toString(16);
}
