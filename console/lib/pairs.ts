/** Reads one `name=value` per line. A line without "=" has a null value. */
export function parsePairs(text: string): (readonly [string, string | null])[] {
  return text
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map((line) => {
      const at = line.indexOf("=");
      return at < 0 ? [line.trim(), null] : [line.slice(0, at).trim(), line.slice(at + 1)];
    });
}
