import { expect, it } from "vitest";
import { listedNames } from "../../../../src/connect/source/core/listed-columns.ts";

/** A column's number is its place, and `-` is one that was dropped or is not listed. */
const columns = (text: string) =>
  text.split(" ").flatMap((name, at) => (name === "-" ? [] : { name, number: at + 1 }));

it.each([
  // What happened, the snapshot's columns, the table's now, the file's, the change's, and those that are copied.
  ["nothing", "id a", "id a s", "id a", "id a s", "id a"],
  ["a column is replaced", "id a", "id - s a", "id a", "id s a", "id a"],
  ["a column is swapped", "id a", "id old a", "id a", "id old a", "id a"],
  ["a column is missing for a while", "id a", "id - a", "id a", "id b", undefined],
  ["before a rename", "id a", "id b s", "id b", "id a s", "id a"],
  ["after a rename", "id a", "id b s", "id b", "id b s", "id b"],
  ["between two renames", "id a", "id c", "id c", "id b", undefined],
  ["before it takes a secret's name", "id - a", "id - s", "id s", "id s a", "id a"],
  ["after it takes a secret's name", "id - a", "id - s", "id s", "id s", "id s"],
  ["a secret takes its name", "id a", "id b a", "id b", "id b a", undefined],
  ["a secret's name is listed for a new column", "id", "id - s", "id s", "id s", "id"],
  ["the file removes a column", "id a", "id a", "id", "id a", "id"],
  ["the file exchanges a column", "id a", "id a b", "id b", "id a b", "id"],
])("%s", (_, copied, now, file, change, expected) => {
  const lists = { copied: columns(copied), now: columns(now), file: file.split(" ") };
  expect(listedNames(change.split(" "), lists)?.join(" ")).toBe(expected);
});
