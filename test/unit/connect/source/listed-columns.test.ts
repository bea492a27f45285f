import { expect, it } from "vitest";
import { listedNames } from "../../../../src/connect/source/core/listed-columns.ts";
import { Prng } from "../../../../src/core/base/prng.ts";

it("finds exactly the listed columns in every change around a few migrations, or none", () => {
  const counts = { found: 0, unclear: 0 };
  for (let seed = 1; seed <= 3_000; seed++) {
    const random = new Prng(seed);
    const pick = <Item>(items: Item[]) => items[random.below(items.length)]!;
    const now = [..."abcde"].map((name, at) => ({ name, number: at + 1, isInStream: true }));
    const live = () => now.filter(({ isInStream }) => isInStream);
    const listed = now.filter(({ number }) => number === 1 || random.below(2) === 0);
    const layout = { numbers: [1, 2, 3, 4, 5], listed: structuredClone(listed) };
    const freeName = () =>
      pick([..."abcdefghi"].filter((name) => live().every((each) => each.name !== name)));
    const changes = [structuredClone(live())];
    const renamed = new Set<number>();
    let hasDrop = false;
    for (let step = 0; step < 4; step++) {
      const column = pick(live());
      const kind = random.below(3);
      if (kind === 0) now.push({ name: freeName(), number: now.length + 1, isInStream: true });
      else if (kind === 1 && !listed.includes(column)) {
        Object.assign(column, { name: "dropped", isInStream: false });
        hasDrop = true;
      } else if (!renamed.has(column.number)) {
        column.name = freeName();
        renamed.add(column.number);
      }
      changes.push(structuredClone(live()));
    }
    const file = listed.map(({ name }) => name);
    for (const columns of changes) {
      const found = listedNames(
        columns.map(({ name }) => name),
        { file, now, layout },
      );
      counts[found === undefined ? "unclear" : "found"]++;
      if (found === undefined && hasDrop) continue;
      expect(found, `seed ${seed}`).toEqual(
        listed.map(({ number }) => columns.find((each) => each.number === number)!.name),
      );
    }
  }
  expect(counts.unclear).toBeGreaterThan(0);
  expect(counts.unclear).toBeLessThan(counts.found / 20);
});
