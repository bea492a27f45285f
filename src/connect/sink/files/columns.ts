/** The columns of a file, which are the same in both formats, and the format of JSON lines. */
import { isUtf8 } from "node:buffer";
import type { RawRecord } from "../../../client/index.ts";
import type { Entry } from "../target.ts";

/** It names the folders, so readers add it as a column. */
export const DATE_COLUMN = "record_date";
/** A file takes memory for each row of each column, and some records use their fields as a map. */
const CELLS_MAX = 4_000_000;
export const COLUMNS_MAX = 1_000;
const YEAR_10000_MS = 253_402_300_800_000;

export interface FileColumn {
  readonly name: string;
  /** As in the header of types. Undefined if the records have none, or differ. */
  type: string | undefined;
  /** As JSON. A hole is an absent field. */
  readonly values: (string | undefined)[];
}

/** A record without a usable timestamp counts as written in 1970. */
export function timeOf({ timestamp }: RawRecord): number {
  return timestamp >= 0 && timestamp < YEAR_10000_MS ? timestamp : 0;
}

/** `_value` takes a value that is no object, and the fields that can have no column of their own. */
export function columnsOf(entries: readonly Entry[]): FileColumn[] {
  const column = (name: string, type: string, of: (entry: Entry) => string): FileColumn => ({
    name,
    type,
    values: entries.map(of),
  });
  const rest = column("_value", "json", ({ fields, value }) => (fields ? "null" : `${value}`));
  let last: { headers: RawRecord["headers"]; json: string } = { headers: [], json: "[]" };
  const own = [
    column("_partition", "int4", ({ raw }) => `${raw.partition}`),
    column("_offset", "int8", ({ raw }) => `${raw.offset}`),
    column("_timestamp", "timestamptz", ({ raw }) => `"${new Date(timeOf(raw)).toISOString()}"`),
    column("_key", "text", ({ key }) => JSON.stringify(key ?? null)),
    column("_key_base64", "text", ({ key, raw }) =>
      key === undefined && raw.key !== null ? `"${raw.key.toString("base64")}"` : "null",
    ),
    column("_headers", "json", ({ raw: { headers } }) => {
      // Neighbours mostly have the same headers, and then share one text.
      const isSame =
        headers.length === last.headers.length &&
        headers.every(
          ({ key, value }, at) =>
            key === last.headers[at]!.key && value && last.headers[at]!.value?.equals(value),
        );
      if (!isSame) last = { headers, json: JSON.stringify(headers.map(printHeader)) };
      return last.json;
    }),
    column("_deleted", "bool", ({ value }) => `${value === null}`),
    rest,
  ];
  // Readers ignore the case of names, so the spellings of a field share a column, unless one record has both.
  const taken = new Set([DATE_COLUMN, "", ...own.map(({ name }) => name)]);
  const most = Math.min(COLUMNS_MAX, CELLS_MAX / entries.length);
  const byName = new Map<string, FileColumn>();
  for (const [row, { fields, types }] of entries.entries()) {
    const others: string[] = [];
    for (const [index, name] of fields?.names.entries() ?? []) {
      const [value, type] = [fields!.values[index]!, types?.get(name)];
      const folded = name.toLowerCase();
      let found = byName.get(folded);
      if (!found && byName.size < most && !taken.has(folded) && !name.includes("\0")) {
        found = { name, type, values: new Array(entries.length) };
        byName.set(folded, found);
      }
      if (found === undefined || found.values[row] !== undefined)
        others.push(`${JSON.stringify(name)}:${value}`);
      else {
        found.values[row] = value;
        if (found.type !== type) found.type = undefined;
      }
    }
    if (others.length > 0) rest.values[row] = `{${others}}`;
  }
  return [...own, ...byName.values()];
}

function printHeader({ key, value }: RawRecord["headers"][number]): object {
  if (value === null || isUtf8(value)) return { key, value: value?.toString() ?? null };
  return { key, base64: value.toString("base64") };
}

export function jsonLinesOf(columns: readonly FileColumn[]): Uint8Array {
  const labels = columns.map(({ name }, at) => `${at === 0 ? "{" : ","}${JSON.stringify(name)}:`);
  const lines = columns[0]!.values.map((_, row) => {
    let line = "";
    for (const [at, { values }] of columns.entries())
      if (values[row] !== undefined) line += labels[at] + values[row];
    // In valid JSON, a line break is only ever white space.
    return `${line.replace(/[\r\n]/g, " ")}}\n`;
  });
  return Buffer.from(lines.join(""));
}
