/** Writes columns as Parquet. A column has a type only if that holds each of its values exactly, and is text otherwise. */
import { parquetWriteBuffer, type SchemaElement } from "hyparquet-writer";
import { decimalOf, fitsFloat, isNumber, plainText } from "../core/json-values.ts";
import { COLUMNS_MAX, type FileColumn } from "./columns.ts";

interface Kind {
  readonly element: Omit<SchemaElement, "name">;
  /** Undefined if the value does not fit. */
  readonly read: (json: string) => unknown;
}

const DAY_MS = 86_400_000;
/** The most digits of a decimal that readers take. */
const PRECISION_MAX = 38;

const FAMILIES = Object.entries({
  bool: /^bool/,
  exact: /^(?:int\d|numeric)/,
  float: /^float/,
  time: /^(?:date|timestamp)/,
});

const text = (read: Kind["read"]): Kind => ({
  element: { type: "BYTE_ARRAY", converted_type: "UTF8" },
  read,
});
const TEXT = text(plainText);
const JSON_TEXT = text((json) => json);

const BOOLEAN: Kind = {
  element: { type: "BOOLEAN" },
  read: (json) => (json === "true" ? true : json === "false" ? false : undefined),
};

const INTEGER: Kind = {
  element: { type: "INT64" },
  read: (json) => {
    const value = /^(?:0|-?[1-9]\d{0,18})$/.test(json) ? BigInt(json) : undefined;
    return value !== undefined && BigInt.asIntN(64, value) === value ? value : undefined;
  },
};

/** A reader turns the column into doubles if another file has a fraction in it. */
const SAFE_INTEGER: Kind = {
  ...INTEGER,
  read: (json) => (Number.isSafeInteger(Number(json)) ? INTEGER.read(json) : undefined),
};

const double = (fits: (json: string) => boolean): Kind => ({
  element: { type: "DOUBLE" },
  read: (json) => (fits(json) ? Number(plainText(json)) : undefined),
});
const NUMBER = double((json) => isNumber(json) && !/^-?\d{16,}$/.test(json) && fitsFloat(json, 64));
const FLOAT = double((json) => fitsFloat(plainText(json), 64));

/** `Date.parse` takes 30 February for a day in March. */
function msOf(day: string, clock = "00:00:00"): number | undefined {
  const ms = Date.parse(`${day}T${clock}Z`);
  return new Date(ms).getUTCDate() === Number(day.slice(8)) ? ms : undefined;
}

const DATE: Kind = {
  element: { type: "INT32", converted_type: "DATE" },
  read: (json) => {
    const ms = /^"\d{4}-\d\d-\d\d"$/.test(json) ? msOf(json.slice(1, -1)) : undefined;
    return ms === undefined ? undefined : ms / DAY_MS;
  },
};

const timestamp = (isAdjustedToUTC: boolean): Kind => ({
  element: { type: "INT64", logical_type: { type: "TIMESTAMP", isAdjustedToUTC, unit: "MICROS" } },
  read: (json) => {
    const [, day, clock, fraction = "", zone] =
      /^"(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)(?:\.(\d{1,6}))?(Z?)"$/.exec(json) ?? [];
    const ms = day && (zone === "Z") === isAdjustedToUTC ? msOf(day, clock) : undefined;
    return ms === undefined ? undefined : BigInt(ms) * 1_000n + BigInt(fraction.padEnd(6, "0"));
  },
});

const decimal = (precision: number, scale: number): Kind => ({
  element: {
    ...(precision <= 18 ? { type: "INT64" } : { type: "FIXED_LEN_BYTE_ARRAY", type_length: 16 }),
    converted_type: "DECIMAL",
    precision,
    scale,
  },
  read: (json) => {
    const plain = plainText(json);
    const { digits = "", exponent = Number.NaN } = decimalOf(plain) ?? {};
    const zeros = exponent + scale;
    if (!(zeros >= 0 && digits.length + zeros <= precision)) return undefined;
    return BigInt(digits + "0".repeat(zeros)) * (plain[0] === "-" ? -1n : 1n);
  },
});

/** The kinds to try, in order. */
function kindsOf(type: string | undefined): Kind[] {
  if (type === undefined) return [BOOLEAN, SAFE_INTEGER, NUMBER];
  if (type.endsWith("[]")) return [];
  const [name = "", precision, scale] = type.split(/[(,)]/);
  if (name === "numeric" && Number(precision) <= PRECISION_MAX)
    return [decimal(+precision!, +scale!)];
  if (name.startsWith("timestamp")) return [timestamp(name === "timestamptz")];
  if (name.startsWith("json")) return [JSON_TEXT];
  if (name.startsWith("float")) return [FLOAT];
  if (name.startsWith("int") && name !== "interval") return [INTEGER];
  return name === "bool" ? [BOOLEAN] : name === "date" ? [DATE] : [];
}

function convert({ read }: Kind, values: FileColumn["values"]): unknown[] | undefined {
  const data: unknown[] = [];
  for (const json of values) {
    const value = json === undefined || json === "null" ? null : read(json);
    if (value === undefined) return undefined;
    data.push(value);
  }
  return data;
}

/** A reader of several files finds a common type only within a family, or if one of them is text. */
export function keepReadable(columns: readonly FileColumn[], families: Map<string, string>): void {
  for (const column of columns) {
    const family = FAMILIES.find(([, types]) => types.test(column.type ?? ""))?.[0];
    if (family === undefined) continue;
    if (!families.has(column.name) && families.size < COLUMNS_MAX)
      families.set(column.name, family);
    if (families.get(column.name) !== family) column.type = "text";
  }
}

export function parquetOf(columns: readonly FileColumn[]): Uint8Array {
  const schema: SchemaElement[] = [];
  const columnData: { name: string; data: unknown[]; statistics: boolean }[] = [];
  for (const { name, type, values } of columns) {
    // Nulls alone show no type, and a wrong one would change the type that readers find for all files.
    if (type === undefined && values.every((json) => json === undefined || json === "null"))
      continue;
    for (const kind of [...kindsOf(type), TEXT]) {
      const data = convert(kind, values);
      if (data === undefined) continue;
      schema.push({ name, repetition_type: "OPTIONAL", ...kind.element });
      // Comparing JSON would cost more than encoding it, and no query gains from its bounds.
      columnData.push({ name, data, statistics: kind !== JSON_TEXT });
      break;
    }
  }
  schema.unshift({ name: "root", num_children: schema.length });
  const options = { rowGroupSize: 100_000, createdBy: "ottla" };
  return new Uint8Array(parquetWriteBuffer({ columnData, schema, ...options }));
}
