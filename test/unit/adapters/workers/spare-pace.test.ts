import { expect, test } from "vitest";
import { BYTES_PER_SECOND_LEAST, SparePace } from "../../../../src/adapters/workers/spare-pace.ts";

const PIECE_BYTES = 100_000;
const WORK_MS = 0.5;

/** Works on and on, beside others who leave `idle` of the processors. */
class Work {
  readonly #pace = new SparePace();
  #nowMs = 1_000;

  /** Bytes per second, over ten seconds. */
  speedBeside(idle: number): number {
    const beganMs = this.#nowMs;
    let bytes = 0;
    for (let observedMs = beganMs; this.#nowMs < beganMs + 10_000; bytes += PIECE_BYTES) {
      if (this.#nowMs - observedMs >= 100) {
        this.#pace.observe(idle);
        observedMs = this.#nowMs;
      }
      const fromMs = this.#nowMs;
      this.#nowMs += WORK_MS;
      this.#nowMs += this.#pace.restMs(PIECE_BYTES, fromMs, this.#nowMs);
    }
    return bytes / 10;
  }
}

test("work in the background has what others leave, and always a little", () => {
  const work = new Work();
  const fast = (PIECE_BYTES / WORK_MS) * 1_000 * 0.8;
  expect(work.speedBeside(0.5)).toBeGreaterThan(fast);
  work.speedBeside(0);
  expect(work.speedBeside(0)).toBeCloseTo(BYTES_PER_SECOND_LEAST, -6);
  expect(work.speedBeside(0.5)).toBeGreaterThan(fast);
});
