/** `--format` of `ottla consume`: text with tokens, compiled once. */
import { UsageError } from "../output.ts";
import type { PrintBuffer } from "./print-buffer.ts";
import { terminalText } from "./terminal-text.ts";

/** A key or value as JSON text, with its schema's id or GUID; or why it cannot be decoded. */
export type Decoding =
  | { readonly schema: number | string; readonly json: string; readonly error?: undefined }
  | { readonly schema?: undefined; readonly json?: undefined; readonly error: string };

export interface PrintableRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since 1970. */
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  /** Set by `--decode`. */
  readonly decoded?: { readonly key: Decoding | undefined; readonly value: Decoding | undefined };
}

export type RecordFormat = (record: PrintableRecord, output: PrintBuffer) => void;

type Token = (record: PrintableRecord) => Uint8Array | string;

const ESCAPES: Readonly<Record<string, string>> = {
  n: "\n",
  r: "\r",
  t: "\t",
  "0": "\0",
  "\\": "\\",
};

/** A null key or value prints as this, as with Kafka's console consumer. */
const NULL_TEXT = "null";

const TOKENS: Readonly<Record<string, Token>> = {
  t: (record) => record.topic,
  p: (record) => String(record.partition),
  o: (record) => String(record.offset),
  T: (record) => String(record.timestamp),
  d: (record) => new Date(record.timestamp).toJSON() ?? String(record.timestamp),
  k: (record) => record.decoded?.key?.json ?? record.key ?? NULL_TEXT,
  v: (record) => record.decoded?.value?.json ?? record.value ?? NULL_TEXT,
  K: (record) => String(record.key?.length ?? -1),
  S: (record) => String(record.value?.length ?? -1),
  h: ({ headers }) =>
    Buffer.concat(
      headers.flatMap(({ key, value }, index) => [
        Buffer.from(`${index === 0 ? "" : ","}${key}=`),
        value ?? Buffer.from(NULL_TEXT),
      ]),
    ),
};

export const TOKENS_HELP =
  "%t topic, %p partition, %o offset, %T timestamp in ms, %d ISO-8601 time, %k key, %v value, %K key size, %S value size, %h headers, %h{name} one header";

/** As with Kafka's `lastHeader`, the last header of that name counts. */
function headerToken(name: string): Token {
  return ({ headers }) => headers.findLast(({ key }) => key === name)?.value ?? NULL_TEXT;
}

/**
 * Keys, values and headers are printed byte for byte, unless `forTerminal` is set. The format's own
 * text is never escaped. Throws UsageError.
 */
export function compileFormat(
  format: string,
  { forTerminal = false }: { readonly forTerminal?: boolean } = {},
): RecordFormat {
  const parts: (Uint8Array | Token)[] = [];
  let literal = "";
  for (let index = 0; index < format.length; index++) {
    const character = format[index] as string;
    const next = format[index + 1];
    if (character === "\\") {
      const escaped = next === undefined ? undefined : ESCAPES[next];
      if (escaped === undefined) {
        throw new UsageError(
          `--format has "\\${next ?? ""}"; the escapes are \\n \\t \\r \\0 and \\\\`,
        );
      }
      literal += escaped;
      index++;
    } else if (character === "%") {
      index++;
      if (next === "%") {
        literal += "%";
        continue;
      }
      let token = next === undefined ? undefined : TOKENS[next];
      if (token === undefined) {
        throw new UsageError(`--format has "%${next ?? ""}"; the tokens are ${TOKENS_HELP} and %%`);
      }
      if (next === "h" && format[index + 1] === "{") {
        const close = format.indexOf("}", index);
        if (close === -1) throw new UsageError('--format has "%h{" without a closing "}"');
        token = headerToken(format.slice(index + 2, close));
        index = close;
      }
      parts.push(Buffer.from(literal), forTerminal ? escaping(token) : token);
      literal = "";
    } else literal += character;
  }
  parts.push(Buffer.from(literal));
  const printed = parts.filter((part) => typeof part === "function" || part.length > 0);
  return (record, output) => {
    for (const part of printed) output.add(typeof part === "function" ? part(record) : part);
  };
}

function escaping(token: Token): Token {
  return (record) => terminalText(Buffer.from(token(record)));
}
