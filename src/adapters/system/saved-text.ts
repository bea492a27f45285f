/**
 * Decodes the text of users' files and requests. It is UTF-8, unless a byte order mark says UTF-16, which
 * Windows PowerShell writes. No encoding is guessed, because a wrong guess silently changes a name or a password.
 */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { type ErrorCode, OttlaError } from "../../core/model/errors.ts";

export interface TextSource {
  /** The subject of the error's sentence, such as a path. */
  readonly name: string;
  /** Default INVALID_ARGUMENT. */
  readonly code?: ErrorCode;
  readonly field?: string;
  /** Follows the advice to save the text as UTF-8. */
  readonly otherwise?: string | undefined;
  /** Default false, because UTF-16 without a mark can be valid UTF-8 with a NUL after each letter. */
  readonly allowsNul?: boolean;
}

export interface StreamSource extends TextSource {
  /** For a reader that checks each line itself, and can skip a damaged one. Default false. */
  readonly keepsInvalidUtf8?: boolean;
}

/** The length of UTF-16's byte order mark. */
const MARK_BYTES = 2;

/** Returns the text without its byte order mark. Throws if the bytes are not text. */
export function savedText(bytes: Uint8Array, source: TextSource): string {
  return decode(decoderFor(bytes), bytes, source, false);
}

/**
 * The same for PEM. Its blocks are ASCII, and are checked by their parser. Tools write names around
 * them in any encoding, so bytes that are not UTF-8 are no error. Throws only for damaged UTF-16.
 */
export function savedPem(bytes: Uint8Array, source: TextSource): string {
  return decode(decoderFor(bytes, true), bytes, { ...source, allowsNul: true }, false);
}

/** Like `savedText` for a stream, whose chunks it yields as UTF-8. A mark of UTF-8 stays in them. */
export async function* savedTextChunks(
  input: AsyncIterable<Uint8Array>,
  source: StreamSource,
): AsyncGenerator<Uint8Array> {
  let head = Buffer.alloc(0);
  let decoder: Decoder | undefined;
  for await (const chunk of input) {
    const bytes = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
    const mayStartMark =
      decoder === undefined && bytes.length < MARK_BYTES && bytes.some((byte) => byte > 0x7f);
    head = Buffer.from(mayStartMark ? bytes : []);
    if (mayStartMark || bytes.length === 0) continue;
    decoder ??= decoderFor(bytes, source.keepsInvalidUtf8);
    const text = decode(decoder, bytes, source, true);
    yield decoder.encoding === "utf-8" ? bytes : Buffer.from(text);
  }
  // This throws if the input ends inside a character.
  decode(decoder ?? decoderFor(head), head, source, false);
}

type Decoder = InstanceType<typeof TextDecoder>;

function decoderFor(head: Uint8Array, keepsInvalidUtf8 = false): Decoder {
  const encoding = getBOMEncoding(head) ?? "utf-8";
  return new TextDecoder(encoding, { fatal: encoding !== "utf-8" || !keepsInvalidUtf8 });
}

function decode(decoder: Decoder, bytes: Uint8Array, source: TextSource, stream: boolean): string {
  let text: string;
  try {
    text = decoder.decode(bytes, { stream });
  } catch {
    throw notText(`is not valid ${decoder.encoding.toUpperCase()}`, source);
  }
  if (source.allowsNul === true || !text.includes("\0")) return text;
  throw notText("has NUL characters, as UTF-16 without a byte order mark does", source);
}

function notText(problem: string, source: TextSource): OttlaError {
  const { code = "INVALID_ARGUMENT", field, name, otherwise } = source;
  const advice = `save it as UTF-8${otherwise === undefined ? "" : `, or ${otherwise}`}`;
  return new OttlaError(
    code,
    `${name} ${problem}; ${advice}`,
    field === undefined ? {} : { field },
  );
}
