/** Notices a message that takes long to arrive. gRPC reports a message only once it is complete. */
import type { Clock } from "../../ports/clock.ts";

type Monotonic = Pick<Clock, "monotonicMs">;

export class SlowMessages {
  readonly #clock: Monotonic;
  readonly #intervalMs: number;
  readonly #onReceiving: () => void;
  /** When the incomplete message began, or was last reported. */
  #sinceMs: number | undefined;

  /** Calls `onReceiving` about every `intervalMs` for as long as pieces of one message arrive. */
  constructor(clock: Monotonic, intervalMs: number, onReceiving: () => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#onReceiving = onReceiving;
  }

  /** A listener for the `data` events of the HTTP/2 stream. */
  readonly onPiece = (): void => {
    const nowMs = this.#clock.monotonicMs();
    this.#sinceMs ??= nowMs;
    if (nowMs - this.#sinceMs < this.#intervalMs) return;
    this.#sinceMs = nowMs;
    this.#onReceiving();
  };

  onMessage(): void {
    this.#sinceMs = undefined;
  }
}
