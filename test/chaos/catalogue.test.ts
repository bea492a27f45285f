import { describe, expect, it } from "vitest";
import { Prng } from "../../src/core/base/prng.ts";
import { FAULTS, faultsNamed } from "../../tools/chaos/faults/catalogue.ts";
import { scheduleOf } from "../../tools/chaos/schedule.ts";

describe("the catalogue of faults", () => {
  it("has each name once, and none that is a group", () => {
    const names = FAULTS.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    expect(names.filter((name) => FAULTS.some(({ group }) => group === name))).toEqual([]);
  });

  it("ends a round with the lasting faults", () => {
    const schedule = scheduleOf(FAULTS, new Prng(1));
    const names = FAULTS.map(() => schedule.next().value.name);
    expect(names.slice(-2)).toEqual(["overload", "slow-broker"]);
  });

  it("is chosen from by names and groups", () => {
    const { kinds, unknown } = faultsNamed(["clock", "pause", "earthquake"]);
    expect(kinds.map(({ name }) => name)).toEqual(["pause", "clock-offset"]);
    expect(unknown).toEqual(["earthquake"]);
  });
});
