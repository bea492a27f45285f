/** The calls on one stream to another broker that wait for their answers. */
import type { Timer } from "../../ports/clock.ts";
import type { Ports } from "../../ports/ports.ts";

interface Waiting<Result> {
  readonly sentMs: number;
  readonly resolve: (result: Result) => void;
}

/** Longer than a healthy broker takes to answer or refuse any call. */
const SILENCE_MS = 15_000;

export class UnansweredCalls<Result> {
  readonly #ports: Ports;
  readonly #onSilence: (reason: string) => void;
  /** By id, oldest first. */
  readonly #waiting = new Map<number, Waiting<Result>>();
  #nextId = 0;
  #timer: Timer | undefined;

  constructor(ports: Ports, onSilence: (reason: string) => void) {
    this.#ports = ports;
    this.#onSilence = onSilence;
  }

  /** `send` gets the id that the answer will carry. */
  add(send: (id: number) => void): Promise<Result> {
    return new Promise((resolve) => {
      const id = this.#nextId++;
      this.#waiting.set(id, { sentMs: this.#ports.clock.monotonicMs(), resolve });
      if (this.#timer === undefined) this.#watchSilence();
      send(id);
    });
  }

  settle(id: number, result: Result): void {
    this.#waiting.get(id)?.resolve(result);
    this.#waiting.delete(id);
  }

  /** Gives every waiting call the same result. No call may be added afterwards. */
  end(result: Result): void {
    this.#timer?.cancel();
    for (const { resolve } of this.#waiting.values()) resolve(result);
    this.#waiting.clear();
  }

  /** All calls share one timer, which follows the oldest. */
  #watchSilence(): void {
    this.#timer = undefined;
    const [oldest] = this.#waiting.values();
    if (oldest === undefined) return;
    const { clock, timers } = this.#ports;
    const leftMs = oldest.sentMs + SILENCE_MS - clock.monotonicMs();
    if (leftMs <= 0) this.#onSilence(`it did not answer within ${SILENCE_MS} ms`);
    else this.#timer = timers.after(leftMs, () => this.#watchSilence());
  }
}
