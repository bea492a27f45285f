/**
 * A broker's properties from a file in Java's `.properties` format, and from `--set`. Unlike Java,
 * this refuses a line with a key and no separator. No message repeats text that may be a secret.
 */
import { savedText } from "../adapters/system/saved-text.ts";
import { mayHoldSecret } from "../core/config/secrets.ts";
import { OttlaError } from "../core/model/errors.ts";

const ESCAPES: Readonly<Record<string, string>> = { t: "\t", n: "\n", r: "\r", f: "\f" };

/** A trailing backslash continues a line. The logical line has the number of its first line. */
interface LogicalLine {
  readonly number: number;
  readonly text: string;
}

/** What differs between a broker's file and a client's. */
export interface PropertiesRules {
  /** After a secret, a key of another shape is refused, because it may be the secret's next line. */
  readonly keyShape: RegExp;
  /** The error's text for a line without a separator. */
  readonly noValue: (key: string) => string;
}

const BROKER_RULES: PropertiesRules = {
  // Every broker key but one has lower-case words with dots between them.
  keyShape: /^(?:listeners$|[a-z]+\.[a-z][\w.-]*$)/,
  noValue: (key) => `"${key}" has no value; write "${key}=value" ("${key}=" for an empty one)`,
};

/** A key that a file sets again. The later value wins, as in Kafka. */
export interface RepeatedKey {
  readonly key: string;
  readonly line: number;
  readonly earlierLine: number;
}

/** The text of a properties file. Unlike Kafka, this does not read Latin-1. Throws CONFIG_UNREADABLE. */
export function decodeProperties(bytes: Buffer, source: string): string {
  return savedText(bytes, { name: source, code: "CONFIG_UNREADABLE", field: "--config" });
}

/** Throws CONFIG_UNREADABLE naming `source` and the line. */
export function parseProperties(
  text: string,
  source: string,
  onRepeated?: (repeated: RepeatedKey) => void,
  { keyShape, noValue }: PropertiesRules = BROKER_RULES,
): ReadonlyMap<string, string> {
  let previous = "";
  const properties = new Map<string, string>();
  const lineOf = new Map<string, number>();
  for (const line of logicalLines(text)) {
    const fail = (what: string): never => {
      throw new OttlaError("CONFIG_UNREADABLE", `${source}, line ${line.number}: ${what}`, {
        field: `line ${line.number}`,
      });
    };
    const end = endOfKey(line.text);
    const key = unescaped(line.text.slice(0, end), fail);
    const separator = /^[ \t\f]*(?:[=:]|(?=\S))[ \t\f]*/.exec(line.text.slice(end));
    if (mayHoldSecret(previous) && !keyShape.test(key)) {
      fail(`this is not a setting; if it continues ${previous}, end the line before it with "\\"`);
    }
    previous = key;
    if (separator === null) fail(noValue(key));
    if (key === "") fail(`there is no key before "${line.text.slice(end, end + 1)}"`);
    const earlier = lineOf.get(key);
    if (earlier !== undefined) onRepeated?.({ key, line: line.number, earlierLine: earlier });
    lineOf.set(key, line.number);
    const value = line.text.slice(end + (separator as RegExpExecArray)[0].length);
    properties.set(key, unescaped(value, fail));
  }
  return properties;
}

function* logicalLines(text: string): Generator<LogicalLine> {
  // Windows editors start a file with a byte order mark, which would become part of the first key.
  // Concatenated files have one on a later line.
  const lines = text.replace(/^\uFEFF/gm, "").split(/\r\n|\n|\r/);
  for (let index = 0; index < lines.length; index++) {
    const number = index + 1;
    let line = (lines[index] as string).replace(/^[ \t\f]+/, "");
    if (line === "" || line.startsWith("#") || line.startsWith("!")) continue;
    while (/(?:^|[^\\])(?:\\\\)*\\$/.test(line) && index + 1 < lines.length) {
      index++;
      line = line.slice(0, -1) + (lines[index] as string).replace(/^[ \t\f]+/, "");
    }
    yield { number, text: line };
  }
}

/** The key ends at the first separator that no backslash escapes. */
function endOfKey(line: string): number {
  for (let index = 0; index < line.length; index++) {
    const character = line[index] as string;
    if (character === "\\") index++;
    else if ("=: \t\f".includes(character)) return index;
  }
  return line.length;
}

function unescaped(text: string, fail: (what: string) => never): string {
  if (!text.includes("\\")) return text;
  return text.replace(/\\(u([0-9a-fA-F]{4})|u|(.)|$)/gs, (written, _all, hex, character) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    if (written === "\\u") return fail('"\\u" must be followed by four hexadecimal digits');
    return character === undefined ? "" : (ESCAPES[character] ?? character);
  });
}

/** `key=value` as after `--set`; throws INVALID_ARGUMENT. */
export function parseAssignment(text: string, option: string): readonly [string, string] {
  const at = text.indexOf("=");
  if (at < 1) {
    // Anything after the key may be a secret.
    const key = /^[\w.-]*/.exec(text)?.[0] ?? "";
    const shown = JSON.stringify(key === text ? key : `${key}...`);
    throw new OttlaError("INVALID_ARGUMENT", `${option} ${shown} is not key=value`, {
      field: option,
    });
  }
  return [text.slice(0, at).trim(), text.slice(at + 1).trim()];
}
