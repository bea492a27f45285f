/** The source of time. No code outside `adapters` and the simulator reads a system clock. */
export interface Clock {
  /** Milliseconds since an arbitrary point. Never decreases. */
  monotonicMs(): number;
  /** Milliseconds since 1970. It may jump, so it measures no timeouts. In a broker, the cluster time. */
  wallMs(): number;
  /** True while the cluster's other nodes have yet to confirm `wallMs`. Expiry and schedules wait. */
  readonly isUnconfirmed?: boolean;
}

export interface Timer {
  /** After this the callback never runs. Idempotent. */
  cancel(): void;
}

/** A delay is 0 or more, without an upper limit. A delay of Infinity never fires. */
export interface Timers {
  /** Runs `callback` once, not before `delayMs`. */
  after(delayMs: number, callback: () => void): Timer;
  /** Runs `callback` every `periodMs` until the timer is cancelled. */
  every(periodMs: number, callback: () => void): Timer;
  /** Settles after `delayMs`; rejects with ABORTED once `signal` aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
  /** Lets the event loop handle I/O and timers. Long loops await it every few milliseconds. */
  yield(): Promise<void>;
}
