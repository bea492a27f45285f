/** Lets callers wait until something is true of an object's state. */
import type { Ports } from "../../ports/ports.ts";

export class Condition {
  readonly #timers: Ports["timers"];
  readonly #waiters = new Set<() => void>();

  constructor(timers: Ports["timers"]) {
    this.#timers = timers;
  }

  /** Resolves with the first defined answer after a change, or with false at the timeout. */
  wait(answer: () => boolean | undefined, timeoutMs: number): Promise<boolean> {
    const known = answer();
    if (known !== undefined) return Promise.resolve(known);
    return new Promise((resolve) => {
      const end = (result = answer()): void => {
        if (result === undefined) return;
        timer.cancel();
        this.#waiters.delete(end);
        resolve(result);
      };
      const timer = this.#timers.after(timeoutMs, () => end(answer() ?? false));
      this.#waiters.add(end);
    });
  }

  onChange(): void {
    for (const end of this.#waiters) end();
  }
}
