/**
 * Splits long work into slices that yield to the event loop. A slice ends after a time, or after a
 * number of steps in case the clock does not advance.
 */
import type { Ports } from "../../ports/ports.ts";

const SLICE_MS = 2;
const SLICE_STEPS_COUNT = 250;

export class TimeSlices {
  readonly #ports: Pick<Ports, "clock" | "timers">;
  #sinceMs: number;
  #stepsCount = 0;

  constructor(ports: Pick<Ports, "clock" | "timers">) {
    this.#ports = ports;
    this.#sinceMs = ports.clock.monotonicMs();
  }

  /** Read it after each step, and call `pause` if it is true. Other steps allocate no promise. */
  get due(): boolean {
    if (++this.#stepsCount >= SLICE_STEPS_COUNT) return true;
    return this.#ports.clock.monotonicMs() - this.#sinceMs >= SLICE_MS;
  }

  async pause(): Promise<void> {
    await this.#ports.timers.yield();
    this.#stepsCount = 0;
    this.#sinceMs = this.#ports.clock.monotonicMs();
  }
}
