/** Reads S3's XML. Its elements hold either text or other elements, and never one of their own name. */

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/** The raw contents of each complete element of that name. */
export function elementsOf(xml: string, name: string): string[] {
  const contents: string[] = [];
  const opening = new RegExp(`<${name}(?:\\s[^<>]*)?(?<!/)>`, "g");
  while (opening.exec(xml) !== null) {
    const end = xml.indexOf(`</${name}>`, opening.lastIndex);
    if (end < 0) break;
    contents.push(xml.slice(opening.lastIndex, end));
    opening.lastIndex = end;
  }
  return contents;
}

/** The text of the first element of that name. */
export function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replace(/&(#x[\da-f]{1,5}|#\d{1,6}|\w+);/gi, (whole, entity) =>
    entity.startsWith("#")
      ? String.fromCodePoint(Number(entity.slice(1).replace(/^x/i, "0x")))
      : (ENTITIES[entity] ?? whole),
  );
}
