/**
 * `closeAfterIdleMs` closes a window only after the windows that feed it, or their results would be
 * late. Those can be in other tasks, so each task reports the least idle depth that it has open.
 */
import type { Operator } from "../core/operator.ts";
import type { Step } from "./graph.ts";
import type { Naming } from "./naming.ts";
import type { Timing } from "./timing.ts";

export class IdleOrder {
  /** The least depth that was open in any upstream task, when they were last found quiet. */
  upstreamDepth = Infinity;
  readonly #operators: ReadonlyMap<Step, Operator>;
  readonly #timing: Timing;
  readonly #feeders: ReadonlyMap<Step, readonly Step[]>;
  /** The task's windows that feed others, with their inputs. */
  readonly #awaited: readonly { readonly step: Step; readonly topics: readonly string[] }[];

  constructor(operators: ReadonlyMap<Step, Operator>, naming: Naming, timing: Timing) {
    const steps = [...operators.keys()];
    this.#operators = operators;
    this.#timing = timing;
    this.#feeders = new Map(steps.map((step) => [step, timing.idleFeeders(step)]));
    const all = steps[0]!.graph.steps.flatMap((step) => timing.idleFeeders(step));
    this.#awaited = steps
      .filter((step) => all.includes(step))
      .map((step) => ({
        step,
        topics: timing.wakingSources([step]).map(({ source }) => naming.topic(source!)),
      }));
  }

  get isWaiting(): boolean {
    return [...this.#feeders.values()].some(({ length }) => length > this.upstreamDepth);
  }

  mayClose(step: Step, idleMs: number): boolean {
    const feeders = this.#feeders.get(step)!;
    const blocks = (each: Step): boolean => this.#isOpen(each) && !this.#keepsPace(each, idleMs);
    return feeders.length <= this.upstreamDepth && !feeders.some(blocks);
  }

  openDepth(topic: string): number {
    const open = this.#awaited.filter(
      ({ step, topics }) => this.#isOpen(step) && topics.includes(topic),
    );
    return Math.min(...open.map(({ step }) => this.#feeders.get(step)!.length));
  }

  /** The task's own timers have fired up to the same idle time, earlier in the batch. */
  #keepsPace(step: Step, idleMs: number): boolean {
    if (step.label !== "process" || this.#operators.get(step)!.hasBacklog) return false;
    return idleMs >= this.#timing.closeAfterIdleMs(step)!;
  }

  #isOpen(step: Step): boolean {
    return this.#operators.get(step)?.isOpen === true;
  }
}
