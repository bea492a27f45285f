/**
 * The clock for session timeouts. It does not advance while the process is stalled. After a stall,
 * timers fire before the heartbeats in the sockets are read, and members must not be expelled for
 * that.
 */
import type { Now } from "../../core/coordinator/state-machine.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";

/** The longest wait for one timer, so that a stall in the midst of a long wait is noticed too. */
const LONGEST_MS = 250;
/** The shortest wait. It limits ticks while a deadline stays due, as for an uncommitted append. */
const SHORTEST_MS = 10;
const STALL_MS = 500;

export class CoordinatorClock {
  readonly #ports: Ports;
  readonly #onTick: (now: Now, stallMs: number) => void;
  #stalledMs = 0;
  #timer: { readonly timer: Timer; readonly atMs: number } | undefined;
  #closed = false;

  /** `stallMs` is the time that this clock has left out since the previous tick. */
  constructor(ports: Ports, onTick: (now: Now, stallMs: number) => void) {
    this.#ports = ports;
    this.#onTick = onTick;
  }

  now(): Now {
    const { clock } = this.#ports;
    const nowMs = clock.monotonicMs();
    // After a stall, other work may run before the overdue timer, and must not see the stall either.
    const lateMs = nowMs - (this.#timer?.atMs ?? nowMs);
    const stalledMs = this.#stalledMs + (lateMs > STALL_MS ? lateMs : 0);
    return { monotonicMs: nowMs - stalledMs, wallMs: clock.wallMs() };
  }

  /** Schedules a tick at about `atMs` or earlier. Infinity schedules none. */
  requestTick(atMs: number): void {
    if (this.#closed || atMs === Number.POSITIVE_INFINITY) return;
    const nowMs = this.#ports.clock.monotonicMs();
    const delayMs = Math.ceil(
      Math.min(LONGEST_MS, Math.max(SHORTEST_MS, atMs + this.#stalledMs - nowMs)),
    );
    const dueMs = nowMs + delayMs;
    if (this.#timer !== undefined && this.#timer.atMs <= dueMs) return;
    this.#timer?.timer.cancel();
    const timer = this.#ports.timers.after(delayMs, () => this.#tick(dueMs));
    this.#timer = { timer, atMs: dueMs };
  }

  close(): void {
    this.#closed = true;
    this.#timer?.timer.cancel();
    this.#timer = undefined;
  }

  #tick(dueMs: number): void {
    this.#timer = undefined;
    const stalledBeforeMs = this.#stalledMs;
    const lateMs = this.#ports.clock.monotonicMs() - dueMs;
    if (lateMs > STALL_MS) this.#stalledMs += lateMs;
    this.#onTick(this.now(), this.#stalledMs - stalledBeforeMs);
  }
}
