/**
 * Checks and measures JSON text without building its values. `JSON.parse` cannot be interrupted,
 * and needs up to a hundred times the memory of the text.
 */

export interface JsonShape {
  /** The position of the first character that is not valid JSON, if there is one. */
  readonly errorAt: number | undefined;
  /** Values and names, at all levels. */
  readonly elementsCount: number;
  /** The elements of the outermost list, or the members of the outermost object. */
  readonly ownCount: number;
  /** The members of the largest object. */
  readonly membersCount: number;
  readonly levelsCount: number;
}

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_LIST, OPEN_OBJECT] = [0x5b, 0x7b];
/** In ASCII, each closing bracket is this far behind its opening one. */
const TO_CLOSING = 2;
const STEP_CHARACTERS = 128 * 1024;
/** Members are counted down to this level, so that depth costs one byte a level. */
const COUNTED_LEVELS = 1_000;
const SCALAR = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const HEX = /[\da-fA-F]{4}/y;
const ESCAPED = '"\\/bfnrt';

/** What the next token may be. A `first` one may also be the closing bracket. */
type Expected = "value" | "first value" | "name" | "first name" | "colon" | "comma";

/** Accepts what `JSON.parse` accepts. Yields after each part of the text. */
export function* scanJson(text: string): Generator<undefined, JsonShape> {
  const scan = new Scan(text);
  while (scan.step()) yield;
  const { elementsCount, errorAt, levelsCount, membersCount, ownCount } = scan;
  return { errorAt, elementsCount, ownCount, membersCount, levelsCount };
}

class Scan {
  errorAt: number | undefined;
  elementsCount = 0;
  ownCount = 0;
  membersCount = 0;
  levelsCount = 0;
  readonly #text: string;
  /** The opening bracket of each level. */
  #open = new Uint8Array(16);
  readonly #members: number[] = [];
  #depth = 0;
  #at = 0;
  #expected: Expected = "value";

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns whether there is more to scan. */
  step(): boolean {
    const text = this.#text;
    const stop = Math.min(text.length, this.#at + STEP_CHARACTERS);
    let at = this.#at;
    while (at < stop) {
      const code = text.charCodeAt(at);
      const isSpace = code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;
      const end = isSpace ? at + 1 : this.#token(code, at);
      if (end < 0) {
        this.errorAt = at;
        return false;
      }
      at = end;
    }
    this.#at = at;
    if (at < text.length) return true;
    if (this.#depth > 0 || this.#expected !== "comma") this.errorAt = at;
    return false;
  }

  /** Returns the token's end, or -1 if it may not stand here. */
  #token(code: number, at: number): number {
    const expected = this.#expected;
    const depth = this.#depth;
    const open = depth === 0 ? undefined : (this.#open[depth - 1] as number);
    const mayClose =
      expected === "comma" || expected === "first value" || expected === "first name";
    if (mayClose && open !== undefined && code === open + TO_CLOSING) {
      this.#depth--;
      this.#expected = "comma";
      return at + 1;
    }
    switch (expected) {
      case "comma":
        this.#expected = open === OPEN_LIST ? "value" : "name";
        return code === COMMA && open !== undefined ? at + 1 : -1;
      case "colon":
        this.#expected = "value";
        return code === COLON ? at + 1 : -1;
      case "name":
      case "first name":
        this.#countMember();
        this.#expected = "colon";
        return code === QUOTE ? stringEnd(this.#text, at) : -1;
      default:
        return this.#value(code, at);
    }
  }

  #value(code: number, at: number): number {
    this.elementsCount++;
    if (this.#depth === 1) this.ownCount++;
    if (code === OPEN_LIST || code === OPEN_OBJECT) {
      this.#descend(code);
      return at + 1;
    }
    this.#expected = "comma";
    if (code === QUOTE) return stringEnd(this.#text, at);
    SCALAR.lastIndex = at;
    return SCALAR.test(this.#text) ? SCALAR.lastIndex : -1;
  }

  #descend(bracket: number): void {
    if (this.#depth === this.#open.length) {
      const larger = new Uint8Array(2 * this.#depth);
      larger.set(this.#open);
      this.#open = larger;
    }
    if (this.#depth < COUNTED_LEVELS) this.#members[this.#depth] = 0;
    this.#open[this.#depth++] = bracket;
    if (this.#depth > this.levelsCount) this.levelsCount = this.#depth;
    this.#expected = bracket === OPEN_LIST ? "first value" : "first name";
  }

  #countMember(): void {
    this.elementsCount++;
    const level = Math.min(this.#depth, COUNTED_LEVELS) - 1;
    const count = (this.#members[level] as number) + 1;
    this.#members[level] = count;
    if (count > this.membersCount) this.membersCount = count;
  }
}

function stringEnd(text: string, opening: number): number {
  for (let at = opening + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    if (code < 0x20) return -1;
    if (code !== BACKSLASH) continue;
    const escaped = text.charAt(++at);
    if (escaped === "\\" || escaped === '"') continue;
    HEX.lastIndex = at + 1;
    if (escaped === "u" ? !HEX.test(text) : !ESCAPED.includes(escaped)) return -1;
  }
  return -1;
}
