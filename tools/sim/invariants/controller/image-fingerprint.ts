/** A metadata image as text. Equal images give equal text, whatever the order of their maps. */
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";

export function imageFingerprint(image: MetadataImage): string {
  let text = "";
  for (const [name, value] of Object.entries(image)) text += `${name}:${partFingerprint(value)},`;
  return text;
}

function partFingerprint(part: unknown): string {
  if (typeof part !== "object" || part === null) return String(part);
  // Where the quorum runs alone there is nothing else.
  return part instanceof Map && part.size === 0 ? "[]" : JSON.stringify(part, sorted);
}

function sorted(_key: string, value: unknown): unknown {
  if (!(value instanceof Map)) return value;
  // A snapshot adds a topic's optional fields in another order than the log did.
  return byKey([...value]).map(([key, item]) => [
    key,
    item?.constructor === Object ? Object.fromEntries(byKey(Object.entries(item))) : item,
  ]);
}

function byKey(entries: [unknown, unknown][]): [unknown, unknown][] {
  return entries.sort(([left], [right]) => (String(left) < String(right) ? -1 : 1));
}
