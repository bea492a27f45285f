import { expect, it } from "vitest";
import { listedNames, withLeftOut } from "../../../../src/connect/source/core/listed-columns.ts";

/** A column's number is its place, and `-` is one that was dropped. */
const columns = (text: string) =>
  text.split(" ").flatMap((name, at) => (name === "-" ? [] : { name, number: at + 1 }));

it.each([
  // What happened, the table at the snapshot and now, the file, the change, and the columns that are copied.
  // The snapshot left out the columns whose names begin with s.
  ["nothing", "id a s", "id a s", "id a", "id a s", "id a"],
  ["a column is replaced", "id a s", "id - s a", "id a", "id s a", "id a"],
  ["before it is swapped", "id a s", "id old a", "id a", "id a s", "id a"],
  ["after it is swapped", "id a s", "id old a", "id a", "id old a", "id a"],
  ["a column is missing for a while", "id a", "id - a", "id a", "id b", undefined],
  ["before a rename", "id a s", "id b s", "id b", "id a s", "id a"],
  ["after a rename", "id a s", "id b s", "id b", "id b s", "id b"],
  ["between two renames of it", "id a", "id c", "id c", "id b", undefined],
  ["between the renames of two", "id a b", "id c d", "id c d", "id c b", "id c b"],
  ["before a column is added", "id a", "id b c", "id b c", "id b", "id b"],
  ["before it takes a secret's name", "id s a", "id - s", "id s", "id s a", "id a"],
  ["after it takes a secret's name", "id s a", "id - s", "id s", "id s", "id s"],
  ["it exchanges names with a secret", "id a s", "id s a", "id s", "id s a", undefined],
  ["a secret takes its name", "id a s", "id b a", "id b", "id b a", "id b"],
  ["a new column takes a secret's name", "id s", "id - s", "id s", "id s", undefined],
  ["the file removes a column", "id a", "id a", "id", "id a", "id"],
  ["the file exchanges a column", "id a s", "id a s", "id s", "id a s", "id s"],
  ["the file exchanges a dropped column", "id a", "id - b", "id b", "id a", "id"],
])("%s", (_, before, now, file, change, expected) => {
  const atSnapshot = columns(before);
  const copied = before.split(" ").filter((name) => !name.startsWith("s"));
  const known = withLeftOut({ atSnapshot, leftOut: [] }, atSnapshot, copied);
  const lists = { ...known, now: columns(now), file: file.split(" ") };
  expect(listedNames(change.split(" "), lists)?.join(" ")).toBe(expected);
});
