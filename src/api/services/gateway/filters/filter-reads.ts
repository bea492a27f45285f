/** Leaves out the parts of a record that a filter does not read. Checking JSON costs less than copying and parsing it. */
import { memberIn, scanJsonAtOnce } from "../../../../core/base/json-scan.ts";

/** Bytes stand for their text in UTF-8. */
export type FilterText = string | Buffer | null;

/** Below this length a cut saves nothing, and above that one it would hold the event loop. */
const CUT_LENGTHS = { least: 96, most: 1024 * 1024 };

/** The parts of a record that a filter may read. */
export function partsReadBy(
  filter: string,
): Readonly<Record<"key" | "value" | "headers", boolean>> {
  return {
    key: filter.includes("key"),
    value: /value|text/.test(filter),
    headers: filter.includes("headers"),
  };
}

export function textOf(text: FilterText): string | null {
  return text === null || typeof text === "string" ? text : text.toString();
}

/** A JSON object keeps only the members with these names, as they were written. Other text stays as it is. */
export function withOnly(names: readonly string[] | undefined, text: string | null): string | null {
  if (names === undefined || text === null || !text.startsWith("{")) return text;
  if (text.length < CUT_LENGTHS.least || text.length > CUT_LENGTHS.most) return text;
  const { bounds, errorAt } = scanJsonAtOnce(text, Number.POSITIVE_INFINITY);
  if (errorAt !== undefined) return text;
  let members = "";
  for (const name of names) {
    const member = memberIn(text, bounds, name);
    if (member !== undefined) members += `${members === "" ? "" : ","}"${name}":${member}`;
  }
  return `{${members}}`;
}
