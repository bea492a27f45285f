/**
 * May the checker be believed? It accuses none of 10,000 valid histories, and finds the right
 * anomaly in each of 1,000 histories broken in each of more than forty ways.
 */

import { beforeAll, describe, expect, it } from "vitest";
import { Prng } from "../../../src/core/base/prng.ts";
import { compareText } from "../../../src/core/base/text.ts";
import { checkHistory } from "../../../tools/history/check.ts";
import { LOG_ANOMALIES } from "../../../tools/history/findings.ts";
import { Site, tablesOf } from "./editing.ts";
import { GROUP_MUTATORS } from "./mutate-groups.ts";
import { LOG_MUTATORS } from "./mutate-log.ts";
import { METADATA_MUTATORS } from "./mutate-metadata.ts";
import { perfectHistory } from "./perfect-run.ts";

const VALID_COUNT = 10_000;
const MUTANTS_COUNT = 1_000;
/** Of those that offer no place for a mutation the next is taken; so many at most. */
const TRIED_MAX = 60_000;
const MUTATORS = { ...LOG_MUTATORS, ...METADATA_MUTATORS, ...GROUP_MUTATORS };

const campaigns = Object.entries(MUTATORS).map(([name, mutate]) => ({
  name,
  mutate,
  groups: name in GROUP_MUTATORS,
  prng: new Prng(1).fork(name),
  made: 0,
  missed: [] as unknown[],
}));

/** Mutators copy what they change, so each history is generated once for all of them. */
function checkMutants(groups: boolean): void {
  for (let seed = 1; seed <= TRIED_MAX; seed++) {
    const open = campaigns.filter((each) => each.groups === groups && each.made < MUTANTS_COUNT);
    if (open.length === 0) return;
    const lines = perfectHistory({ seed, groups });
    const tables = tablesOf(lines);
    for (const campaign of open) {
      const mutant = campaign.mutate(new Site(lines, campaign.prng, tables));
      if (mutant === undefined) continue;
      campaign.made++;
      const { verdict, counts } = checkHistory(mutant.lines);
      const found = Object.keys(counts.anomalies);
      if (verdict === "invalid" && mutant.expected.some((each) => found.includes(each))) continue;
      campaign.missed.push({ seed, verdict, found, expected: mutant.expected });
    }
  }
}

describe("the checker", () => {
  beforeAll(() => {
    checkMutants(false);
    checkMutants(true);
  });

  it("accuses no valid history", () => {
    const accused: unknown[] = [];
    let allowed = 0;
    for (let seed = 1; seed <= VALID_COUNT; seed++) {
      const verdict = checkHistory(perfectHistory({ seed, groups: seed % 2 === 0 }), {
        minOkPercent: 0,
      });
      allowed += verdict.counts.duplicates + verdict.counts.lostWithAcksZero;
      if (verdict.verdict !== "valid") accused.push({ seed, ...verdict });
    }
    expect(accused.slice(0, 3)).toEqual([]);
    // They are no tame ones.
    expect(allowed).toBeGreaterThan(VALID_COUNT / 10);
  });

  it.each(campaigns)("finds what is wrong after $name", ({ missed, made }) => {
    expect(missed.slice(0, 3)).toEqual([]);
    expect(made).toBe(MUTANTS_COUNT);
  });

  it("has a mutator for each anomaly", () => {
    const found = new Set<string>();
    for (const { mutate, groups } of campaigns) {
      for (let seed = 1; seed <= TRIED_MAX; seed++) {
        const mutant = mutate(new Site(perfectHistory({ seed, groups }), new Prng(seed)));
        for (const each of mutant?.expected ?? []) found.add(each);
        if (mutant !== undefined) break;
      }
    }
    expect([...found].sort(compareText)).toEqual([...LOG_ANOMALIES].sort(compareText));
  });
});
