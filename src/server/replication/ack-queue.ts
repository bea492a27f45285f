/** A queue of requests that wait for the log to reach an offset, ordered by that offset. */
import type { ErrorCode } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";

export interface AckWaiter {
  /** One past the batch's last offset. The batch is acknowledged when this offset is reached. */
  readonly endOffset: Offset;
  readonly deadlineMs: number;
  /** Called once. Must not call back into the queue. */
  settle(error: ErrorCode | undefined): void;
}

/** Settled entries are removed from the front of the array once there are this many. */
const COMPACT_AT_COUNT = 1_024;

export class AckQueue {
  #waiters: (AckWaiter | undefined)[] = [];
  #head = 0;

  get size(): number {
    return this.#waiters.length - this.#head;
  }

  push(waiter: AckWaiter): void {
    const waiters = this.#waiters;
    // Appends arrive in order. Only a retry of an earlier batch is inserted before the end.
    let at = waiters.length;
    while (at > this.#head && (waiters[at - 1] as AckWaiter).endOffset > waiter.endOffset) at--;
    if (at === waiters.length) waiters.push(waiter);
    else waiters.splice(at, 0, waiter);
  }

  /** Settles the waiters whose end offset has been reached. */
  release(reached: Offset): void {
    const waiters = this.#waiters;
    while (this.#head < waiters.length) {
      const waiter = waiters[this.#head] as AckWaiter;
      if (waiter.endOffset > reached) break;
      // Clearing the slot frees the batch, which would otherwise stay in memory while others wait.
      waiters[this.#head++] = undefined;
      waiter.settle(undefined);
    }
    if (this.#head === waiters.length) {
      waiters.length = 0;
      this.#head = 0;
    } else if (this.#head >= COMPACT_AT_COUNT) {
      this.#waiters = waiters.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Fails the waiters whose deadline has passed. */
  expire(nowMs: number, error: ErrorCode): void {
    const left: AckWaiter[] = [];
    for (let at = this.#head; at < this.#waiters.length; at++) {
      const waiter = this.#waiters[at] as AckWaiter;
      if (waiter.deadlineMs <= nowMs) waiter.settle(error);
      else left.push(waiter);
    }
    this.#waiters = left;
    this.#head = 0;
  }

  failAll(error: ErrorCode): void {
    this.expire(Number.POSITIVE_INFINITY, error);
  }

  /** Returns Infinity if the queue is empty. */
  earliestDeadlineMs(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (let at = this.#head; at < this.#waiters.length; at++) {
      earliest = Math.min(earliest, (this.#waiters[at] as AckWaiter).deadlineMs);
    }
    return earliest;
  }
}
