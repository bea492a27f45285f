interface Waiter {
  readonly start: () => void;
  next?: Waiter;
}

/** Runs at most `permits` tasks at a time. The others start in the order of their calls. */
export class Semaphore {
  #permits: number;
  #first: Waiter | undefined;
  #last: Waiter | undefined;

  constructor(permits: number) {
    this.#permits = permits;
  }

  /** Whether `run` would start its task before it returns. */
  get isFree(): boolean {
    return this.#permits > 0;
  }

  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    if (this.#permits > 0) this.#permits--;
    else await new Promise<void>((start) => this.#enqueue({ start }));
    try {
      return await task();
    } finally {
      this.#release();
    }
  }

  #enqueue(waiter: Waiter): void {
    if (this.#last === undefined) this.#first = waiter;
    else this.#last.next = waiter;
    this.#last = waiter;
  }

  #release(): void {
    const waiter = this.#first;
    if (waiter === undefined) {
      this.#permits++;
      return;
    }
    this.#first = waiter.next;
    if (this.#first === undefined) this.#last = undefined;
    waiter.start();
  }
}
