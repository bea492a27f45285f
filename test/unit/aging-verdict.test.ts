import { describe, expect, it } from "vitest";
import { sumRemains } from "../../tools/aging/counts.ts";
import { ROUNDS_PER_YEAR, verdictOf } from "../../tools/aging/verdict.ts";

const BUDGET = { limit: 1_000, tolerance: 5 };

/** Thirty samples, three rounds apart. */
function judged(at: (round: number) => number, budget = BUDGET) {
  return verdictOf(
    Array.from({ length: 30 }, (_, index) => at(3 * index)),
    3,
    budget,
  );
}

describe("the verdict of the aging test", () => {
  it("projects steady growth over a year", () => {
    expect(judged((round) => 100 + round)).toMatchObject({
      floors: [100, 130, 160],
      perRound: 1,
      afterYear: 160 + ROUNDS_PER_YEAR,
      isWithinBudget: false,
    });
  });

  it("accepts growth that stays within the budget for a year", () => {
    const verdict = judged((round) => round, { ...BUDGET, limit: 10_000 });
    expect(verdict).toMatchObject({ perRound: 1, isWithinBudget: true });
  });

  it("finds growth under a much larger sawtooth", () => {
    const verdict = judged((round) => round / 2 + 50 * (round % 15));
    expect(verdict).toMatchObject({ perRound: 0.5, isWithinBudget: false });
  });

  it.each<[string, (round: number) => number]>([
    ["a sawtooth", (round) => 20 * (round % 27)],
    ["a warm-up", (round) => 900 * (1 - Math.exp(-round / 5))],
    ["an early step", (round) => (round < 20 ? 0 : 500)],
    ["a late step", (round) => (round < 50 ? 0 : 500)],
    ["a spike at the end", (round) => (round < 80 ? 0 : 5_000)],
    ["a decline", (round) => 500 - round],
  ])("does not take %s for growth", (_, at) => {
    expect(judged(at)).toMatchObject({ perRound: 0, isWithinBudget: true });
  });

  it("accepts a sawtooth of any period within twice the tolerance", () => {
    for (let period = 2; period < 200; period++) {
      const at = (round: number) => (2 * BUDGET.tolerance * (round % period)) / period;
      expect(judged(at).perRound).toBe(0);
    }
  });

  it("fails a level quantity that is already past its budget", () => {
    expect(judged(() => 1_001).isWithinBudget).toBe(false);
  });

  it.each([BUDGET, { limit: 100_000, tolerance: 5 }])("states its resolution with %o", (budget) => {
    const { resolution } = judged(() => 0, budget);
    expect(judged((round) => 0.95 * resolution * round, budget).isWithinBudget).toBe(true);
    expect(judged((round) => 1.05 * resolution * round, budget).isWithinBudget).toBe(false);
  });

  it("counts temporary names by kind, once they should have expired", () => {
    const counts = { "in temp-queue-9": 1, "in temp-queue-10": 2, "in temp-user-11": 4, heap: 8 };
    expect(sumRemains(counts, 10)).toEqual({ "in temp-queue": 3, "in temp-user": 0, heap: 8 });
  });

  it("leaves out the oldest samples if they do not divide into thirds", () => {
    expect(verdictOf([0, 0, 7, 8, 9], 1, BUDGET).floors).toEqual([7, 8, 9]);
  });
});
