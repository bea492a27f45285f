/**
 * Prints records as JSON. A JSON value is embedded as it is stored, so numbers keep every digit. The
 * text can be six times the size of the records, so it comes in pieces, each of which is quick to make.
 */
import { isUtf8 } from "node:buffer";
import { StringDecoder } from "node:string_decoder";
import type { RawRecord } from "../../../../client/index.ts";
import { scanJson } from "../../../../core/base/json-scan.ts";
import type { DecodedPart, DecodedRecord } from "./record-decoder.ts";

export type OutputEncoding = "auto" | "text" | "base64";

/** A multiple of 3, so that base64 has padding only at its end. */
const PIECE_BYTES = 48 * 1024;
const STRUCTURED = /^[ \t\r\n]*[[{]/;

/** The JSON text of a list of `TopicRecord`, in one line. */
export function* recordsJson(
  records: readonly RawRecord[],
  encoding: OutputEncoding,
  decoded: readonly DecodedRecord[] = [],
): Generator<string> {
  yield "[";
  for (const [index, record] of records.entries()) {
    if (index > 0) yield ",";
    yield* recordJson(record, encoding, decoded[index]);
  }
  yield "]";
}

function* recordJson(
  record: RawRecord,
  encoding: OutputEncoding,
  decoded: DecodedRecord = {},
): Generator<string> {
  const { headers, key, offset, partition, timestamp, value } = record;
  yield `{"partition":${partition},"offset":${offset},"timestamp":${timestamp},"key":`;
  yield* payload(key, encoding, "keyEncoding");
  yield ',"value":';
  yield* payload(value, encoding, "valueEncoding");
  yield ',"headers":[';
  for (const [index, header] of headers.entries()) {
    yield index > 0 ? ',{"key":' : '{"key":';
    const isShort = header.key.length <= PIECE_BYTES;
    yield* isShort ? [JSON.stringify(header.key)] : quotedPieces(Buffer.from(header.key));
    yield ',"value":';
    yield* payload(header.value, encoding === "auto" ? "text" : encoding, "encoding");
    yield "}";
  }
  yield `],"sizeBytes":${(key?.length ?? 0) + (value?.length ?? 0)}`;
  if (decoded.key) yield* decodedMembers(decoded.key, encoding, "keySchema", "decodedKey");
  if (decoded.value) yield* decodedMembers(decoded.value, encoding, "valueSchema", "decodedValue");
  yield "}";
}

function* decodedMembers(
  { json, schema }: DecodedPart,
  encoding: OutputEncoding,
  schemaName: string,
  jsonName: string,
): Generator<string> {
  yield `,"${schemaName}":${JSON.stringify(schema)}`;
  if (json === undefined) return;
  yield `,"${jsonName}":`;
  yield* encoding === "auto" ? linePieces(json) : quotedPieces(json);
}

/** The value, followed by the member that names its encoding. */
function* payload(bytes: Buffer | null, wanted: OutputEncoding, member: string): Generator<string> {
  let encoding = wanted === "base64" ? wanted : "text";
  if (bytes === null) yield "null";
  else if (wanted === "base64" || !isUtf8(bytes)) {
    encoding = "base64";
    yield* base64Pieces(bytes);
  } else if (wanted === "auto" && (yield* isJson(bytes, STRUCTURED))) {
    // Numbers, `null` and quoted strings stay text, so that they cannot be mistaken for other bytes.
    encoding = "json";
    yield* linePieces(bytes);
  } else yield* quotedPieces(bytes);
  yield `,"${member}":"${encoding}"`;
}

/** For UTF-8, whose other characters can only stand in strings, as those of Latin-1 do. */
export function* isJson(bytes: Buffer, start = /^/): Generator<"", boolean> {
  const text = bytes.toString("latin1");
  return start.test(text) && (yield* withoutText(scanJson(text))).errorAt === undefined;
}

/** Turns the steps of long work into empty pieces. */
export function* withoutText<Result>(steps: Iterator<undefined, Result>): Generator<"", Result> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    yield "";
  }
}

export function* base64Pieces(bytes: Buffer): Generator<string> {
  yield '"';
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    yield bytes.toString("base64", at, at + PIECE_BYTES);
  }
  yield '"';
}

/** No piece ends within a character. */
export function textPieces(utf8: Buffer): Iterable<string> {
  return utf8.length <= PIECE_BYTES ? [utf8.toString()] : longTextPieces(utf8);
}

function* longTextPieces(utf8: Buffer): Generator<string> {
  const decoder = new StringDecoder();
  for (let at = 0; at < utf8.length; at += PIECE_BYTES) {
    yield decoder.write(utf8.subarray(at, at + PIECE_BYTES));
  }
}

function* quotedPieces(utf8: Buffer): Generator<string> {
  yield '"';
  for (const text of textPieces(utf8)) yield JSON.stringify(text).slice(1, -1);
  yield '"';
}

/** In valid JSON a line break can only be white space. */
function* linePieces(json: Buffer): Generator<string> {
  for (const text of textPieces(json)) yield text.replace(/[\r\n]/g, " ");
}
