/** Shares one commit window between senders, by bytes. */
import { Heap } from "../../../core/base/heap.ts";
import { CommitWindow, WINDOW_BYTES } from "../../../core/replica/commit-window.ts";

export interface Queued {
  readonly sender: unknown;
  readonly bytes: number;
}

interface Share {
  /** The sender's waiting and uncommitted bytes. */
  bytes: number;
  lastRank: number;
}

export class CommitQueue<Waiter extends Queued> {
  readonly window = new CommitWindow();
  readonly #shares = new Map<unknown, Share>();
  /** Self-clocked fair queueing: a batch ranks behind its sender's previous one, by its size. */
  readonly #waiting = new Heap<{ readonly waiter: Waiter; readonly rank: number }>(
    (left, right) => left.rank < right.rank,
  );
  #servedRank = 0;

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /**
   * A sender within its equal share of the smallest window never waits. Such senders cannot keep the
   * window full, because the waiting ones have shares too.
   */
  isWithinShare(sender: unknown, bytes: number): boolean {
    const heldBytes = this.#shares.get(sender)?.bytes ?? 0;
    return heldBytes + bytes <= WINDOW_BYTES.least / (this.#shares.size + 1);
  }

  /** Adds to the sender's bytes, or subtracts from them. */
  count(sender: unknown, bytes: number): Share {
    const share = this.#shares.get(sender) ?? { bytes: 0, lastRank: 0 };
    if (share.bytes === 0) this.#shares.set(sender, share);
    share.bytes += bytes;
    if (share.bytes === 0) this.#shares.delete(sender);
    return share;
  }

  add(waiter: Waiter): void {
    const share = this.count(waiter.sender, waiter.bytes);
    share.lastRank = Math.max(share.lastRank, this.#servedRank) + waiter.bytes;
    this.#waiting.push({ waiter, rank: share.lastRank });
  }

  /** Removes and returns the next waiter, if the window has space. */
  take(): Waiter | undefined {
    const next = this.window.isFull ? undefined : this.#waiting.pop();
    if (next === undefined) return undefined;
    this.#servedRank = next.rank;
    this.count(next.waiter.sender, -next.waiter.bytes);
    return next.waiter;
  }

  /** Removes and returns the waiters that match. */
  takeAll(matches: (waiter: Waiter) => boolean): Waiter[] {
    const taken: Waiter[] = [];
    for (const next of Array.from({ length: this.#waiting.size }, () => this.#waiting.pop()!)) {
      if (matches(next.waiter)) taken.push(next.waiter);
      else this.#waiting.push(next);
    }
    for (const { bytes, sender } of taken) this.count(sender, -bytes);
    return taken;
  }
}
