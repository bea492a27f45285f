/**
 * A wall clock that is not behind the cluster time. By a machine's clock that is behind, every new
 * record lies in the future, and `maxAheadMs` would refuse them all.
 */
import type { Admin } from "../../client/admin/admin.ts";
import type { Clock } from "../../ports/clock.ts";

const REFRESH_MS = 10_000;

export class CheckedClock implements Clock {
  readonly #machine: Clock;
  readonly #admin: Admin;
  /** The cluster time at which the monotonic clock was 0. */
  #originMs = -Infinity;
  #dueMs = -Infinity;

  constructor(machine: Clock, admin: Admin) {
    this.#machine = machine;
    this.#admin = admin;
  }

  /** Call it before the first `wallMs`. */
  async prepare(signal: AbortSignal): Promise<void> {
    if (this.#originMs === -Infinity) await this.#refresh(signal);
  }

  async #refresh(signal?: AbortSignal): Promise<void> {
    this.#dueMs = this.monotonicMs() + REFRESH_MS;
    const clusterMs = await this.#admin.clusterTime({ signal });
    this.#originMs = clusterMs - this.monotonicMs();
  }

  monotonicMs(): number {
    return this.#machine.monotonicMs();
  }

  wallMs(): number {
    // The monotonic clock can drift too. If no broker answers, the last reading stays in use.
    if (this.monotonicMs() >= this.#dueMs) this.#refresh().catch(() => undefined);
    return Math.max(this.#machine.wallMs(), this.#originMs + this.monotonicMs());
  }
}
