/** When a warm-up ends, and what it reports. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { Journal } from "../../../bench/peers/journal.ts";
import { hasPlateaued, type Pass } from "../../../bench/peers/plateau.ts";
import { warmUp } from "../../../bench/peers/warm-up.ts";

type Curve = (seconds: number) => number;

const level: Curve = () => 1;
/** Three times as fast after ten minutes as after two. */
const slowClimb: Curve = (seconds) => 0.5 + Math.min(seconds, 600) / 240;
const quickClimb: Curve = (seconds) => 1 - Math.exp(-seconds / 15);

/** The length of a warm-up whose samples take 4 s each and are off by up to `noise`. */
function endOf(
  curves: readonly Curve[],
  { noise = 0, seed = 1, compilingSeconds = 0 } = {},
): number {
  let state = seed * 7_919;
  const random = () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
  const passes: Pass[] = [];
  let seconds = 0;
  while (seconds < 3_600 && !hasPlateaued(passes)) {
    seconds += 4 * curves.length;
    const rates = curves.map((curve) => curve(seconds) * (1 + noise * (2 * random() - 1)));
    passes.push({ seconds, rates, compilerCores: seconds < compilingSeconds ? 0.3 : 0 });
  }
  return seconds;
}

function noisyEnds(curve: Curve, loads: number): number[] {
  const curves = new Array<Curve>(loads).fill(curve);
  return Array.from({ length: 100 }, (_, index) => endOf(curves, { noise: 0.2, seed: index + 1 }));
}

describe("the plateau", () => {
  it.each([1, 2, 6])("of %i noisy loads is not found during a slow climb", (loads) => {
    const ends = noisyEnds(slowClimb, loads);
    expect(ends.filter((seconds) => seconds < 600 || seconds > 1_500)).toEqual([]);
  });

  it.each([1, 2, 6])("of %i noisy loads is found soon after a quick climb", (loads) => {
    expect(noisyEnds(quickClimb, loads).sort((a, b) => a - b)[90]).toBeLessThan(360);
  });

  it("waits for one load that climbs among many level ones", () => {
    expect(endOf([slowClimb, ...new Array<Curve>(15).fill(level)])).toBeGreaterThan(600);
  });

  it("waits for busy compilers, although the rate is level", () => {
    expect(endOf([level], { compilingSeconds: 400 })).toBe(400);
  });
});

describe("a warm-up", () => {
  afterEach(() => vi.restoreAllMocks());

  it.each([
    [() => ({ kilo: 50 }), "until its rates stopped rising."],
    [(at: number) => ({ kilo: slowClimb(at) }), "for 300 s, until the limit of 300 s"],
    [(at: number) => ({ slowP50: 1 / slowClimb(at) }), "Its rates changed by +5"],
    [() => Promise.reject(new Error("refused")), "for 15 s, until failures ended"],
  ])("says how it ended (%#)", async (sample, expected) => {
    let seconds = 0;
    vi.spyOn(performance, "now").mockImplementation(() => seconds * 1e3);
    const journal = new Journal();
    journal.say = () => undefined;
    const load = async () => {
      seconds += 5;
      return sample(seconds);
    };
    const options = { journal, warmSeconds: 10, kafkaWarmSeconds: 300 };
    expect(await warmUp({ side: "kafka", pids: [] }, new Map([["load", load]]), options)).toContain(
      expected,
    );
  });
});
