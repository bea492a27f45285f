/** Remembers on a leader how the last deliveries of a partition ended. */
import { isFinished, type Range } from "../share-partition/ranges.ts";
import { shortened } from "../share-partition/window.ts";
import type { JobsReport } from "./messages.ts";

export class Outcomes {
  #acceptedAtMs: number | undefined;
  /** Since the last accepted job. */
  #failedCount = 0;
  #failedAtMs = 0;
  #cause = "";

  /** A job that waits for a retry failed under an earlier leader, which alone knew why. */
  loaded(ranges: readonly Range[], nowMs: number): void {
    for (const { deliveryCount, state } of ranges) {
      if (state === "delayed") this.#failedCount = Math.max(this.#failedCount, deliveryCount);
    }
    this.#failedAtMs = nowMs;
  }

  accepted(nowMs: number): void {
    this.#acceptedAtMs = nowMs;
    this.#failedCount = 0;
  }

  failed(recordsCount: number, cause: string, nowMs: number): void {
    this.#failedCount += recordsCount;
    this.#failedAtMs = nowMs;
    this.#cause = cause;
  }

  report(ranges: readonly Range[], nowMs: number): Pick<JobsReport, "acceptedAgoMs" | "failed"> {
    const acceptedAgoMs = this.#acceptedAtMs === undefined ? undefined : nowMs - this.#acceptedAtMs;
    if (this.#failedCount === 0) return { acceptedAgoMs };
    const isRetried = ranges.some(
      (one) => !isFinished(one) && one.deliveryCount > (one.state === "acquired" ? 1 : 0),
    );
    const agoMs = nowMs - this.#failedAtMs;
    const cause = shortened(this.#cause);
    return { acceptedAgoMs, failed: { count: this.#failedCount, agoMs, cause, isRetried } };
  }
}
