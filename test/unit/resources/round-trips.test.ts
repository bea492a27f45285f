import { expect, it } from "vitest";
import type { Subject } from "../../../src/resources/core/model.ts";
import { Subjects } from "../../../src/resources/subjects.ts";
import type { Target } from "../../../src/resources/target.ts";
import { together } from "../../../src/resources/together.ts";
import { VirtualTime } from "../../support/virtual-time.ts";

const ROUND_TRIP_MS = 100;

it("compares 80 subjects in the round trips that 10 take one by one", async () => {
  const time = new VirtualTime();
  const ask = () => new Promise((resolve) => time.at(ROUND_TRIP_MS, () => resolve({ version: 1 })));
  const target = { registry: { getVersion: ask, request: ask, lookUp: ask } } as unknown as Target;
  const entries = Array.from(
    { length: 80 },
    (_, index) => ({ name: `s${index}`, schema: '"int"', references: [] }) as unknown as Subject,
  );
  let foundCount = 0;
  void new Subjects(target, entries).read().then(({ size }) => (foundCount = size));
  await time.pass(10 * 3 * ROUND_TRIP_MS);
  expect(foundCount).toBe(80);
});

it("reports the error of the first item, although a later one fails sooner", async () => {
  const read = (delayMs: number) =>
    new Promise((_, reject) => setTimeout(reject, delayMs, new Error(`after ${delayMs}`)));
  await expect(together([20, 0], read)).rejects.toThrow("after 20");
});
