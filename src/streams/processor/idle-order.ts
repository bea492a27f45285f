/**
 * `closeAfterIdleMs` closes a window only after the windows that feed it, or their results would be
 * late. Those can be in other tasks, so each task reports the least idle depth that it has open.
 * A periodic timer keeps its step open, so the windows after timers follow their feeders' progress instead.
 */
import type { Operator } from "../core/operator.ts";
import type { Entry } from "../core/time/input.ts";
import { POSITION_HEADER } from "../core/time/stamps.ts";
import type { Step } from "./graph.ts";
import type { Naming } from "./naming.ts";
import type { Timing } from "./timing.ts";

/** The fraction of a reported depth is the step's progress, divided by this. */
const PROGRESS_MS = 2 ** 40;

export class IdleOrder {
  /** The least depth that was open in any upstream task, when they were last found quiet. */
  upstreamDepth = Infinity;
  readonly #operators: ReadonlyMap<Step, Operator>;
  /** For timers and the windows after them: the greatest depth of a feeder that runs in upstream tasks. */
  readonly #paced = new Map<Step, number>();
  readonly #feeders: ReadonlyMap<Step, readonly Step[]>;
  /** The task's windows that feed others, with their inputs. */
  readonly #awaited: readonly { readonly step: Step; readonly topics: readonly string[] }[];

  constructor(operators: ReadonlyMap<Step, Operator>, naming: Naming, timing: Timing) {
    const steps = [...operators.keys()];
    this.#operators = operators;
    this.#feeders = new Map(steps.map((step) => [step, timing.idleFeeders(step)]));
    const isLoop = timing.upstreamSources(steps).some((source) => operators.has(source));
    for (const step of steps.filter((each) => timing.idleReachMs(each))) {
      const upstream = this.#feeders.get(step)!.filter((each) => isLoop || !operators.has(each));
      this.#paced.set(step, Math.max(...upstream.map((each) => timing.idleFeeders(each).length)));
    }
    const all = steps[0]!.graph.steps.flatMap((step) => timing.idleFeeders(step));
    this.#awaited = steps
      .filter((step) => all.includes(step))
      .map((step) => ({
        step,
        topics: timing.wakingSources([step]).map(({ source }) => naming.topic(source)),
      }));
  }

  get isWaiting(): boolean {
    return [...this.#feeders.values()].some(({ length }) => length > this.upstreamDepth);
  }

  /** Whether idleness made an upstream timer fire for this record, which is then ahead of its position. */
  isIdleResult({ record, timeMs }: Entry): boolean {
    return (
      this.#paced.size > 0 &&
      record.timestamp > timeMs &&
      record.headers[0]?.key === POSITION_HEADER
    );
  }

  /** How much idle time the step may use. */
  allowedMs(step: Step): number {
    const feeders = this.#feeders.get(step)!;
    const open = feeders.filter((each) => this.#isOpen(each));
    const deepest = this.#paced.get(step);
    if (deepest === undefined)
      return feeders.length <= this.upstreamDepth && open.length === 0 ? Infinity : 0;
    const upstreamMs = Math.max(0, this.upstreamDepth - deepest) * PROGRESS_MS;
    return Math.min(upstreamMs, ...open.map((each) => this.#progressMs(each)));
  }

  openDepth(topic: string): number {
    const open = this.#awaited.filter(
      ({ step, topics }) => this.#isOpen(step) && topics.includes(topic),
    );
    return Math.min(
      ...open.map(
        ({ step }) => this.#feeders.get(step)!.length + this.#progressMs(step) / PROGRESS_MS,
      ),
    );
  }

  #progressMs(step: Step): number {
    const { aheadMs = 0, hasBacklog } = this.#operators.get(step)!;
    return hasBacklog || !this.#paced.has(step) ? 0 : Math.min(aheadMs, PROGRESS_MS - 1);
  }

  #isOpen(step: Step): boolean {
    return this.#operators.get(step)?.isOpen === true;
  }
}
