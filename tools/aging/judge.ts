/** Holds every measured quantity against its budget, and prints the verdicts. */
import type { Checks } from "../proof/checks.ts";
import { BUDGETS } from "./budgets.ts";
import type { Sample } from "./usage.ts";
import { verdictOf } from "./verdict.ts";

const { format } = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export function judge(samples: readonly Sample[], roundsApart: number, checks: Checks): void {
  let unjudged = Object.keys(samples[0] ?? {}).flatMap((owner) => {
    const names = new Set(samples.flatMap((sample) => Object.keys(sample[owner] ?? {})));
    return [...names].map((name) => ({
      label: `${owner}: ${name}`,
      values: samples.map((sample) => sample[owner]?.[name] ?? 0),
    }));
  });
  for (const budget of BUDGETS) {
    const verdicts = unjudged
      .filter(({ label }) => budget.pattern.test(label))
      .map(({ label, values }) => ({ label, ...verdictOf(values, roundsApart, budget) }));
    unjudged = unjudged.filter(({ label }) => !budget.pattern.test(label));
    const complaints = verdicts
      .filter(({ isWithinBudget }) => !isWithinBudget)
      .map(
        ({ afterYear, floors, label, perRound }) =>
          `${label}: ${floors.map(format).join(" -> ")}; ` +
          `${format(perRound)} a round makes ${format(afterYear)} in a year`,
      );
    const highest = format(Math.max(0, ...verdicts.flatMap(({ floors }) => floors)));
    const resolution = format(Math.max(0, ...verdicts.map((verdict) => verdict.resolution)));
    checks.expect(
      `${budget.name}: ${highest} of ${format(budget.limit)}, resolution ${resolution} a round`,
      verdicts.length > 0 ? complaints : ["nothing was measured"],
    );
  }
  checks.expect(
    "every quantity has a budget",
    unjudged.map(({ label }) => label),
  );
}
