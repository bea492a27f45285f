/**
 * Checks and measures JSON text without building its values. `JSON.parse` cannot be interrupted,
 * and needs up to a hundred times the memory of the text.
 */
import { nameOf } from "./json-spans.ts";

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
  /** The start and end of the first own elements, or of the first own names and values in turn. */
  readonly bounds: Bounds;
  /** For each of those elements that is an object with few members: its own `bounds`, from its start. */
  readonly innerBounds: readonly (Bounds | undefined)[];
}

export type Bounds = readonly number[];

const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const OPEN_LIST = 0x5b;
const BACKSLASH = 0x5c;
const LOWER_E = 0x65;
const OPEN_OBJECT = 0x7b;
/** In ASCII, each closing bracket is this far behind its opening one. */
const TO_CLOSING = 2;
const LOWER_CASE_BIT = 0x20;
const STEP_CHARACTERS = 128 * 1024;
/** Members are counted down to this level, so that depth costs one byte a level. */
const COUNTED_LEVELS = 1_000;
/** Four for each member. */
const INNER_BOUNDS_COUNT = 4 * 16;
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y;

/** What the next token may be. A first one may also be the closing bracket. */
const EXPECTS_VALUE = 0;
const EXPECTS_NAME = 1;
const EXPECTS_COLON = 2;
const EXPECTS_COMMA = 3;

/**
 * Accepts what `JSON.parse` accepts. Yields after each part of the text. `boundedCount` own elements or
 * members get their bounds.
 */
export function* scanJson(text: string, boundedCount = 0): Generator<undefined, JsonShape> {
  const scan = new Scan(text, boundedCount);
  while (scan.step()) yield;
  return scan;
}

/** Like `scanJson`, for short text or a thread of its own. */
export function scanJsonAtOnce(text: string, boundedCount: number): JsonShape {
  const scan = new Scan(text, boundedCount);
  while (scan.step());
  return scan;
}

/** The text of an object's member. As in `JSON.parse`, the last one counts. */
export function memberIn(text: string, bounds: Bounds, name: string): string | undefined {
  for (let at = bounds.length - 4; at >= 0; at -= 4) {
    if (isName(text, bounds[at] as number, bounds[at + 1] as number, name)) {
      return text.slice(bounds[at + 2], bounds[at + 3]);
    }
  }
  return undefined;
}

/** The text of a list's element. */
export function elementIn(text: string, bounds: Bounds, index: number): string {
  return text.slice(bounds[2 * index], bounds[2 * index + 1]);
}

/** Compares in place up to the first escape, because most names differ in their first character. */
function isName(text: string, start: number, end: number, name: string): boolean {
  const length = end - start - 2;
  if (length < name.length) return false;
  for (let at = 0; at < length; at++) {
    const code = text.charCodeAt(start + 1 + at);
    if (code === BACKSLASH) return nameOf(text.slice(start, end)) === name;
    if (at === name.length || code !== name.charCodeAt(at)) return false;
  }
  return true;
}

/** The opening bracket and the number of members of each level. */
function newLevels(): { readonly open: Uint8Array; readonly members: Int32Array } {
  return { open: new Uint8Array(COUNTED_LEVELS), members: new Int32Array(COUNTED_LEVELS) };
}

/** For scans of one step, which nothing interrupts. Allocating would cost as much as a short scan. */
const SHARED_LEVELS = newLevels();

class Scan implements JsonShape {
  errorAt: number | undefined = undefined;
  elementsCount = 0;
  ownCount = 0;
  membersCount = 0;
  levelsCount = 0;
  readonly bounds: number[] = [];
  readonly innerBounds: (number[] | undefined)[] = [];
  readonly #text: string;
  readonly #boundedCount: number;
  #open: Uint8Array;
  readonly #members: Int32Array;
  /** The last of `innerBounds`, while its object is open. */
  #inner: number[] | undefined = undefined;
  #innerStart = 0;
  #depth = 0;
  #at = 0;
  #expected = EXPECTS_VALUE;
  #isFirst = false;

  constructor(text: string, boundedCount: number) {
    this.#text = text;
    this.#boundedCount = boundedCount;
    const { members, open } = text.length <= STEP_CHARACTERS ? SHARED_LEVELS : newLevels();
    this.#open = open;
    this.#members = members;
  }

