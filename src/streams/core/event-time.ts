/** An operator's time. It follows the task's clock, never goes back, and survives restarts. */
import type { Event } from "./batch.ts";
import type { DueRows } from "./due-rows.ts";
import type { Rows, Steps } from "./operator.ts";
import { GRACE_ROW, TIME_ROW } from "./rows.ts";
import { NO_TIME } from "./time/input.ts";
import type { Moment, StepTime } from "./time/task-clock.ts";

export interface IdleRule {
  /** After this long without input, the time follows the wall clock. */
  readonly afterMs: number | undefined;
  /** It stops this far past the last record, where every window has closed. */
  readonly limitMs: number;
}

/** The operator's time, and the largest timestamp that has reached it. */
export function* storedTime(rows: Rows): Steps<Record<"nowMs" | "lastRecordMs", number>> {
  yield* rows.load([TIME_ROW]);
  const row = rows.get(TIME_ROW);
  return { nowMs: row?.timestamp ?? NO_TIME, lastRecordMs: Number(row?.data ?? NO_TIME) };
}

export class EventTime {
  nowMs = NO_TIME;
  readonly #rows: Rows;
  readonly #step: StepTime;
  readonly #idle: IdleRule | undefined;
  readonly #graceMs: number;
  /** What closed under an earlier grace stays closed, because its rows are gone. */
  #closedMs = NO_TIME;
  #savedGraceMs: number | undefined;
  #lastRecordMs = NO_TIME;
  #endMs = NO_TIME;
  /** Where the task's last owner left off, so that a restart does not begin the quiet time anew. */
  #resumed: Record<"clockMs" | "positionMs", number> | undefined;

  constructor(rows: Rows, step: StepTime, graceMs = 0, idle?: IdleRule) {
    this.#graceMs = graceMs;
    this.#rows = rows;
    this.#step = step;
    this.#idle = idle;
  }

  /** After a batch: whether idleness may have a window left to close. */
  get isOpen(): boolean {
    return this.#lastRecordMs >= 0 && this.nowMs < this.idleEndMs;
  }

  /** After a batch: how far idleness has taken the time past the clock. */
  get aheadMs(): number {
    return Math.max(0, this.positionOf(this.nowMs) - this.#step.clock.endMs);
  }

  /** The time at which idleness stops. */
  get idleEndMs(): number {
    const { clock, delayMs, idleReachMs = Infinity } = this.#step;
    return Math.min(
      this.#lastRecordMs + this.#idle!.limitMs,
      clock.endMs + idleReachMs - delayMs,
      Number.MAX_SAFE_INTEGER - 1,
    );
  }

  /** Starts a batch. Returns the time that the operator will have at its end. */
  *load(idleMs = 0): Steps<number> {
    const { clock, delayMs } = this.#step;
    yield* this.#rows.load([TIME_ROW, GRACE_ROW]);
    const { lastRecordMs, nowMs } = yield* storedTime(this.#rows);
    const grace = this.#rows.get(GRACE_ROW);
    if (grace !== undefined) {
      this.#savedGraceMs = Number(grace.data);
      this.#closedMs = Math.max(grace.timestamp, nowMs - this.#savedGraceMs);
    }
    this.#lastRecordMs = lastRecordMs;
    this.nowMs = Math.max(nowMs, clock.startMs - delayMs);
    this.#resumed ??= { clockMs: clock.startMs, positionMs: nowMs < 0 ? NO_TIME : nowMs + delayMs };
    let endMs = clock.endMs;
    if (lastRecordMs >= 0 && this.#idle?.afterMs !== undefined && idleMs >= this.#idle.afterMs) {
      const limitMs = Math.min(this.idleEndMs + delayMs, this.#step.idleLimitMs?.() ?? Infinity);
      const fromMs = Math.max(
        endMs,
        this.#resumed.clockMs === endMs ? this.#resumed.positionMs : NO_TIME,
        // The timestamp of a timer's result already includes the idle time that made it fire.
        this.#step.idleReachMs ? NO_TIME : lastRecordMs,
      );
      endMs = Math.max(endMs, Math.min(fromMs + idleMs, limitMs));
    }
    this.#endMs = Math.max(nowMs, endMs - delayMs);
    return this.#endMs;
  }

  /** Implements `Operator.horizon` for rows that are due `afterMs` past the time in their keys. */
  *horizon(due: DueRows, afterMs: number): Steps<number> {
    const { restMs } = yield* due.preview((yield* this.load()) - afterMs + 1);
    return this.positionOf(restMs + afterMs);
  }

  observe({ positionMs, timestamp }: Event): void {
    const timeMs = this.#step.clock.clamp(positionMs) - this.#step.delayMs;
    if (timeMs > this.nowMs) this.nowMs = timeMs;
    if (timestamp > this.#lastRecordMs) this.#lastRecordMs = timestamp;
  }

  /** The earliest timestamp that is within its grace at this time. */
  earliestMs(timeMs = this.nowMs): number {
    return Math.max(this.#closedMs, timeMs - this.#graceMs);
  }

  positionOf(timeMs: number): number {
    return timeMs + this.#step.delayMs;
  }

  /** The point in the batch at which the operator's time reaches `timeMs`. */
  momentOf(timeMs: number): Moment {
    const { clock } = this.#step;
    const positionMs = this.positionOf(timeMs);
    return { input: clock.reaching(positionMs).input, positionMs: clock.clamp(positionMs) };
  }

  /** The end of the jump in time that passes `timeMs`. */
  jumpEnd(timeMs: number): number {
    const { clock, delayMs } = this.#step;
    if (this.positionOf(timeMs) > clock.endMs && this.#step.idleReachMs) return this.nowMs;
    const { positionMs } = clock.reaching(this.positionOf(timeMs));
    return (positionMs === clock.endMs ? Math.max(positionMs, clock.goalMs) : positionMs) - delayMs;
  }

  /** Moves to the end of the batch. The clock is committed anyway, so its advance alone writes no row. */
  finish(hasDue: boolean): void {
    this.nowMs = this.#endMs;
    const saved = this.#rows.get(TIME_ROW);
    if ((this.#savedGraceMs ?? this.#graceMs) !== this.#graceMs) this.#save();
    const isOwnTime = this.nowMs > this.#step.clock.endMs - this.#step.delayMs;
    if (!hasDue && !isOwnTime && this.#lastRecordMs === Number(saved?.data ?? NO_TIME)) return;
    const data = String(this.#lastRecordMs);
    if (
      Math.max(this.nowMs, this.#lastRecordMs) < 0 ||
      (saved?.timestamp === this.nowMs && saved.data === data)
    )
      return;
    this.#save();
  }

  #save(): void {
    this.#rows.set(TIME_ROW, { timestamp: this.nowMs, data: String(this.#lastRecordMs) });
    if (this.#savedGraceMs !== this.#graceMs)
      this.#rows.set(GRACE_ROW, { timestamp: this.#closedMs, data: String(this.#graceMs) });
  }
}
