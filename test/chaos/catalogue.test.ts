import { describe, expect, it } from "vitest";
import { FAULTS, faultsNamed } from "../../tools/chaos/faults/catalogue.ts";

describe("the catalogue of faults", () => {
  it("has each name once, and none that is a group", () => {
    const names = FAULTS.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    expect(names.filter((name) => FAULTS.some(({ group }) => group === name))).toEqual([]);
  });

  it("is chosen from by names and groups", () => {
    const { kinds, unknown } = faultsNamed(["clock", "pause", "earthquake"]);
    expect(kinds.map(({ name }) => name)).toEqual(["pause", "clock-offset"]);
    expect(unknown).toEqual(["earthquake"]);
  });
});
