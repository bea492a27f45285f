/** An operator's time: the largest timestamp that it has seen with a key. It survives restarts. */
import type { Event } from "./batch.ts";
import type { Rows, Steps } from "./operator.ts";
import { TIME_ROW } from "./rows.ts";

export interface IdleRule {
  /** After this long without input, the time follows the clock. */
  readonly afterMs: number | undefined;
  /** It stops this far past the last record, where every window has closed. */
  readonly limitMs: number;
}

export class EventTime {
  /** -1 before the first record. */
  nowMs = -1;
  readonly #rows: Rows;
  readonly #idle: IdleRule | undefined;
  #lastRecordMs = -1;

  constructor(rows: Rows, idle?: IdleRule) {
    this.#rows = rows;
    this.#idle = idle;
  }

  /** Starts a batch. Returns the time that the operator will have after `events`. */
  *load(events: readonly Event[], idleMs = 0): Steps<number> {
    yield* this.#rows.load([TIME_ROW]);
    const row = this.#rows.get(TIME_ROW);
    this.nowMs = row?.timestamp ?? -1;
    this.#lastRecordMs = Number(row?.data ?? -1);
    if (row !== undefined && this.#idle?.afterMs !== undefined && idleMs >= this.#idle.afterMs) {
      this.nowMs = Math.max(this.nowMs, this.#lastRecordMs + Math.min(idleMs, this.#idle.limitMs));
    }
    let endMs = this.nowMs;
    for (const { id, timestamp } of events) if (id !== null && timestamp > endMs) endMs = timestamp;
    return endMs;
  }

  observe(timestamp: number): void {
    if (timestamp > this.nowMs) this.nowMs = timestamp;
    if (timestamp > this.#lastRecordMs) this.#lastRecordMs = timestamp;
  }

  save(): void {
    const saved = this.#rows.get(TIME_ROW);
    const data = String(this.#lastRecordMs);
    if (this.nowMs < 0 || (saved?.timestamp === this.nowMs && saved.data === data)) return;
    this.#rows.set(TIME_ROW, { timestamp: this.nowMs, data });
  }
}
