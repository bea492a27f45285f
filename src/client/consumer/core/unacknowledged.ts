/**
 * Tracks messages that were delivered to the application and not acknowledged yet. A message counts
 * as processed when the next one is requested. A partition's commit offset therefore stops at its
 * oldest unacknowledged delivery.
 */
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { RecordSource } from "./messages.ts";
import type { PartitionState } from "./partition-state.ts";

/** The message or batch that one iterator delivered last. */
export class Delivery {
  /** Undefined if the iterator has nothing unacknowledged. */
  state: PartitionState | undefined;
  /** Offset of the first delivered message. */
  from: Offset = 0;
  /** Leader epoch of the record before `from`. */
  epochBefore: LeaderEpoch = NONE;
  /** The stored batches that the messages came from. */
  sources: readonly RecordSource[] = [];
  /** True while the message waits for a backoff or a free handler, which the poll interval does not limit. */
  waiting = false;
  /** When the message was delivered. */
  sinceMs = 0;
  /** False once the iteration has ended. */
  open = true;
  /**
   * True for a retry, and for a worker of a concurrent run. Progress by others does not extend its
   * poll interval. A `commit()` without offsets does not acknowledge it, because the calling handler can
   * only vouch for its own message.
   */
  readonly concurrent: boolean;
  /**
   * True for a handler of a keyed run. It only delays a revocation, also after a seek. The
   * partition's window limits the commits.
   */
  readonly keyed: boolean;

  constructor(concurrent: boolean, keyed = false) {
    this.concurrent = concurrent;
    this.keyed = keyed;
  }
}

export interface Processed {
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
}

export class Deliveries {
  readonly #active = new Set<Delivery>();
  /**
   * Deliveries of loops that exited by `break` or a throw. It is unknown whether they were
   * processed.
   */
  #abandoned: Delivery[] = [];

  /**
   * Registers a new iterator. Its first pull acknowledges the `inherited` deliveries of earlier
   * loops.
   */
  open({ concurrent }: { readonly concurrent: boolean } = { concurrent: false }): {
    readonly delivery: Delivery;
    readonly inherited: Delivery[];
  } {
    const delivery = new Delivery(concurrent);
    this.#active.add(delivery);
    return { delivery, inherited: [...this.#abandoned] };
  }

  /** Registers a running handler of a keyed run, until `end`. */
  beginKeyed(state: PartitionState, sources: readonly RecordSource[], nowMs: number): Delivery {
    const delivery = new Delivery(true, true);
    delivery.state = state;
    delivery.sources = sources;
    delivery.sinceMs = nowMs;
    this.#active.add(delivery);
    return delivery;
  }

  /** Moves an iterator's message into a delivery of its own, until `end`. The iterator can then go on. */
  detach(original: Delivery): Delivery {
    const { epochBefore, from, sinceMs, sources, state } = original;
    const delivery = Object.assign(new Delivery(true), {
      epochBefore,
      from,
      sinceMs,
      sources,
      state,
    });
    original.state = undefined;
    this.#active.add(delivery);
    return delivery;
  }

  end(delivery: Delivery): void {
    if (!this.#active.delete(delivery)) this.acknowledge([delivery]);
  }

  acknowledge(deliveries: readonly Delivery[]): void {
    this.#abandoned = this.#abandoned.filter((each) => !deliveries.includes(each));
  }

  /** Reactivates an iterator that is used again after it threw. */
  reopen(delivery: Delivery): void {
    delivery.open = true;
    this.#abandoned = this.#abandoned.filter((each) => each !== delivery);
    this.#active.add(delivery);
  }

  /** Marks the iteration as ended. It may still be reopened. */
  leave(delivery: Delivery): void {
    delivery.open = false;
    if (this.#active.delete(delivery) && delivery.state !== undefined)
      this.#abandoned.push(delivery);
  }

  /**
   * Discards a partition's deliveries after a seek, because they say nothing about the new
   * position.
   */
  forget(state: PartitionState): void {
    state.window = undefined;
    for (const delivery of this.#all()) if (delivery.state === state) delivery.state = undefined;
  }

  /** Acknowledges all deliveries for an explicit `commit()`, except concurrent and waiting ones. */
  clear(): void {
    this.#abandoned = [];
    for (const delivery of this.#active) {
      if (!delivery.concurrent && !delivery.waiting) delivery.state = undefined;
    }
  }

  /** Returns when the oldest delivery of a concurrent worker began; undefined if there is none. */
  concurrentSinceMs(): number | undefined {
    let sinceMs: number | undefined;
    for (const { concurrent, sinceMs: since, state, waiting } of this.#active) {
      if (concurrent && !waiting && state !== undefined)
        sinceMs = Math.min(sinceMs ?? since, since);
    }
    return sinceMs;
  }

  /**
   * Advances a partition's deliveries to an offset that the application committed explicitly.
   * Otherwise the final auto-commit would move the offset back.
   */
  committed(state: PartitionState, { leaderEpoch, offset }: Processed): void {
    for (const delivery of this.#all()) {
      if (delivery.state !== state || delivery.from >= offset) continue;
      delivery.from = offset;
      delivery.epochBefore = leaderEpoch;
    }
  }

  /** Whether a message of the partition is being processed. */
  holds(state: PartitionState): boolean {
    for (const delivery of this.#active) if (delivery.state === state) return true;
    return false;
  }

  /**
   * Abandons the partition's deliveries that began at or before `sinceMs`. They stay unprocessed,
   * and a rebalance no longer waits for them. Returns when the oldest remaining delivery began, or
   * undefined if none remains.
   */
  expire(state: PartitionState, sinceMs: number): number | undefined {
    let next: number | undefined;
    for (const delivery of this.#active) {
      if (delivery.state !== state) continue;
      // However long it has waited, the message is about to be put back. `clear` must not get it first.
      const beganMs = delivery.waiting ? sinceMs + 1 : delivery.sinceMs;
      if (beganMs > sinceMs) next = Math.min(next ?? beganMs, beganMs);
      else {
        this.#active.delete(delivery);
        this.#abandoned.push(delivery);
        delivery.open = false;
      }
    }
    return next;
  }

  /**
   * Returns the offset up to which the partition is processed; undefined while its position is
   * unknown.
   */
  processed(state: PartitionState): Processed | undefined {
    const { position } = state;
    if (position === undefined) return undefined;
    let processed: Processed = { offset: position, leaderEpoch: state.consumedEpoch };
    const oldest = state.window?.oldest;
    if (oldest !== undefined && oldest.offset < position) {
      processed = { offset: oldest.offset, leaderEpoch: oldest.epochBefore };
    }
    for (const { epochBefore, from, state: held } of this.#all()) {
      if (held !== state || from >= processed.offset) continue;
      processed = { offset: from, leaderEpoch: epochBefore };
    }
    return processed;
  }

  /** The deliveries that limit commits. */
  #all(): Delivery[] {
    return [...this.#active, ...this.#abandoned].filter(({ keyed }) => !keyed);
  }
}
