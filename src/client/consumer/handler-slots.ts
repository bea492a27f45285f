/** Limits how many handlers of a run work at once. A message in backoff gives its slot to another. */
import { onAbort } from "../../adapters/system/on-abort.ts";
import type { PartitionState } from "./core/partition-state.ts";
import { isInterrupted, type RetryParts } from "./retries.ts";

interface Waiter {
  readonly state: PartitionState;
  readonly hasMoved: () => boolean;
  readonly wake: (mayRun: boolean) => void;
}

export class HandlerSlots {
  /** Whether a backoff goes on while its partition is paused. Otherwise the pause ends it. */
  outlastsPause = false;
  readonly #parts: RetryParts;
  readonly #signal: AbortSignal;
  /** Grouped, so that a change costs one check for each partition, however many keys wait. */
  readonly #partitions = new Map<
    PartitionState,
    { seeks: number; readonly waiters: Set<Waiter>; readonly dueInPause: Set<Waiter> }
  >();
  /** Waiters that lack only a slot. They go before new messages. */
  readonly #due = new Set<Waiter>();
  #freeCount: number;
  #waitingCount = 0;
  #isWatching = false;

  constructor(parts: RetryParts, count: number, signal: AbortSignal) {
    this.#parts = parts;
    this.#freeCount = count;
    this.#signal = signal;
  }

  get hasFree(): boolean {
    return this.#freeCount > 0;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  hasWaiters(state: PartitionState): boolean {
    return this.#partitions.has(state);
  }

  take(): void {
    this.#freeCount--;
  }

  release(): void {
    this.#freeCount++;
    if (this.#due.size > 0) this.#serve();
  }

  /**
   * Takes a slot after `waitMs`, at the client's pace. Resolves false as soon as the message may no
   * longer run. The caller must call `release` in both cases.
   */
  takeAfter(waitMs: number, state: PartitionState, hasMoved: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const partition = this.#partitions.get(state) ?? {
        seeks: state.seeks,
        waiters: new Set(),
        dueInPause: new Set(),
      };
      const wake = (mayRun: boolean): void => {
        timer.cancel();
        this.#due.delete(waiter);
        partition.dueInPause.delete(waiter);
        partition.waiters.delete(waiter);
        if (partition.waiters.size === 0) this.#partitions.delete(state);
        this.#waitingCount--;
        this.take();
        const { pace } = this.#parts.cluster;
        resolve(mayRun && pace.isSpent() ? pace.next().then(() => true) : mayRun);
      };
      const waiter = { state, hasMoved, wake };
      const timer = this.#parts.cluster.environment.timers.after(waitMs, () => {
        this.#due.add(waiter);
        this.#serve();
      });
      partition.waiters.add(waiter);
      this.#partitions.set(state, partition);
      this.#waitingCount++;
      if (hasMoved() || this.#endsWaits(state)) wake(false);
      else if (!this.#isWatching) void this.#watch();
    });
  }

  #endsWaits(state: PartitionState): boolean {
    return (state.paused && !this.outlastsPause) || isInterrupted(this.#parts, state, this.#signal);
  }

  #serve(): void {
    for (const waiter of this.#due) {
      if (!this.hasFree) return;
      const { state, wake } = waiter;
      this.#due.delete(waiter);
      if (state.paused && this.outlastsPause) this.#partitions.get(state)?.dueInPause.add(waiter);
      else wake(true);
    }
  }

  async #watch(): Promise<void> {
    const { change } = this.#parts;
    const removeListener = onAbort(this.#signal, () => change.notify());
    this.#isWatching = true;
    while (this.#waitingCount > 0) {
      await change.next;
      for (const [state, partition] of this.#partitions) {
        if (!state.paused) {
          for (const waiter of partition.dueInPause) this.#due.add(waiter);
          partition.dueInPause.clear();
        }
        const endsAll = this.#endsWaits(state);
        if (!endsAll && partition.seeks === state.seeks) continue;
        partition.seeks = state.seeks;
        for (const { hasMoved, wake } of partition.waiters) if (endsAll || hasMoved()) wake(false);
      }
      this.#serve();
    }
    this.#isWatching = false;
    removeListener();
  }
}
