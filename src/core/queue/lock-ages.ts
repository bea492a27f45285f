/** Measures how long jobs are held, from samples of a window, so that deliveries pay nothing for it. */
import type { Offset } from "../model/ids.ts";
import { isFinished, type Range } from "../share-partition/ranges.ts";
import type { JobsReport } from "./messages.ts";

interface SeenLock {
  readonly deliveryCount: number;
  readonly sinceMs: number;
}

interface FinishedJob {
  readonly heldMs: number;
  readonly untilMs: number;
}

/** A job counts as the longest for this multiple of its length, so that one outlier hides no later hang. */
const REMEMBERED_FACTOR = 100;

export class LockAges {
  #locks = new Map<Offset, SeenLock>();
  /** Each is shorter and counts for longer than the one before it. */
  #finished: FinishedJob[] = [];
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
    let heldMs = 0;
    for (const { sinceMs } of before.values()) heldMs = Math.max(heldMs, this.#sampledMs - sinceMs);
    const untilMs = nowMs + REMEMBERED_FACTOR * heldMs;
    this.#finished = this.#finished.filter((job) => job.untilMs > nowMs && job.heldMs > heldMs);
    if (untilMs > (this.#finished.at(-1)?.untilMs ?? nowMs))
      this.#finished.push({ heldMs, untilMs });
    this.#sampledMs = nowMs;
    return { oldestLock, longestJobMs: this.#finished[0]?.heldMs ?? 0 };
  }
}
