/** Says which record a step has dropped or processed out of order, and why. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { Dropped, OrderWarning, OutOfOrder } from "../core/batch.ts";
import type { Taken } from "../core/time/input-merge.ts";
import type { Drop } from "../plan.ts";
import { keyName, recordName, recordOf } from "./failures.ts";
import { type Step, stepTitle } from "./graph.ts";

const ORDER_PROBLEMS: Readonly<Record<OutOfOrder["reason"], string>> = {
  "newer-row":
    "a record is older than its table's row, so it found no row or a newer one; to apply the latest rows to old records, use table(topic, { timestamp: () => 0 })",
  "slow-row":
    "a table's row arrived after newer records had been joined without it; a larger idleAfterMs waits longer for the table",
  "closed-session":
    "a record arrived after a session within its gap had closed, and is counted in another; a larger graceMs keeps sessions open longer",
  "fired-timer":
    "a record is older than a timer that has already fired; set timers later, or raise idleAfterMs to wait longer for a slow input",
};

export function orderWarningOf({ count, event, reason }: OutOfOrder, by: Step): OrderWarning {
  const step = stepTitle(by);
  const explain = (): string =>
    `in the step ${step}, for the key ${keyName(event.id ?? "")} at ${event.timestamp}, ${ORDER_PROBLEMS[reason]}`;
  return { count, reason, step, explain };
}

/** Remembers the record that is furthest in the future. It can make records late in all tasks of an instance. */
export class FutureRecord {
  #wallMs = Infinity;
  #timeMs = -Infinity;
  #name = "";

  observe(taken: readonly Taken[], wallMs: number): void {
    this.#wallMs = Math.floor(wallMs);
    for (const { entry } of taken) {
      if (entry.timeMs <= wallMs || entry.timeMs <= this.#timeMs) continue;
      this.#timeMs = entry.timeMs;
      this.#name = recordName(entry.record);
    }
  }

  /** Undefined unless this event time is in the future. */
  adviceAt(timeMs: number): string | undefined {
    if (timeMs <= this.#wallMs) return undefined;
    const cause = this.#timeMs < timeMs ? "" : `, and ${this.#name} has the time ${this.#timeMs}`;
    return `event time is ${timeMs - this.#wallMs} ms ahead of the clock${cause}; maxAheadMs on the source sets records from the future aside`;
  }
}

export function dropOf(
  { event, reason, timeMs }: Dropped,
  by: Step,
  taken: readonly Taken[],
  future: FutureRecord,
): Drop {
  const record = event.isTimed ? undefined : recordOf(event, taken);
  const step = stepTitle(by);
  const why = (): string => {
    if (reason === "ahead") return toOttlaError(taken[event.input]!.entry.refusal!.error).message;
    if (reason === "null")
      return "it needs a key and a value, and one is null; filter such records out first";
    const advice = future.adviceAt(timeMs ?? 0) ?? "a larger graceMs or idleAfterMs accepts more";
    return `it is late, with the timestamp ${event.timestamp} at event time ${timeMs}; ${advice}`;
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
