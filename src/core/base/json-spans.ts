/**
 * Finds the source text of the parts of a JSON value. `JSON.parse` rounds numbers and reorders
 * keys, so a record's value is cut out of the request instead of being printed again. The text must
 * be valid JSON.
 */

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/** The elements of a list, or the names and values of an object in turn, as they are written. */
export function partsOf(json: string): readonly string[] {
  const parts: string[] = [];
  let depth = 0;
  let start = 0;
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at);
    if (code === QUOTE) at = closingQuote(json, at);
    else if (code === OPEN_LIST || code === OPEN_OBJECT) {
      if (++depth === 1) start = at + 1;
    } else if (code === CLOSE_LIST || code === CLOSE_OBJECT) {
      const last = --depth === 0 ? json.slice(start, at).trim() : "";
      if (last !== "") parts.push(last);
    } else if (depth === 1 && (code === COMMA || code === COLON)) {
      parts.push(json.slice(start, at).trim());
      start = at + 1;
    }
  }
  return parts;
}

/** The value of a member, given the parts of its object. As in `JSON.parse`, the last one counts. */
export function memberOf(parts: readonly string[], name: string): string | undefined {
  for (let at = parts.length - 2; at >= 0; at -= 2) {
    if (nameOf(parts[at] as string) === name) return parts[at + 1];
  }
  return undefined;
}

export function nameOf(written: string): string {
  return written.includes("\\") ? (JSON.parse(written) as string) : written.slice(1, -1);
}

/** The index of the quote that ends the string at `opening`. */
export function closingQuote(json: string, opening: number): number {
  for (let at = json.indexOf('"', opening + 1); at >= 0; at = json.indexOf('"', at + 1)) {
    let before = at - 1;
    while (json.charCodeAt(before) === BACKSLASH) before--;
    if ((at - before) % 2 === 1) return at;
  }
  return json.length;
}
