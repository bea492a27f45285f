import { expect, it } from "vitest";
import { factsOf } from "../../../src/connect/source/survey.ts";

it("gives a source another fact after each unclean election, whichever partition has the highest epoch", () => {
  const factsAfter = (...epochs: (number | undefined)[]) => {
    const partitions = epochs.map((lossEpoch) => ({ lossEpoch }));
    const survey = { server: {}, topics: [{ id: "id", name: "t", partitions }] };
    const table = { oid: 1, columns: [], parts: [] };
    const given = [{ format: "row" }, { topic: "t" }, table, survey];
    return [...factsOf(...(given as unknown as Parameters<typeof factsOf>)).keys()].join();
  };
  const steps = [
    [undefined, undefined],
    [2, undefined],
    [2, 0],
    [2, 2],
  ];
  expect(new Set(steps.map((epochs) => factsAfter(...epochs))).size).toBe(4);
});
