/** Records of `ottla produce`: lines of bytes, with or without a key. */

import { type StreamSource, savedTextChunks } from "../../adapters/system/saved-text.ts";
import { concatBytes } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { LIMITS } from "../../core/model/limits.ts";

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/**
 * Lines without their newline, as views of the latest chunk; a last line without one counts too.
 * Throws LIMIT_EXCEEDED at a line that no request could carry.
 */
export async function* linesOf(
  input: AsyncIterable<Uint8Array>,
): AsyncGenerator<readonly Uint8Array[]> {
  let rest: Uint8Array[] = [];
  let restBytes = 0;
  for await (const chunk of input) {
    const lines: Uint8Array[] = [];
    const { buffer, byteOffset } = chunk;
    let from = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, from)) {
      // `subarray` takes twice as long.
      lines.push(new Uint8Array(buffer, byteOffset + from, end - from));
      from = end + 1;
    }
    if (rest.length > 0 && lines[0] !== undefined) {
      lines[0] = concatBytes([...rest, lines[0]]);
      rest = [];
      restBytes = 0;
    }
    if (from < chunk.length) {
      // The input may reuse the chunk.
      rest.push(Buffer.from(chunk.subarray(from)));
      restBytes += chunk.length - from;
      if (restBytes > LIMITS.grpcMessageBytes) {
        throw new OttlaError(
          "LIMIT_EXCEEDED",
          `the line is longer than ${LIMITS.grpcMessageBytes} bytes`,
        );
      }
    }
    if (lines.length > 0) yield lines;
  }
  if (rest.length > 0) yield [Buffer.concat(rest)];
}

/**
 * Like `linesOf`, for text as editors save it: UTF-16 becomes UTF-8, and byte order marks and the CR
 * of CRLF are removed. Throws if the input is not text.
 */
export async function* textLinesOf(
  input: AsyncIterable<Uint8Array>,
  source: StreamSource,
): AsyncGenerator<readonly Uint8Array[]> {
  let hasNewline = false;
  async function* watched(): AsyncGenerator<Uint8Array> {
    for await (const chunk of savedTextChunks(input, source)) {
      hasNewline ||= chunk.includes(NEWLINE);
      yield chunk;
    }
  }
  for await (const lines of linesOf(watched())) {
    const trimmed = lines.map(withoutMarks);
    yield hasNewline ? trimmed : trimmed.flatMap(splitAtCarriageReturns);
  }
}

/** Any line can start with a byte order mark, because `cat a b` keeps the mark of each file. */
function withoutMarks(line: Uint8Array): Uint8Array {
  const from = line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? 3 : 0;
  const to = line[line.length - 1] === CARRIAGE_RETURN ? line.length - 1 : line.length;
  return to - from === line.length ? line : line.subarray(from, to);
}

/** Some spreadsheets on macOS end lines with CR alone. */
function splitAtCarriageReturns(input: Uint8Array): readonly Uint8Array[] {
  // Latin-1 keeps every byte, so that the line's parser sees invalid UTF-8.
  return Buffer.from(input)
    .toString("latin1")
    .split("\r")
    .map((line) => Buffer.from(line, "latin1"));
}

/** Parses `\t`, `\0` and `\xNN`. Any other backslash stands for itself. */
export function separatorBytes(text: string): Buffer {
  const parts = text.split(/(\\t|\\0|\\x[0-9a-fA-F]{2})/).map((part, index) => {
    if (index % 2 === 0) return Buffer.from(part);
    if (part === "\\t") return Buffer.from("\t");
    return part === "\\0" ? Buffer.of(0) : Buffer.from(part.slice(2), "hex");
  });
  return Buffer.concat(parts);
}

export interface LineFormat {
  /** Splits key from value at its first occurrence. If undefined, each line is a value. */
  readonly keySeparator: Buffer | undefined;
  /** A value that is exactly this is null: a tombstone. */
  readonly nullValue: Buffer | undefined;
}

export interface LineRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

/** Returns undefined if the line has no key separator. */
export function recordOf(line: Uint8Array, format: LineFormat): LineRecord | undefined {
  let key: Uint8Array | null = null;
  let value: Uint8Array = line;
  if (format.keySeparator !== undefined) {
    const at = indexOf(line, format.keySeparator);
    if (at === -1) return undefined;
    key = line.subarray(0, at);
    value = line.subarray(at + format.keySeparator.length);
  }
  const isNull = format.nullValue?.equals(value) === true;
  return { key, value: isNull ? null : value };
}

/** A key is short, so this loop ends sooner than a call of `Buffer.indexOf`. */
function indexOf(line: Uint8Array, separator: Uint8Array): number {
  for (let at = 0; at + separator.length <= line.length; at++) {
    let same = 0;
    while (same < separator.length && line[at + same] === separator[same]) same++;
    if (same === separator.length) return at;
  }
  return -1;
}
