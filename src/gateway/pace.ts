/**
 * Shares the event loop between requests that decode or print much, and the rest of the broker. All
 * such requests together get a few milliseconds in each turn of the loop, however many there are.
 */
import type { Ports } from "../ports/ports.ts";

type PacePorts = Pick<Ports, "clock" | "timers">;

const SLICE_MS = 5;
const PACES = new WeakMap<PacePorts, Pace>();

/** A broker has one pace. */
export function paceOf(ports: PacePorts): Pace {
  const pace = PACES.get(ports) ?? new Pace(ports);
  PACES.set(ports, pace);
  return pace;
}

export class Pace {
  readonly #ports: PacePorts;
  readonly #waiting = new Set<() => void>();
  /** When the first request of this turn began its work. */
  #sinceMs: number | undefined;

  constructor(ports: PacePorts) {
    this.#ports = ports;
  }

  /** Read it before each step, and await `pause` if it is true. */
  get due(): boolean {
    if (this.#sinceMs === undefined) this.#beginSlice();
    return this.#ports.clock.monotonicMs() - (this.#sinceMs as number) >= SLICE_MS;
  }

  /** Waiting requests continue in order, as far as the time of a turn lasts. */
  pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.add(resolve);
      this.#offerTurn();
    });
  }

  /** Runs a generator that yields between its steps. */
  async run<Result>(steps: Iterator<unknown, Result>): Promise<Result> {
    for (;;) {
      if (this.due) await this.pause();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  #beginSlice(): void {
    this.#sinceMs = this.#ports.clock.monotonicMs();
    void this.#ports.timers.yield().then(() => {
      this.#sinceMs = undefined;
    });
  }

  /** There is one offer for each waiting request. The work of one ends before the next is checked. */
  #offerTurn(): void {
    void this.#ports.timers.yield().then(() => {
      if (this.due) return this.#offerTurn();
      const [next] = this.#waiting;
      if (next !== undefined && this.#waiting.delete(next)) next();
    });
  }
}
