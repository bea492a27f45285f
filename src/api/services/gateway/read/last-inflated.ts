/**
 * Keeps the last large batch that was inflated, for a moment. Its readers then inflate it once, instead
 * of once for each reader and each part.
 */
import { LIMITS } from "../../../../core/model/limits.ts";
import type { Timer, Timers } from "../../../../ports/clock.ts";

const KEPT_MS = 2_000;

export class LastInflated {
  readonly #timers: Timers;
  #last: { readonly stored: Uint8Array; readonly inflated: Uint8Array } | undefined;
  #expiry: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** `stored` is a whole batch, with its header. */
  find(stored: Uint8Array): Uint8Array | undefined {
    const last = this.#last;
    return last !== undefined && Buffer.compare(last.stored, stored) === 0
      ? last.inflated
      : undefined;
  }

  keep(stored: Uint8Array, inflated: Uint8Array): void {
    if (inflated.length <= LIMITS.smallBatchBytes) return;
    this.clear();
    this.#last = { stored, inflated };
    this.#expiry = this.#timers.after(KEPT_MS, () => this.clear());
  }

  clear(): void {
    this.#expiry?.cancel();
    this.#last = undefined;
  }
}
