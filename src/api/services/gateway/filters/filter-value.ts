/** Turns a record's text into the variable `value` of a filter. Integers become CEL's `int`, with every digit. */
import { parse, parseNumberAndBigInt } from "lossless-json";

/** A number that `JSON.parse` may round, or a double that it may make look like an integer. */
const AMBIGUOUS = /(?:^|[:,[])\s*-?(?:[\d.]{16}|\d+\.0+\b|[\d.]+[eE])/;
const EXACT = {
  parseNumber: parseNumberAndBigInt,
  onDuplicateKey: ({ newValue }: { readonly newValue: unknown }) => newValue,
};

/** Text that is not JSON stays text. */
export function filterValue(text: string): unknown {
  try {
    return AMBIGUOUS.test(text) ? parse(text, null, EXACT) : withIntegers(JSON.parse(text));
  } catch {
    return text;
  }
}

function withIntegers(value: unknown): unknown {
  if (typeof value === "number") return Number.isInteger(value) ? BigInt(value) : value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withIntegers);
  const members = value as Record<string, unknown>;
  // The property exists, so this sets no prototype even if its name is `__proto__`.
  for (const name in members) members[name] = withIntegers(members[name]);
  return members;
}
