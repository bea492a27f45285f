/** Says which record a step has dropped, and why. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { Dropped } from "../core/batch.ts";
import type { Taken } from "../core/time/input-merge.ts";
import type { Drop } from "../plan.ts";
import { keyName, recordName, recordOf } from "./failures.ts";
import { type Step, stepTitle } from "./graph.ts";

export function dropOf(
  { event, reason, timeMs }: Dropped,
  by: Step,
  taken: readonly Taken[],
): Drop {
  const record = event.isTimed ? undefined : recordOf(event, taken);
  const step = stepTitle(by);
  const why = (): string => {
    if (reason === "ahead") return toOttlaError(taken[event.input]!.entry.refusal!.error).message;
    if (reason === "null")
      return "it needs a key and a value, and one is null; filter such records out first";
    return `it is late, with the timestamp ${event.timestamp} at event time ${timeMs}; a larger graceMs or idleAfterMs accepts more`;
  };
  const what = (): string =>
    record
      ? recordName(record)
      : `a window's or timer's result for the key ${keyName(event.id ?? "")}`;
  return {
    reason,
    step,
    record,
    explain: () => `the step ${step} dropped ${what()}: ${why()}`,
  };
}
