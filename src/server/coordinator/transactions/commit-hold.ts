/** Delays commit requests for a bounded time, while a backup reads the high watermarks. */
import type { Timer, Timers } from "../../../ports/clock.ts";

export class CommitHold {
  readonly #timers: Timers;
  #timer: Timer | undefined;
  #waiting: (() => void)[] = [];
  #runningCount = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Whether every request that was let through has its answer. */
  get isIdle(): boolean {
    return this.#runningCount === 0;
  }

  /** The requests of an earlier hold go first, so that no request waits twice. */
  begin(holdMs: number): void {
    this.release();
    this.#timer = this.#timers.after(holdMs, () => this.release());
  }

  /** Runs the delayed requests in their order of arrival. */
  release(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const run of waiting) run();
  }

  pass<Result>(commit: () => Promise<Result>): Promise<Result> {
    if (this.#timer === undefined) return this.#run(commit);
    return new Promise((resolve) => this.#waiting.push(() => resolve(this.#run(commit))));
  }

  #run<Result>(commit: () => Promise<Result>): Promise<Result> {
    const result = commit();
    this.#runningCount++;
    const onEnd = (): void => {
      this.#runningCount--;
    };
    result.then(onEnd, onEnd);
    return result;
  }
}
