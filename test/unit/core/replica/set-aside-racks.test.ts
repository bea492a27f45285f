import { expect, test } from "vitest";
import { dispensable } from "../../../../src/core/model/set-aside.ts";

test.each([
  ["no racks", "---", [3]],
  ["three racks", "abc", [3]],
  ["another replica in its rack", "abb", [3]],
  ["the only other rack", "aab", []],
])("with %s, these slow brokers may leave the ISR", (_, racks, expected) => {
  const rackOf = (id) => (racks[id - 1] === "-" ? null : racks[id - 1]);
  expect([...dispensable(new Set([3]), [1, 2, 3], rackOf)]).toEqual(expected);
  expect([...dispensable(new Set([3]), [1, 2], rackOf)]).toEqual(expected);
});
