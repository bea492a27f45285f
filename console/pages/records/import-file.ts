/** Cuts a file into the parts that an import sends. The broker checks what the lines contain. */

/** `lines` makes each line the value of a record. */
export type Input = "json" | "lines";

const PART_COUNT = 1000;
const PART_LENGTH = 512 * 1024;

/** Each line of the file as a line of a dump. Empty lines stay, so that the numbers are the file's. */
export function dumpLinesOf(bytes: ArrayBuffer, input: Input): string[] {
  const text = textOf(bytes);
  const lines = text.split(text.includes("\n") ? /\r*\n/ : "\r");
  if (lines.at(-1) === "") lines.pop();
  if (input === "json") return lines;
  // Files that were concatenated have byte order marks inside.
  const values = lines.map((line) => line.replace(/^\ufeff+/, ""));
  return values.map((value) => value && JSON.stringify({ value }));
}

function textOf(bytes: ArrayBuffer): string {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    // Latin text in UTF-16 is valid UTF-8, with a zero after each letter.
    if (!text.includes("\0")) return text;
  } catch {
    // The error below says what to do.
  }
  throw new Error("The file is not UTF-8 text. Save it as UTF-8, or use the command.");
}

/** The index after the last line of the part that starts at `from`. */
export function partEnd(lines: readonly string[], from: number): number {
  const last = Math.min(lines.length, from + PART_COUNT);
  let length = 0;
  for (let at = from; at < last; at++) {
    length += (lines[at] as string).length;
    if (length > PART_LENGTH && at > from) return at;
  }
  return last;
}
