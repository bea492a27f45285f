/**
 * Coalesces requests for a task into one run per event loop turn. Events of the same turn (appends,
 * progress, high watermarks) then share messages, and an idle broker adds no delay.
 */
import type { Ports } from "../../ports/ports.ts";

export class OncePerTurn {
  readonly #ports: Ports;
  readonly #work: () => void;
  #scheduled = false;

  constructor(ports: Ports, work: () => void) {
    this.#ports = ports;
    this.#work = work;
  }

  schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#ports.timers.yield().then(this.#run, this.#fail).catch(this.#fail);
  }

  readonly #run = (): void => {
    this.#scheduled = false;
    this.#work();
  };

  readonly #fail = (error: unknown): void => {
    this.#ports.fatal("an event loop task failed", error);
  };
}
