/** How one run ended. */
import { inspect } from "node:util";
import type { Fault } from "../faults/plan.ts";
import type { SeedResult } from "../types.ts";
import type { Line } from "./timeline.ts";

export interface Failure {
  /** The instance that failed, "test" or "cluster". */
  readonly who: string;
  readonly thrown: unknown;
  /** The application's innermost line in the stack, if it has one. */
  readonly place: string | undefined;
  readonly isEscape: boolean;
}

export interface Outcome extends SeedResult {
  readonly failure: Failure | undefined;
  /** The faults whose time came before the run ended or healed. */
  readonly plan: readonly Fault[];
  /** The time until the last send or fetch before `heal`. */
  readonly workloadMs: number;
  readonly lines: readonly Line[];
}

/** Whether both passed, or both failed at the same line. Messages vary with the faults. */
export function failsAlike(left: Outcome, right: Outcome): boolean {
  const signature = ({ failure }: Outcome): string | undefined =>
    failure && (failure.place ?? messageOf(failure.thrown).replace(/\d+/g, ""));
  return signature(left) === signature(right);
}

/** Does not use `instanceof`, which fails for Node's own errors in Jest. */
export function messageOf(thrown: unknown): string {
  const message = (thrown as Partial<Error> | undefined)?.message ?? thrown;
  return typeof message === "string" ? message : inspect(thrown);
}
