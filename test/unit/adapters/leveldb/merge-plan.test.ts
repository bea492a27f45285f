import { expect, test } from "vitest";
import type { Table } from "../../../../src/adapters/leveldb/level-manifest.ts";
import { planMerges } from "../../../../src/adapters/leveldb/merge-plan.ts";
import { batchKey } from "../../../../src/server/storage/segments/keys.ts";

function table(number: number, sizeBytes = 200, level = 1): Table {
  const key = Buffer.concat([batchKey(number)], 16);
  return { level, number, sizeBytes, smallest: key, largest: key };
}

test.each([200, 5_000, 70_000, 600_000])(
  "tables of %i bytes stay few, and are rarely copied",
  (bytes) => {
    let tables: Table[] = [];
    let copiedBytes = 0;
    const count = Math.min(6_000, 60e6 / bytes);
    for (let number = 0; number < count; number++) {
      tables.push(table(number, bytes));
      for (const group of planMerges(tables, 32)) {
        const sizeBytes = group.reduce((sum, each) => sum + each.sizeBytes, 0);
        copiedBytes += sizeBytes;
        tables = [...tables.filter((each) => !group.includes(each)), { ...group[0]!, sizeBytes }];
      }
      expect(tables.length).toBeLessThan(24 + (number * bytes) / 2 ** 20);
    }
    expect(copiedBytes / (count * bytes)).toBeLessThan(8);
  },
);

test("a group has one level above 0, and spans no other table", () => {
  const tables = Array.from({ length: 40 }, (_, at) =>
    table(at, at === 10 ? 2e6 : 200, at === 20 ? 2 : at < 36 ? 1 : 0),
  );
  const plan = planMerges(tables.toReversed(), 100, ({ number }) => number === 30);
  expect(plan.map((group) => `${group[0]!.number}-${group.at(-1)!.number}`)).toEqual([
    "0-9",
    "11-19",
    "21-29",
    "31-35",
  ]);
});
