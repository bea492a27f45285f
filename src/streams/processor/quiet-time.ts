/**
 * Measures how long a task's input has been quiet, for `closeAfterIdleMs`. A step with that option adds
 * the duration to its time. It never passes an earlier step that does the same, in any task, because
 * that step's results would then be late.
 */
import type { Operator } from "../core/operator.ts";
import { NO_TIME } from "../core/time/input.ts";
import { type OpenStep, outletId, type Quiet } from "../core/time/stamps.ts";
import type { Step } from "./graph.ts";

export interface QuietTimeParts {
  readonly operators: ReadonlyMap<Step, Operator>;
  readonly closeAfterIdleMs: (step: Step) => number | undefined;
  readonly clockMs: (step: Step) => number;
  readonly nowMs: () => number;
}

/** Whether the step emits results when time passes. */
export function holdsResults(step: Step): boolean {
  return step.outputs.some((reader) => step.holdsMs?.(reader) !== undefined);
}

export class QuietTime {
  /** The task's steps that follow the wall clock. */
  readonly followers: readonly { readonly step: Step; readonly afterMs: number }[];
  readonly #parts: QuietTimeParts;
  readonly #holding: readonly Step[];
  #lastInputMs: number;
  #latest: Quiet = { atMs: -Infinity, open: [] };
  /** What `#latest` was when the last batch began. */
  #inBatch = this.#latest;
  /** Whether every step has gone as far as `#inBatch` allows. */
  #isApplied = false;

  constructor(steps: readonly Step[], parts: QuietTimeParts) {
    this.#parts = parts;
    this.#holding = steps.filter(holdsResults);
    this.#lastInputMs = parts.nowMs();
    this.followers = steps.flatMap((step) => {
      const afterMs = parts.closeAfterIdleMs(step);
      return afterMs === undefined ? [] : { step, afterMs };
    });
  }

  /** Whether a step would advance if the input proved quiet now. */
  get isAwaited(): boolean {
    return this.#movesAnyStep(this.#parts.nowMs());
  }

  get hasWork(): boolean {
    if (this.#isApplied && this.#inBatch === this.#latest) return false;
    return this.#movesAnyStep(this.#latest.atMs);
  }

  get openSteps(): OpenStep[] {
    return this.#holding.flatMap((step) => {
      const { aheadMs = 0, hasBacklog, isOpen } = this.#parts.operators.get(step)!;
      const positionMs = hasBacklog ? NO_TIME : this.#parts.clockMs(step) + aheadMs;
      return isOpen ? { id: idOf(step), positionMs } : [];
    });
  }

  confirm(quiet: Quiet): void {
    if (JSON.stringify(quiet) !== JSON.stringify(this.#latest)) this.#latest = quiet;
  }

  /** Starts a batch. Returns how long the input is known to have been quiet. */
  begin(): number {
    this.#inBatch = this.#latest;
    return Math.max(0, Math.floor(this.#inBatch.atMs - this.#lastInputMs));
  }

  /** During a batch: the position that a step after these feeders must not pass. */
  limitMs(feeders: readonly Step[]): number {
    const ids = feeders.map(idOf);
    const open = [...this.#inBatch.open, ...this.openSteps].filter(({ id }) => ids.includes(id));
    return Math.min(...open.map(({ positionMs }) => positionMs));
  }

  finish({ hadInput, isApplied }: Record<"hadInput" | "isApplied", boolean>): void {
    this.#isApplied = isApplied;
    if (hadInput) this.#lastInputMs = this.#parts.nowMs();
  }

  #movesAnyStep(atMs: number): boolean {
    return this.followers.some(
      ({ afterMs, step }) =>
        atMs - this.#lastInputMs >= afterMs && this.#parts.operators.get(step)!.isOpen,
    );
  }
}

function idOf({ store }: Step): number {
  return outletId(store!.name);
}
