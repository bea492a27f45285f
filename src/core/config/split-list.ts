// The SDK needs this function, and would load every table of keys with `definitions.ts`.

/** A list value's elements; empty ones are left out. */
export function splitList(value: string): readonly string[] {
  return value
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}
