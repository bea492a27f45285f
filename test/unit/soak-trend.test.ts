import { expect, it } from "vitest";
import { trendOf } from "../../tools/soak/trend.ts";

const series = (valueAt: (index: number) => number) =>
  Array.from({ length: 60 }, (_, index) => valueAt(index));

it("ignores growth during the warm-up", () => {
  const samples = series((index) => Math.min(index, 30));
  expect(trendOf(samples, 0)).toEqual({ before: 30, after: 30, isLevel: true });
});

it("reports steady growth beyond the allowance", () => {
  const samples = series((index) => index / 4);
  expect(trendOf(samples, 4).isLevel).toBe(false);
  expect(trendOf(samples, 5).isLevel).toBe(true);
});

it("lets no single spike cause or hide a failure", () => {
  const endsInSpike = series((index) => (index === 59 ? 500 : 50));
  expect(trendOf(endsInSpike, 5).isLevel).toBe(true);
  const risesAfterSpike = series((index) => (index === 30 ? 500 : index));
  expect(trendOf(risesAfterSpike, 5).isLevel).toBe(false);
});
