/**
 * Limits the unanswered bytes for a broker that had no memory or time for earlier ones. Sending them
 * all again would fail in the same way, and cost the broker the work of receiving them.
 */
import type { ErrorCode } from "../../../core/model/errors.ts";
import type { BrokerId } from "../../../core/model/ids.ts";

/** Why a stream to an overloaded broker ends: the broker resets it, or answers too late. */
export const OVERLOAD_ENDS: ReadonlySet<ErrorCode> = new Set([
  "LIMIT_EXCEEDED",
  "REQUEST_TIMED_OUT",
]);

const LEAST_BYTES = 64 * 1024;
const KEPT_SHARE = 1 / 4;
/** The share of the acknowledged bytes by which a limit rises. */
const GROWTH_SHARE = 1 / 16;
const LASTS_MS = 60_000;

export class SendLimits {
  readonly #limits = new Map<BrokerId, { bytes: number; readonly untilMs: number }>();
  readonly #unansweredBytes: (brokerId: BrokerId) => number;

  constructor(unansweredBytes: (brokerId: BrokerId) => number) {
    this.#unansweredBytes = unansweredBytes;
  }

  onOverloaded(brokerId: BrokerId, nowMs: number): void {
    const beforeBytes = this.#limits.get(brokerId)?.bytes ?? this.#unansweredBytes(brokerId);
    const bytes = Math.max(LEAST_BYTES, KEPT_SHARE * beforeBytes);
    this.#limits.set(brokerId, { bytes, untilMs: nowMs + LASTS_MS });
  }

  onAcknowledged(brokerId: BrokerId, bytes: number): void {
    const limit = this.#limits.get(brokerId);
    if (limit !== undefined) limit.bytes += GROWTH_SHARE * bytes;
  }

  /** For each limited broker. A batch of any size may be sent while the value is above 0. */
  freeBytes(nowMs: number): Map<BrokerId, number> | undefined {
    if (this.#limits.size === 0) return undefined;
    const free = new Map<BrokerId, number>();
    for (const [brokerId, { bytes, untilMs }] of this.#limits) {
      if (nowMs >= untilMs) this.#limits.delete(brokerId);
      else free.set(brokerId, bytes - this.#unansweredBytes(brokerId));
    }
    return free;
  }
}
