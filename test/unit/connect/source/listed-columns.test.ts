import { expect, it } from "vitest";
import { listedNames } from "../../../../src/connect/source/core/listed-columns.ts";
import { Prng } from "../../../../src/core/base/prng.ts";

/** `-` is a dropped column, and `g` a generated one that changes leave out. */
const layoutOf = (text: string) =>
  text.split(" ").map((name) => (name === "-" ? null : { name, isSent: name !== "g" }));

it.each([
  // What happened, the snapshot's table and list, today's table and list, the change, and its copied and doubtful columns.
  ["nothing", "id a s", "id a", "id a s", "id a", "id a s", "id a"],
  ["a column is replaced", "id a s", "id a", "id - s a", "id a", "id s a", "id a"],
  ["a column is swapped", "id a", "id a", "id old a", "id a", "id old a", "id a"],
  ["a column is missing for a while", "id a", "id a", "id - a", "id a", "id", "id"],
  ["before a rename", "id a s", "id a", "id b s", "id b", "id a s", "id a"],
  ["after a rename", "id a s", "id a", "id b s", "id b", "id b s", "id b"],
  ["between two renames of it", "id a", "id a", "id c", "id c", "id b", "id b"],
  ["between the renames of two", "id a b", "id a b", "id c d", "id c d", "id c b", "id c b"],
  ["between a drop and an addition", "id a", "id a", "id - c", "id c", "id", "id"],
  ["before it takes a secret's name", "id s a", "id a", "id - s", "id s", "id s a", "id a"],
  ["after it takes a secret's name", "id s a", "id a", "id - s", "id s", "id s", "id s"],
  ["it exchanges names with a secret", "id a s", "id a", "id s a", "id s", "id s a", "id s"],
  ["a new column takes a secret's name", "id s", "id", "id - s", "id s", "id s", "id"],
  ["a secret is hashed and renamed", "id s", "id", "id h", "id h", "id s", "id"],
  ["before two pass a name on", "id a n", "id a n", "id o a", "id o a", "id a n", "id a n"],
  ["after two pass a name on", "id a n", "id a n", "id o a", "id o a", "id o a", "id o a"],
  ["between a drop and a rename", "id a n", "id a n", "id - a", "id a", "id n", "id n"],
  ["a secret has its old name", "id a", "id a", "id b a", "id b", "id t a", "id t"],
  ["a new column has its old name", "id a s", "id a", "id s - a", "id s a", "id a s", "id a"],
  [
    "before a drop, a rename and an addition",
    "id s a",
    "id a",
    "id - b n",
    "id b",
    "id s a",
    "id a",
  ],
  ["after those", "id s a", "id a", "id - b n", "id b", "id b n", "id b"],
  ["a third name among those", "id s a", "id a", "id - b n", "id b", "id t n", "id ?b"],
  ["a secret still has its new name", "id s a x", "id a", "id - s -", "id s", "id s t", "id ?s"],
  ["a passing secret has its new name", "id x a", "id a", "id - s -", "id s", "id t s", "id ?s"],
  ["an unlisted rename before those", "id s a", "id a", "id - b n", "id b", "id u a", "id a"],
  ["before a swap and an addition", "id a n", "id a n", "id - a x", "id a", "id a n", "id a n"],
  ["after a swap and an addition", "id a n", "id a n", "id - a x", "id a", "id a x", "id a"],
  ["both names among those", "id s a", "id a", "id - s a", "id s", "id s a", "id ?s"],
  ["a generated column comes first", "id g a s", "id a", "id g b s", "id b", "id a s", "id a"],
  ["it has become a plain one", "id g a", "id a", "id s a", "id a", "id s a", "id a"],
  ["the file removes a column", "id a", "id a", "id a", "id", "id a", "id"],
  ["the file exchanges a column", "id a b", "id a", "id a b", "id b", "id a b", "id"],
  ["the file drops its list", "id a s", "id a", "id a - g", undefined, "id a s", "id a"],
  ["the file gets a list", "id a", undefined, "id a s", "id a", "id a s", "id a"],
  ["it gets a list after a rename", "id a", undefined, "id b", "id b", "id a", "id a"],
  ["it gets a list before a column exists", "id", undefined, "id b", "id b", "id", "id"],
  ["it gets a list after a column exists", "id", undefined, "id b", "id b", "id b", "id b"],
  ["there is no list", "id a", undefined, "id b", undefined, "id a", "id a"],
])("%s", (_, before, names, now, file, change, expected) => {
  const copied = { layout: layoutOf(before), names: names?.split(" ") };
  const lists = { copied, now: layoutOf(now), file: file?.split(" ") };
  const found = listedNames(change.split(" "), lists);
  expect([...found.names, ...found.doubtful.map((name) => `?${name}`)].join(" ")).toBe(expected);
});

it("names the listed columns that a change lacks", () => {
  const copied = { layout: layoutOf("id a s"), names: ["id", "a"] };
  const lists = { copied, now: layoutOf("id b s a"), file: ["id", "b", "s", "a"] };
  expect(listedNames(["id", "a", "s"], lists).lacking).toEqual(["s", "a"]);
});

it("copies exactly the listed columns through any renames and additions, or any renames and one drop", () => {
  const prng = new Prng(1);
  for (let run = 0; run < 2_000; run++) {
    const layouts = [layoutOf("a b c d")];
    const listed = prng.shuffle([0, 1, 2, 3]).slice(0, 3);
    const dropped = prng.chance(1, 2) ? listed.pop() : undefined;
    for (let step = 0; step < 8; step++) {
      const next = [...layouts.at(-1)!];
      const name = prng.pick(
        [..."abcdefghijklmn"].filter((free) => next.every((each) => each?.name !== free)),
      );
      const at = prng.between(0, next.length - (dropped === undefined ? 0 : 1));
      if (step === 4 && dropped !== undefined) next[dropped] = null;
      else if (next[at] !== null) next[at] = { name, isSent: true };
      layouts.push(next);
    }
    const namesIn = (layout: (typeof layouts)[0]) => listed.map((at) => layout[at]!.name);
    const [first, now] = [layouts[0]!, layouts.at(-1)!];
    const lists = { copied: { layout: first, names: namesIn(first) }, now, file: namesIn(now) };
    for (const layout of layouts) {
      const described = layout.flatMap((each) => each?.name ?? []);
      expect(listedNames(described, lists)).toEqual({
        names: namesIn(layout),
        lacking: [],
        doubtful: [],
      });
    }
  }
});
