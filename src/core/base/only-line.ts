/**
 * The only line of a file that is not blank, such as a password. Its spaces are kept. Undefined if
 * there are several, and empty if there is none.
 */
export function onlyLine(text: string): string | undefined {
  const lines = text.split(/[\r\n]+/).filter((line) => line.trim() !== "");
  return lines.length > 1 ? undefined : (lines[0] ?? "");
}
