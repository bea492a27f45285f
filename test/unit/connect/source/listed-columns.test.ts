import { expect, it } from "vitest";
import { listedNames } from "../../../../src/connect/source/core/listed-columns.ts";

/** A column's number is its place, and `-` is one that was dropped or left out. `*` says that the file had no list. */
const columns = (text: string) =>
  text.split(" ").flatMap((name, at) => (/[-*]/.test(name) ? [] : { name, number: at + 1 }));

it.each([
  // What happened, the snapshot's columns, the table's now, the file's, the change's, and those that are copied.
  ["nothing", "id a", "id a s", "id a", "id a s", "id a"],
  ["a column is replaced", "id a", "id - s a", "id a", "id s a", "id a"],
  ["a column is swapped", "id a", "id old a", "id a", "id old a", "id a"],
  ["a column is missing for a while", "id a", "id - a", "id a", "id b", undefined],
  ["before a rename", "id a", "id b s", "id b", "id a s", "id a"],
  ["after a rename", "id a", "id b s", "id b", "id b s", "id b"],
  ["between two renames of it", "id a", "id c", "id c", "id b", undefined],
  ["between the renames of two", "id a b", "id c d", "id c d", "id c b", "id c b"],
  ["between a drop and an addition", "id a", "id - c", "id c", "id", "id"],
  ["before it takes a secret's name", "id - a", "id - s", "id s", "id s a", undefined],
  ["after it takes a secret's name", "id - a", "id - s", "id s", "id s", "id s"],
  ["it exchanges names with a secret", "id a", "id s a", "id s", "id s a", undefined],
  ["a new column takes a secret's name", "id", "id - s", "id s", "id s", "id"],
  ["a secret is hashed and renamed", "id", "id hash", "id hash", "id s", "id"],
  ["two listed columns pass a name on", "id a new", "id old a", "id old a", "id old a", "id old a"],
  ["between a drop and a rename", "id a new", "id - a", "id a", "id new", "id new"],
  ["a secret has its old name for a while", "id a", "id b -", "id b", "id b a", undefined],
  ["the file removes a column", "id a", "id a", "id", "id a", "id"],
  ["the file exchanges a column", "id a", "id a b", "id b", "id a b", "id"],
  ["a secret takes a name that leaves the file", "id a", "id - a c", "id c", "id a c", "id"],
  ["the file removes one and renames one", "id a b", "id a c", "id c", "id a c", "id c"],
  ["the file drops its list", "id a", "id a - g", undefined, "id a s", "id a"],
  ["the file gets a list", "id a *", "id a s", "id a", "id a s", "id a"],
  ["it gets a list after a rename", "id a *", "id b", "id b", "id a", "id a"],
  ["it gets a list before a column exists", "id *", "id b", "id b", "id", "id"],
  ["it gets a list after a column exists", "id *", "id b", "id b", "id b", "id b"],
  ["there is no list", "id a *", "id b", undefined, "id a", "id a"],
])("%s", (_, before, now, file, change, expected) => {
  const copied = { columns: columns(before), isAll: before.endsWith("*") };
  const lists = { copied, now: columns(now), file: file?.split(" ") };
  expect(listedNames(change.split(" "), lists)?.join(" ")).toBe(expected);
});
