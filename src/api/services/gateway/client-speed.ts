/** Tells whether a client holds up its request, so that it can give way when a limit is reached. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Clock } from "../../../ports/clock.ts";
import { GATEWAY_LIMITS } from "./limits.ts";

export class ClientSpeed {
  readonly #clock: Clock;
  readonly #end: (reason: OttlaError) => void;
  /** How far the client is behind one that has the least speed. */
  #behindMs = 0;
  #sinceMs: number | undefined;

  /** `end` must end the request, and with it the wait for the client. */
  constructor(clock: Clock, end: (reason: OttlaError) => void) {
    this.#clock = clock;
    this.#end = end;
  }

  get isStalled(): boolean {
    if (this.#sinceMs === undefined) return false;
    return this.#behindMs + this.#clock.monotonicMs() - this.#sinceMs >= GATEWAY_LIMITS.stalledMs;
  }

  /** Awaits the client. */
  async waitFor<Result>(work: Promise<Result> | Result): Promise<Result> {
    const sinceMs = this.#clock.monotonicMs();
    this.#sinceMs = sinceMs;
    try {
      return await work;
    } finally {
      this.#behindMs += this.#clock.monotonicMs() - sinceMs;
      this.#sinceMs = undefined;
    }
  }

  /** The client has sent or taken these bytes. */
  advance(bytes: number): void {
    const earnedMs = (1_000 * bytes) / GATEWAY_LIMITS.leastBytesPerSecond;
    this.#behindMs = Math.max(0, this.#behindMs - earnedMs);
  }

  cutOff(): void {
    const message = `the client was slower than ${GATEWAY_LIMITS.leastBytesPerSecond} bytes per second while other requests needed its memory or its slot; try again`;
    this.#end(new OttlaError("THROTTLING_QUOTA_EXCEEDED", message));
  }
}
