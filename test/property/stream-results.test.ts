import { expect, it } from "vitest";
import { batchResults } from "../../tools/streams/batch.ts";
import { INPUTS_OF } from "../../tools/streams/case.ts";
import { differenceOf } from "../../tools/streams/compare.ts";
import { randomCase } from "../../tools/streams/generate.ts";
import { checkOnDriver } from "../../tools/streams/on-driver.ts";

const cases = Array.from({ length: 300 }, (_, index) => randomCase(index + 1));

it("random topologies on the test driver give the batch results", async () => {
  for (const given of cases) {
    const replay = `npm run streams -- --from ${given.seed} --seeds 1`;
    expect(await checkOnDriver(given).catch(String), replay).toBeUndefined();
  }
});

it("a seed that draws three nested self-joins gets only two", () => {
  expect(randomCase(11_020).steps.filter(({ kind }) => kind === "streamJoin")).toHaveLength(2);
});

it("the batch computation defines the results of most steps of every kind", () => {
  const steps = cases.flatMap((given) => {
    const expected = batchResults(given);
    return given.steps.map(({ kind, name }) => ({ kind, ...expected.get(name)! }));
  });
  for (const kind of Object.keys(INPUTS_OF)) {
    const own = steps.filter((step) => step.kind === kind);
    const compared = own.filter(
      ({ defined, events }) => defined !== "nothing" && events.length > 0,
    );
    expect(compared.length / own.length, kind).toBeGreaterThan(0.7);
  }
});

it("the comparison notices a missing, a repeated and a changed result", () => {
  const given = cases[0]!;
  const expected = batchResults(given);
  const [first, ...rest] = [...expected].flatMap(([step, { events }]) =>
    events.map((event) => ({ step, ...event })),
  );
  expect(differenceOf(given, expected, [first!, ...rest])).toBeUndefined();
  for (const wrong of [
    [],
    [first!, first!],
    [{ ...first!, value: -1 }],
    [{ ...first!, atMs: -1 }],
  ]) {
    expect(differenceOf(given, expected, [...wrong, ...rest])).toMatch(/^stream0 lacks/);
  }
});