  /** Returns whether there is more to scan. The state is in variables meanwhile, which is much faster. */
  step(): boolean {
    const text = this.#text;
    const stop = Math.min(text.length, this.#at + STEP_CHARACTERS);
    let at = this.#at;
    let expected = this.#expected;
    let isFirst = this.#isFirst;
    let depth = this.#depth;
    let open = depth === 0 ? 0 : (this.#open[depth - 1] as number);
    while (at < stop) {
      const code = text.charCodeAt(at);
      let end = at + 1;
      if (code <= 0x20) {
        if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) break;
        at = end;
        continue;
      }
      if (code === open + TO_CLOSING && (isFirst || expected === EXPECTS_COMMA)) {
        open = --depth === 0 ? 0 : (this.#open[depth - 1] as number);
        if (depth <= 2) this.#bound(depth, end);
        expected = EXPECTS_COMMA;
      } else if (expected === EXPECTS_COMMA) {
        if (code !== COMMA || depth === 0) break;
        expected = open === OPEN_LIST ? EXPECTS_VALUE : EXPECTS_NAME;
      } else if (expected === EXPECTS_COLON) {
        if (code !== COLON) break;
        expected = EXPECTS_VALUE;
      } else if (expected === EXPECTS_NAME) {
        end = code === QUOTE ? stringEnd(text, at) : -1;
        if (end < 0) break;
        this.#countMember(depth);
        if (depth <= 2) this.#boundName(depth, at, end);
        expected = EXPECTS_COLON;
      } else {
        this.elementsCount++;
        if (depth === 1) this.#beginOwn(at, open === OPEN_LIST, code === OPEN_OBJECT);
        if (depth <= 2) this.#bound(depth, at);
        if (code === OPEN_LIST || code === OPEN_OBJECT) {
          this.#descend(depth++, code);
          open = code;
          expected = code === OPEN_LIST ? EXPECTS_VALUE : EXPECTS_NAME;
          isFirst = true;
          at = end;
          continue;
        }
        end = code === QUOTE ? stringEnd(text, at) : scalarEnd(text, at, code);
        if (end < 0) break;
        if (depth <= 2) this.#bound(depth, end);
        expected = EXPECTS_COMMA;
      }
      isFirst = false;
      at = end;
    }
    this.#at = at;
    this.#expected = expected;
    this.#isFirst = isFirst;
    this.#depth = depth;
    if (at >= stop && at < text.length) return true;
    if (at < stop || depth > 0 || expected !== EXPECTS_COMMA) this.errorAt = at;
    return false;
  }

  #beginOwn(at: number, isElement: boolean, isObject: boolean): void {
    const isBounded = ++this.ownCount <= this.#boundedCount && isElement;
    this.#inner = isBounded && isObject ? [] : undefined;
    this.#innerStart = at;
    if (isBounded) this.innerBounds.push(this.#inner);
  }

  #bound(depth: number, at: number): void {
    if (depth === 2) this.#inner?.push(at - this.#innerStart);
    else if (depth === 1 && this.ownCount <= this.#boundedCount) this.bounds.push(at);
  }

  #boundName(depth: number, start: number, end: number): void {
    if (depth === 1) {
      if (this.ownCount < this.#boundedCount) this.bounds.push(start, end);
    } else if (this.#inner?.length === INNER_BOUNDS_COUNT) {
      this.#inner = this.innerBounds[this.ownCount - 1] = undefined;
    } else this.#inner?.push(start - this.#innerStart, end - this.#innerStart);
  }

  #descend(depth: number, bracket: number): void {
    if (depth === this.#open.length) {
      const larger = new Uint8Array(2 * depth);
      larger.set(this.#open);
      this.#open = larger;
    }
    if (depth < COUNTED_LEVELS) this.#members[depth] = 0;
    this.#open[depth] = bracket;
    if (depth >= this.levelsCount) this.levelsCount = depth + 1;
  }

  #countMember(depth: number): void {
    this.elementsCount++;
    const level = Math.min(depth, COUNTED_LEVELS) - 1;
    const count = (this.#members[level] as number) + 1;
    this.#members[level] = count;
    if (count > this.membersCount) this.membersCount = count;
  }
}

/** Returns -1 if the string is not valid. */
function stringEnd(text: string, opening: number): number {
  for (let at = opening + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) return at + 1;
    if (code < 0x20) return -1;
    if (code !== BACKSLASH) continue;
    ESCAPE.lastIndex = at;
    if (codeAt(text, ++at) !== QUOTE && !ESCAPE.test(text)) return -1;
  }
  return -1;
}

/** The end of the longest number or keyword at `start`, or -1. */
function scalarEnd(text: string, start: number, code: number): number {
  if (code > NINE) {
    const keyword = code === 0x74 ? "true" : code === 0x66 ? "false" : "null";
    return text.startsWith(keyword, start) ? start + keyword.length : -1;
  }
  const first = code === MINUS ? start + 1 : start;
  let end = codeAt(text, first) === ZERO ? first + 1 : digitsEnd(text, first, -1);
  if (end < 0) return end;
  if (codeAt(text, end) === DOT) end = digitsEnd(text, end + 1, end);
  if ((codeAt(text, end) | LOWER_CASE_BIT) !== LOWER_E) return end;
  const sign = codeAt(text, end + 1);
  return digitsEnd(text, sign === PLUS || sign === MINUS ? end + 2 : end + 1, end);
}

function digitsEnd(text: string, start: number, withoutDigits: number): number {
  let at = start;
  for (; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code < ZERO || code > NINE) break;
  }
  return at > start ? at : withoutDigits;
}

/** Returns 0 behind the text, where `charCodeAt` would make V8 discard its optimized code. */
function codeAt(text: string, at: number): number {
  return at < text.length ? text.charCodeAt(at) : 0;
}
