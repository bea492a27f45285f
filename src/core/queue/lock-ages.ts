/** Measures how long jobs are held, from samples of a window, so that deliveries pay nothing for it. */
import type { Offset } from "../model/ids.ts";
import { isFinished, type Range } from "../share-partition/ranges.ts";
import type { JobsReport } from "./messages.ts";

interface SeenLock {
  readonly deliveryCount: number;
  readonly sinceMs: number;
}

export class LockAges {
  #locks = new Map<Offset, SeenLock>();
  #longestJobMs = 0;
  #sampledMs = 0;

  sample(ranges: readonly Range[], nowMs: number): Pick<JobsReport, "oldestLock" | "longestJobMs"> {
    const before = this.#locks;
    this.#locks = new Map();
    let oldestLock: JobsReport["oldestLock"];
    for (const range of ranges) {
      if (isFinished(range)) continue;
      const { deliveryCount } = range;
      for (let offset = range.first; offset <= range.last; offset++) {
        const seen = before.get(offset);
        before.delete(offset);
        if (range.state !== "acquired") continue;
        const sinceMs = seen?.deliveryCount === deliveryCount ? seen.sinceMs : nowMs;
        this.#locks.set(offset, { deliveryCount, sinceMs });
        const heldMs = nowMs - sinceMs;
        if (heldMs > (oldestLock?.heldMs ?? 0)) oldestLock = { offset, heldMs };
      }
    }
    for (const { sinceMs } of before.values()) {
      this.#longestJobMs = Math.max(this.#longestJobMs, this.#sampledMs - sinceMs);
    }
    this.#sampledMs = nowMs;
    return { oldestLock, longestJobMs: this.#longestJobMs };
  }
}
