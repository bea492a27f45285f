/** How many steps of bulk appends or reads a turn of the event loop earns for the next one. */
import { OVERLOAD } from "../../core/model/overload.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Pace } from "../../ports/turns.ts";

export class BulkPace implements Pace {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #lightUntilMs = 0;
  #lightCount = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  onLightBatch(nowMs: number): void {
    this.#lightCount++;
    this.#lightUntilMs = nowMs + OVERLOAD.light.activeMs;
  }

  hasLightProducer(nowMs: number): boolean {
    return nowMs < this.#lightUntilMs;
  }

  /** A turn earns one step, and more for its length and its light batches. */
  measureTurn(): () => number {
    const { longestTurnMs, usualTurnMs } = OVERLOAD.steps;
    const { mostStepsCount, perStepCount } = OVERLOAD.light;
    const sinceMs = this.#clock.monotonicMs();
    const earlierCount = this.#lightCount;
    return () => {
      const tookMs = Math.min(longestTurnMs, this.#clock.monotonicMs() - sinceMs);
      const forLight = Math.min(mostStepsCount, (this.#lightCount - earlierCount) / perStepCount);
      return Math.max(1, tookMs / usualTurnMs) + forLight;
    };
  }
}
