/** Sums an application's lag, for the command and the console alike. */
import type { ApplicationDescription } from "./operations-types.ts";

/** Null if any input's lag is unknown, or an input is hidden. */
export function totalLag({
  hasHiddenInputs,
  tasks,
}: Pick<ApplicationDescription, "hasHiddenInputs" | "tasks">): number | null {
  const lags = tasks?.flatMap(({ inputs }) => inputs.map(({ lag }) => lag)) ?? [];
  if (hasHiddenInputs || lags.length === 0 || lags.includes(null)) return null;
  return lags.reduce<number>((sum, each) => sum + (each ?? 0), 0);
}
