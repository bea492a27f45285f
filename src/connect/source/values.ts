/** Turns PostgreSQL's text of a value into JSON, without a detour through numbers or dates. */
import { types } from "pg";

export type Format = "row" | "debezium";
export type ToJson = (text: string) => string;

type Nested = string | null | Nested[];
const TEXT_ARRAY_OID: number = 1009;
const parseArray = types.getTypeParser(TEXT_ARRAY_OID) as (text: string) => Nested[];

const asIs: ToJson = (text) => text;
const quoted: ToJson = (text) => JSON.stringify(text);
const float: ToJson = (text) => (/\d$/.test(text) ? text : quoted(text));

/** `infinity` and the years before Christ stay as they are. */
export function isoTime(text: string): string {
  return /\d$/.test(text) ? text.replace(" ", "T").replace("+00", "Z") : text;
}

const IN_ROW: Readonly<Record<string, ToJson>> = {
  bool: (text) => (text === "t" ? "true" : "false"),
  int2: asIs,
  int4: asIs,
  int8: asIs,
  float4: float,
  float8: float,
  json: asIs,
  jsonb: asIs,
  timestamp: (text) => `"${isoTime(text)}"`,
  timestamptz: (text) => `"${isoTime(text)}"`,
};

/** `type` is as in the header of types. */
export function toJsonOf(type: string, format: Format): ToJson {
  if (type.endsWith("[]")) {
    // As text, an element that is JSON's null differs from one that is SQL's.
    const item = type.startsWith("json") ? quoted : toJsonOf(type.slice(0, -2), format);
    const print = (part: Nested): string =>
      Array.isArray(part) ? `[${part.map(print).join(",")}]` : part === null ? "null" : item(part);
    // JSON has no lists that start at another index than the first.
    return (text) => (text.startsWith("[") ? quoted(text) : print(parseArray(text)));
  }
  const [name = "", precision] = type.split(/[(,)]/);
  const special = format === "debezium" ? inDebezium(name, Number(precision ?? 6)) : undefined;
  return special ?? IN_ROW[name] ?? quoted;
}

const DAY_US = 86_400_000_000n;

/** Debezium's defaults, where they differ. It gives infinite timestamps the values of its JDBC driver. */
function inDebezium(name: string, precision: number): ToJson | undefined {
  const unitUs = precision <= 3 ? 1_000n : 1n;
  switch (name) {
    case "json":
    case "jsonb":
      return quoted;
    case "bytea":
      return (text) => `"${Buffer.from(text.slice(2), "hex").toString("base64")}"`;
    case "date":
      return (text) =>
        text.endsWith("infinity") ? quoted(text) : `${sinceEpochUs(text) / DAY_US}`;
    case "time":
      return (text) => `${sinceEpochUs(`1970-01-01 ${text}`) / unitUs}`;
    case "timestamp":
      return (text) => {
        if (text === "infinity") return "9223372036825200000";
        return text === "-infinity" ? "-9223372036832400000" : `${sinceEpochUs(text) / unitUs}`;
      };
    case "timestamptz":
      return (text) =>
        `"${isoTime(text).replace(/(?:\.(\d+))?Z$/, (_, digits = "") => `.${digits.padEnd(6, "0")}Z`)}"`;
    default:
      return undefined;
  }
}

function sinceEpochUs(text: string): bigint {
  const parts = /^(\d+)-(\d+)-(\d+)(?: (\d+):(\d+):(\d+)(?:\.(\d+))?)?/.exec(text)!;
  const [written, month, day, hour, minute, second] = parts
    .slice(1)
    .map((part) => Number(part ?? 0));
  const year = text.endsWith("BC") ? 1 - written! : written!;
  // The calendar repeats after 400 years, and `Date` covers fewer years than PostgreSQL.
  const cycles = Math.floor(year / 400) - 5;
  const ms = Date.UTC(year - 400 * cycles, month! - 1, day, hour, minute, second);
  return (
    BigInt(cycles) * 146_097n * DAY_US +
    BigInt(ms) * 1_000n +
    BigInt((parts[7] ?? "").padEnd(6, "0"))
  );
}
