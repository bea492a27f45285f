/**
 * Tracks messages that were delivered to the application and are not known to be processed. That is
 * known when a handler returns, or a loop requests the next message. A partition's commit offset
 * stops at its oldest such delivery, or at its oldest outstanding message (`outstanding.ts`).
 */
import type { LeaderEpoch, Offset } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { Message, RecordSource } from "./messages.ts";
import type { PartitionState } from "./partition-state.ts";

type Place = Pick<Message<unknown, unknown>, "topic" | "partition" | "offset">;

/** The message or batch that one iterator delivered last. */
export class Delivery {
  /** Undefined if the iterator has nothing unacknowledged. */
  state: PartitionState | undefined;
  /** What the application got, until its loop or handler is done with it. A seek does not clear it. */
  messages: Place | readonly Place[] | undefined;
  /** Its number among the partition's deliveries. */
  serial = 0;
  /** Offset of the first delivered message. */
  from: Offset = 0;
  /** The offset after the last delivered message. */
  end: Offset = 0;
  /** In a batch that skips offsets: from the offset after a message to that of the next one. */
  jumps: ReadonlyMap<Offset, Offset> | undefined;
  /** The messages that were acknowledged ahead of an earlier one. */
  acknowledged: Set<Offset> | undefined;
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
  /** The number of the handler's attempt, as far as the retries know it. */
  attempt = 1;
  /** Set once the attempt has outlasted its time limit. */
  isOverdue = false;
  /** Set if a revocation has stopped waiting for the message. */
  isExpired = false;
  /** Set if `commit()` was called meanwhile. The message is then committed when it is processed. */
  wantsCommit = false;
  /** The transaction's timeout, if one limits the handler. */
  timeoutMs = Number.POSITIVE_INFINITY;
  /** Makes the run continue without waiting for the handler. */
  giveUp: ((error: unknown) => void) | undefined;
  /** True in `run`. Progress by other handlers does not extend this one's poll interval. */
  readonly isHandler: boolean;
  /**
   * True for a handler of a keyed run. It only delays a revocation, also after a seek. The
   * partition's window limits the commits.
   */
  readonly keyed: boolean;

  constructor(isHandler: boolean, keyed = false) {
    this.isHandler = isHandler;
    this.keyed = keyed;
  }

  /** Starts the time of a message, or of another attempt. */
  begin(nowMs: number): void {
    this.sinceMs = nowMs;
    this.isOverdue = false;
    this.isExpired = false;
  }

  /** Marks those of the offsets that are its own, and returns the first that is not marked. */
  acknowledge(offsets: readonly Offset[]): Offset {
    this.acknowledged ??= new Set();
    const { acknowledged, end, from, jumps } = this;
    for (const offset of offsets) if (from <= offset && offset < end) acknowledged.add(offset);
    let next = from;
    while (next < end && acknowledged.delete(next)) next = jumps?.get(next + 1) ?? next + 1;
    return next;
  }
}

export interface Processed {
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
}

interface KeyedMessage {
  readonly state: PartitionState;
  readonly offset: Offset;
  readonly sources: readonly RecordSource[];
}

export class Deliveries {
  readonly #active = new Set<Delivery>();

  /** Registers a new iterator, until `end`. */
  open({ isHandler }: { readonly isHandler: boolean } = { isHandler: false }): Delivery {
    const delivery = new Delivery(isHandler);
    this.#active.add(delivery);
    return delivery;
  }

  /** Registers a running handler of a keyed run, until `end`. */
  beginKeyed({ offset, sources, state }: KeyedMessage, nowMs: number): Delivery {
    const delivery = new Delivery(true, true);
    delivery.state = state;
    delivery.from = offset;
    delivery.end = offset + 1;
    delivery.sources = sources;
    delivery.sinceMs = nowMs;
    this.#active.add(delivery);
    return delivery;
  }

  /** Moves an iterator's message into a delivery of its own, until `end`. The iterator can then go on. */
  detach(original: Delivery): Delivery {
    const delivery = Object.assign(new Delivery(true), original, { giveUp: undefined });
    original.state = undefined;
    original.wantsCommit = false;
    this.#active.add(delivery);
    return delivery;
  }

