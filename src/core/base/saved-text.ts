/** Text files as editors and shells save them. Windows PowerShell's `>` writes UTF-16. */

/** Decodes UTF-8 or UTF-16, and drops a byte order mark. */
export function savedText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/** Without a byte order mark, the zero half of a first Latin character reveals UTF-16. */
function encodingOf(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (bytes.length % 2 !== 0) return "utf-8";
  if (first === 0xff || second === 0) return "utf-16le";
  return first === 0xfe || first === 0 ? "utf-16be" : "utf-8";
}

/**
 * The only line of a file that is not blank, such as a password. Its spaces are kept. Undefined if
 * there are several, and empty if there is none.
 */
export function onlyLine(text: string): string | undefined {
  const lines = text.split(/[\r\n]+/).filter((line) => line.trim() !== "");
  return lines.length > 1 ? undefined : (lines[0] ?? "");
}
