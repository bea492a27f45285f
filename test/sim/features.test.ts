import { expect, test } from "vitest";
import { Prng } from "../../src/core/base/prng.ts";
import { drawWorkload } from "../../tools/sim/clients/workload-plan.ts";
import { summaryOf } from "../../tools/sim/runner/report.ts";
import { Tally } from "../../tools/sim/runner/tally.ts";
import {
  FEATURE_NAMES,
  FEATURES,
  type Feature,
  featuresOf,
  seedsWith,
} from "../../tools/sim/simulations/features.ts";

const STARTS = [0, 2_000_000_000, 0xffff_ffff];

test.each(STARTS)("the seeds from %i draw their features independently", (from) => {
  const drawn = Array.from({ length: 4_000 }, seedsWith(from, [])).map(featuresOf);
  for (const first of FEATURE_NAMES) {
    for (const second of FEATURE_NAMES) {
      const all = new Set([first, second].flatMap((name) => [name, FEATURES[name].needs ?? name]));
      const expected = [...all].reduce((share, name) => (share * FEATURES[name].percent) / 100, 1);
      const { length } = drawn.filter((features) => features.has(first) && features.has(second));
      expect(Math.abs(length / drawn.length - expected), `${first}+${second}`).toBeLessThan(0.03);
    }
  }
});

test.each(STARTS)("seeds with and without features are found from %i", (from) => {
  const wanted: Feature[] = ["tiered", "queues", "schedules"];
  const seeds = Array.from({ length: 20 }, seedsWith(from, wanted, ["acls"]));
  expect(new Set(seeds).size).toBe(20);
  for (const features of seeds.map(featuresOf)) {
    expect([...features]).toEqual(expect.arrayContaining(wanted));
    expect(features.has("acls")).toBe(false);
  }
});

test("seed 0 follows the largest seed", () => {
  expect(Array.from({ length: 3 }, seedsWith(0xffff_ffff, []))).toEqual([0xffff_ffff, 0, 1]);
});

test("a workload has exactly the features of its seed", () => {
  for (let seed = 0; seed < 300; seed++) {
    const features = featuresOf(seed);
    const plan = drawWorkload(new Prng(seed), features, 2);
    const seen: [Feature, boolean][] = [
      ["groups", plan.groups.length > 0],
      ["new-groups", plan.groups.some(({ consumerProtocol }) => consumerProtocol !== undefined)],
      ["compaction", plan.topics.some(({ configs }) => "cleanup.policy" in configs)],
      ["admin", plan.admin !== undefined],
      ["reassignments", plan.moveMs > 0],
      ["transactions", plan.transactions !== undefined],
      ["transforms", (plan.transactions?.transformers.length ?? 0) > 0],
      ["tiered", plan.topics.some(({ configs }) => "remote.storage.enable" in configs)],
      ["tiered", "remote.storage.enable" in plan.sideConfigs],
    ];
    expect(seen).toEqual(seen.map(([name]) => [name, features.has(name)]));
  }
});

test("the summary names the pairs of features that never ran together", () => {
  const tally = new Tally();
  const summaryAfter = (features?: readonly Feature[]): string[] => {
    const counts = { seed: 1, virtualMs: 1, eventsCount: 1, acknowledgedCount: 1, faultsCount: 1 };
    const result = { ...counts, traceHash: "", failure: undefined, timeline: [] };
    tally.add("run", { coreSeconds: 1, result: { ...result, ...(features && { features }) } });
    return summaryOf(tally, "commit").slice(2);
  };
  expect(summaryAfter()).toEqual([]);
  summaryAfter(FEATURE_NAMES.filter((name) => name !== "tiered"));
  expect(
    summaryAfter(FEATURE_NAMES.filter((name) => name !== "queues" && name !== "acls")),
  ).toEqual(["never together: queues+tiered, tiered+acls"]);
  expect(summaryAfter(["acls", "tiered", "queues"])).toEqual([
    "every pair of features ran together",
  ]);
});
