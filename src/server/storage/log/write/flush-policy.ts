/**
 * Decides when a log must be fsynced (`flush.messages`, `flush.ms`, or a caller's request), and
 * tracks how far it has been. The writer does the fsyncs.
 */
import type { TopicConfig } from "../../../../core/config/topic-config.ts";
import type { OttlaError } from "../../../../core/model/errors.ts";
import type { Offset } from "../../../../core/model/ids.ts";
import type { Timer, Timers } from "../../../../ports/clock.ts";

interface Waiter {
  readonly target: Offset;
  readonly resolve: () => void;
  readonly reject: (error: OttlaError) => void;
}

/** In the strict profile (`flush.messages=1`), a batch is durable only once it is fsynced. */
export function isStrict(config: TopicConfig): boolean {
  return config.flushMessages === 1;
}

export class FlushPolicy {
  readonly #timers: Timers;
  readonly #onInterval: () => void;
  #flushedEnd: Offset;
  #target: Offset = 0;
  #unflushedMessages = 0;
  #timer: Timer | undefined;
  #waiters: Waiter[] = [];

  /** `onInterval` is called when a write has stayed unsynced for `flush.ms`. */
  constructor(timers: Timers, flushedEnd: Offset, onInterval: () => void) {
    this.#timers = timers;
    this.#flushedEnd = flushedEnd;
    this.#onInterval = onInterval;
  }

  /** Every batch below this offset is fsynced. */
  get flushedEnd(): Offset {
    return this.#flushedEnd;
  }

  /** Whether the next write must be synced, even in the relaxed profile. */
  get isDue(): boolean {
    return this.#target > this.#flushedEnd;
  }

  request(target: Offset): void {
    this.#target = target;
  }

  /** Resolves when the log is fsynced up to `target`. */
  until(target: Offset): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ target, resolve, reject });
    });
  }

  /** Records a write without fsync that added `messages` records and ended at `end`. */
  written(end: Offset, messages: number, { flushMessages, flushMs }: TopicConfig): void {
    this.#unflushedMessages += messages;
    if (this.#unflushedMessages >= flushMessages) {
      // The target never drops, because a caller may be waiting for batches that are still queued.
      this.#target = Math.max(this.#target, end);
    } else if (this.#timer === undefined) {
      this.#startTimer(flushMs);
    }
  }

  /** Records an fsync. The writer calls `resolveWaiters` after it has notified its listener. */
  synced(end: Offset): void {
    this.#flushedEnd = end;
    this.#unflushedMessages = 0;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  resolveWaiters(): void {
    if (this.#waiters.length === 0) return;
    const end = this.#flushedEnd;
    const waiters = this.#waiters;
    this.#waiters = waiters.filter(({ target }) => target > end);
    for (const { target, resolve } of waiters) if (target <= end) resolve();
  }

  /** After a truncation, the log ends at `end` and is fully fsynced. */
  restartAt(end: Offset): void {
    this.#flushedEnd = end;
    this.#target = 0;
  }

  /** Cancels the timer and rejects every waiter with `error`. */
  stop(error: OttlaError): void {
    this.#timer?.cancel();
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const { reject } of waiters) reject(error);
  }

  #startTimer(flushMs: number): void {
    this.#timer = this.#timers.after(flushMs, () => {
      this.#timer = undefined;
      this.#onInterval();
    });
  }
}