  /** The delivery no longer limits commits, so its message must be processed or put back. */
  end(delivery: Delivery): void {
    delivery.open = false;
    this.#active.delete(delivery);
  }

  /** Reactivates an iterator that is used again after it ended, or a keyed handler after a backoff. */
  reopen(delivery: Delivery): void {
    delivery.open = true;
    this.#active.add(delivery);
  }

  /** The deliveries that a handler or a loop's body is working on. */
  inProgress(): Delivery[] {
    return [...this.#active].filter(({ state, waiting }) => state !== undefined && !waiting);
  }

  /** Whether a loop's body or a handler has the message now. */
  isDelivering({ offset, partition, topic }: Place): boolean {
    for (const { end, messages } of this.#active) {
      const first = messages === undefined || "offset" in messages ? messages : messages[0];
      if (first?.topic !== topic || first.partition !== partition) continue;
      if (first.offset <= offset && offset < end) return true;
    }
    return false;
  }

  /**
   * Discards a partition's deliveries after a seek, because they say nothing about the new
   * position.
   */
  forget(state: PartitionState): void {
    state.window = undefined;
    for (const delivery of this.#all()) if (delivery.state === state) delivery.state = undefined;
  }

  /** Returns when the oldest running handler began; undefined if there is none. */
  handlersSinceMs(): number | undefined {
    let sinceMs: number | undefined;
    for (const { isHandler, sinceMs: since, state, waiting } of this.#active) {
      if (isHandler && !waiting && state !== undefined) sinceMs = Math.min(sinceMs ?? since, since);
    }
    return sinceMs;
  }

  /** Unlike a commit, this passes no earlier message, which may have failed or may still run. */
  acknowledge(state: PartitionState, offsets: readonly Offset[]): void {
    for (const delivery of this.#all()) {
      if (delivery.state !== state) continue;
      const next = delivery.acknowledge(offsets);
      if (next === delivery.from) continue;
      delivery.from = next;
      delivery.epochBefore = state.consumedEpoch;
    }
  }

  /**
   * Advances a partition's deliveries to an offset that the application has committed. Otherwise
   * the next auto-commit would move the offset back.
   */
  advance(state: PartitionState, { leaderEpoch, offset }: Processed): void {
    for (const delivery of this.#all()) {
      if (delivery.state !== state || delivery.from >= offset) continue;
      delivery.from = offset;
      delivery.epochBefore = leaderEpoch;
    }
  }

  /** Whether a revocation must wait for a message of the partition. */
  holds(state: PartitionState): boolean {
    for (const delivery of this.#active) {
      if (delivery.state === state && !delivery.isExpired) return true;
    }
    return false;
  }

  /**
   * Makes a rebalance stop waiting for the partition's deliveries that began at or before `sinceMs`.
   * They stay unprocessed. Returns when the oldest remaining delivery began, or undefined if none
   * remains.
   */
  expire(state: PartitionState, sinceMs: number): number | undefined {
    let next: number | undefined;
    for (const delivery of this.#active) {
      if (delivery.state !== state || delivery.isExpired) continue;
      // However long it has waited, the message is about to be put back.
      const beganMs = delivery.waiting ? sinceMs + 1 : delivery.sinceMs;
      if (beganMs > sinceMs) next = Math.min(next ?? beganMs, beganMs);
      else delivery.isExpired = true;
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
    const waiting = state.outstanding?.returned ? undefined : state.outstanding?.oldest;
    if (waiting !== undefined && waiting.from < processed.offset) {
      processed = { offset: waiting.from, leaderEpoch: waiting.epochBefore };
    }
    for (const { epochBefore, from, state: held } of this.#all()) {
      if (held !== state || from >= processed.offset) continue;
      processed = { offset: from, leaderEpoch: epochBefore };
    }
    const { takenBack = Infinity } = state;
    return takenBack < processed.offset ? { offset: takenBack, leaderEpoch: NONE } : processed;
  }

  /** The deliveries that limit commits. */
  #all(): Delivery[] {
    return [...this.#active].filter(({ keyed }) => !keyed);
  }
}
