/** Shares a rate among a broker's uploads, in turns that are small enough to keep the traffic even. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Ports } from "../../../ports/ports.ts";
import { sleep } from "../../storage/cleaner/pace.ts";
import { Serial } from "../../storage/serial.ts";

/** A turn has the bytes of this time. So a new limit applies soon, and no connection falls silent. */
const TURN_MS = 50;
/** This much unused time is kept, which makes up for late timers. */
const CREDIT_MS = 100;
/** After a pause of this length none is kept, so a backup does not begin with a burst. */
const PAUSE_MS = 1_000;

export class UploadPace {
  readonly #ports: Pick<Ports, "clock" | "timers">;
  readonly #bytesPerSecond: () => number;
  readonly #signal: AbortSignal;
  readonly #turns = new Serial();
  readonly #waiting: { readonly sinceMs: number; readonly serve: () => Promise<void> }[] = [];
  #paidUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    ports: Pick<Ports, "clock" | "timers">,
    bytesPerSecond: () => number,
    signal: AbortSignal,
  ) {
    this.#ports = ports;
    this.#bytesPerSecond = bytesPerSecond;
    this.#signal = signal;
  }

  /**
   * Waits for a turn, and returns its bytes: from 1 to `wantedBytes`. Rejects once the broker stops.
   * The caller with the earliest `sinceMs` goes first.
   */
  take(wantedBytes: number, sinceMs: number = this.#ports.clock.monotonicMs()): Promise<number> {
    return new Promise((resolve, reject) => {
      const serve = (): Promise<void> => this.#pay(wantedBytes).then(resolve, reject);
      const place = this.#waiting.findLastIndex((other) => other.sinceMs <= sinceMs) + 1;
      this.#waiting.splice(place, 0, { sinceMs, serve });
      void this.#turns.run(() => this.#waiting.shift()!.serve());
    });
  }

  async #pay(wantedBytes: number): Promise<number> {
    const nowMs = this.#ports.clock.monotonicMs();
    const bytesPerMs = this.#bytesPerSecond() / 1_000;
    const bytes = Math.min(wantedBytes, Math.ceil(TURN_MS * bytesPerMs));
    if (nowMs - this.#paidUntilMs > PAUSE_MS) this.#paidUntilMs = nowMs;
    this.#paidUntilMs = Math.max(this.#paidUntilMs, nowMs - CREDIT_MS) + bytes / bytesPerMs;
    const waitMs = Math.floor(this.#paidUntilMs - nowMs);
    if (waitMs > 0) await sleep(this.#ports.timers, waitMs, this.#signal);
    if (this.#signal.aborted) throw new OttlaError("CLOSED", "the broker is shutting down");
    return bytes;
  }
}
