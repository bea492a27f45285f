/**
 * May the checker be believed? It accuses none of 10,000 valid histories, and finds the right
 * anomaly in each of 1,000 histories broken in each of more than forty ways.
 */
import { afterAll, describe, expect, it } from "vitest";
import { Prng } from "../../../src/core/base/prng.ts";
import { checkHistory } from "../../../tools/history/check.ts";
import { LOG_ANOMALIES } from "../../../tools/history/findings.ts";
import { Site } from "./editing.ts";
import { GROUP_MUTATORS } from "./mutate-groups.ts";
import { LOG_MUTATORS } from "./mutate-log.ts";
import { METADATA_MUTATORS } from "./mutate-metadata.ts";
import { perfectHistory } from "./perfect-run.ts";

const VALID_COUNT = 10_000;
const MUTANTS_COUNT = 1_000;
/** Of those that offer no place for a mutation the next is taken; so many at most. */
const TRIED_MAX = 60_000;
const MUTATORS = { ...LOG_MUTATORS, ...METADATA_MUTATORS, ...GROUP_MUTATORS };

const histories = new Map<string, ReturnType<typeof perfectHistory>>();
afterAll(() => histories.clear());

/** A valid history for a mutator. Mutators copy what they change, so they share the first ones. */
function historyFor(name: string, seed: number) {
  const groups = name in GROUP_MUTATORS;
  const key = `${seed} ${groups}`;
  const history = histories.get(key) ?? perfectHistory({ seed, groups });
  if (seed <= 2 * MUTANTS_COUNT) histories.set(key, history);
  return history;
}

describe("the checker", () => {
  it("accuses no valid history", () => {
    const accused: unknown[] = [];
    let allowed = 0;
    for (let seed = 1; seed <= VALID_COUNT; seed++) {
      const verdict = checkHistory(perfectHistory({ seed, groups: seed % 2 === 0 }), {
        minOkPercent: 0,
      });
      allowed += verdict.counts.duplicates + verdict.counts.lostWithWeakAcks;
      if (verdict.verdict !== "valid") accused.push({ seed, ...verdict });
    }
    expect(accused.slice(0, 3)).toEqual([]);
    // They are no tame ones.
    expect(allowed).toBeGreaterThan(VALID_COUNT / 10);
  });

  it.each(Object.entries(MUTATORS))(
    "finds what is wrong after %s",

    (name, mutate) => {
      const prng = new Prng(1).fork(name);
      const missed: unknown[] = [];
      let made = 0;
      for (let seed = 1; made < MUTANTS_COUNT && seed <= TRIED_MAX; seed++) {
        const mutant = mutate(new Site(historyFor(name, seed), prng));
        if (mutant === undefined) continue;
        made++;
        const { verdict, counts } = checkHistory(mutant.lines);
        const found = Object.keys(counts.anomalies);
        if (verdict === "invalid" && mutant.expected.some((each) => found.includes(each))) continue;
        missed.push({ seed, verdict, found, expected: mutant.expected });
      }
      expect(missed.slice(0, 3)).toEqual([]);
      expect(made).toBe(MUTANTS_COUNT);
    },
  );

  it("has a mutator for each anomaly", () => {
    const found = new Set<string>();
    for (const [name, mutate] of Object.entries(MUTATORS)) {
      for (let seed = 1; seed <= TRIED_MAX; seed++) {
        const mutant = mutate(new Site(historyFor(name, seed), new Prng(seed)));
        for (const each of mutant?.expected ?? []) found.add(each);
        if (mutant !== undefined) break;
      }
    }
    expect([...found].sort()).toEqual([...LOG_ANOMALIES].sort());
  });
});
