/**
 * What one log knows of its idempotent producers (KIP-98): per producer id the epoch and the last
 * five batches. A fold of the log, the same on every replica; the leader also checks against it.
 */
import { OttlaError } from "../model/errors.ts";
import type { Offset, ProducerEpoch, ProducerId } from "../model/ids.ts";
import { LIMITS } from "../model/limits.ts";
import { type BatchHeader, lastOffset, lastSequence } from "../record/batch.ts";

export interface ProducerBatch {
  readonly baseSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly timestamp: number;
}

export interface ProducerState {
  readonly producerId: ProducerId;
  readonly epoch: ProducerEpoch;
  /** Oldest first, at most `producerBatchesCount`. */
  readonly batches: readonly ProducerBatch[];
}

/** A retry of a batch that the log holds: answered with its offsets, not appended again. */
export interface DuplicateBatch {
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
}

const SEQUENCE_MODULUS = 0x8000_0000;

export class ProducerStates {
  /** In order of last use: the first is idle longest. */
  readonly #states = new Map<ProducerId, ProducerState>();
  /** When each wrote last; of those that were read from the log only their records' times are known. */
  readonly #heardMs = new Map<ProducerId, number>();

  get size(): number {
    return this.#states.size;
  }

  get(producerId: ProducerId): ProducerState | undefined {
    return this.#states.get(producerId);
  }

  /**
   * Judges a batch that a producer sends: undefined if it is the next, or the earlier one that it
   * repeats. Throws INVALID_PRODUCER_EPOCH, UNKNOWN_PRODUCER_ID, and OUT_OF_ORDER_SEQUENCE_NUMBER for
   * everything else that does not follow: a gap and, as in Kafka, what overlaps written batches
   * without being one, since a part of it may be new.
   *
   * What lies whole before the last five was written, for sequences leave nothing out: it is there
   * once what precedes the five is committed; its own offset is not known (-1). Kafka calls it out of
   * order, and a producer that has lost the answer then writes it a second time under another id.
   *
   * An unknown producer must begin at sequence 0, where Kafka since KIP-360 takes any: with several
   * batches in flight the second may reach a new leader before the first, and would then be taken
   * as the beginning, so that the first could only be dropped. A producer whose state expired is
   * told UNKNOWN_PRODUCER_ID and has to begin anew.
   */
  check(header: BatchHeader): DuplicateBatch | undefined {
    if (header.producerId < 0) return undefined;
    const state = this.#states.get(header.producerId);
    if (state === undefined) {
      if (header.baseSequence === 0) return undefined;
      throw new OttlaError(
        "UNKNOWN_PRODUCER_ID",
        `producer ${header.producerId} is not known here and sends sequence ${header.baseSequence}`,
      );
    }
    if (header.producerEpoch < state.epoch) {
      throw new OttlaError(
        "INVALID_PRODUCER_EPOCH",
        `producer ${header.producerId} sends epoch ${header.producerEpoch}, the log has ${state.epoch}`,
      );
    }
    const last = state.batches.at(-1);
    if (header.producerEpoch > state.epoch || last === undefined) {
      if (header.baseSequence !== 0) throw this.#outOfOrder(header, 0);
      return undefined;
    }
    const duplicate = this.findDuplicate(header);
    if (duplicate !== undefined) return duplicate;
    const expected = (last.lastSequence + 1) % SEQUENCE_MODULUS;
    if (header.baseSequence === expected) return undefined;
    const oldest = state.batches[0] ?? last;
    const behind =
      (oldest.baseSequence - header.baseSequence + SEQUENCE_MODULUS) % SEQUENCE_MODULUS;
    if (behind < SEQUENCE_MODULUS / 2 && behind >= header.recordsCount) {
      return { baseOffset: -1, lastOffset: oldest.baseOffset - 1 };
    }
    throw this.#outOfOrder(header, expected);
  }

  /** The one of the producer's last five batches that this one repeats. */
  findDuplicate(header: BatchHeader): DuplicateBatch | undefined {
    const state = this.#states.get(header.producerId);
    if (state === undefined || state.epoch !== header.producerEpoch) return undefined;
    const last = lastSequence(header);
    const found = state.batches.find(
      (batch) => batch.baseSequence === header.baseSequence && batch.lastSequence === last,
    );
    return found === undefined
      ? undefined
      : { baseOffset: found.baseOffset, lastOffset: found.lastOffset };
  }

  /**
   * Folds an appended batch in; batches of no producer change nothing. `nowMs`: when it was appended
   * here, if that is now.
   */
  update(header: BatchHeader, nowMs?: number): void {
    if (header.producerId < 0) return;
    if (nowMs !== undefined) this.#heardMs.set(header.producerId, nowMs);
    const old = this.#states.get(header.producerId);
    const kept = old !== undefined && old.epoch === header.producerEpoch ? old.batches : [];
    const batch: ProducerBatch = {
      baseSequence: header.baseSequence,
      lastSequence: lastSequence(header),
      baseOffset: header.baseOffset,
      lastOffset: lastOffset(header),
      timestamp: header.maxTimestamp,
    };
    const room = LIMITS.producerBatchesCount - 1;
    this.#states.delete(header.producerId);
    this.#states.set(header.producerId, {
      producerId: header.producerId,
      epoch: header.producerEpoch,
      batches: [...kept.slice(-room), batch],
    });
    if (this.#states.size > LIMITS.producersPerPartitionCount) {
      this.#forget(this.#states.keys().next().value as ProducerId);
    }
  }

  /**
   * `producer.id.expiration.ms` (KIP-854): forgets those that wrote nothing since `beforeMs`. Their
   * records may be older: whoever copies old ones is not idle.
   *
   * But never the last few: after a weekend they go on where they were. Kafka would let them, since it
   * takes any sequence of whom it does not know. Told that they are unknown, kafkajs never writes to the
   * partition again, and sarama and aiokafka lose what they were to send.
   */
  expire(beforeMs: number): void {
    for (const [id, state] of this.#states) {
      const timestamp = state.batches.at(-1)?.timestamp ?? 0;
      if (Math.max(timestamp, this.#heardMs.get(id) ?? 0) >= beforeMs) continue;
      if (this.#states.size > LIMITS.producersKeptCount) this.#forget(id);
      // To go on it needs no more, and there may be so many in each of very many partitions.
      else if (state.batches.length > 1) {
        this.#states.set(id, { ...state, batches: state.batches.slice(-1) });
      }
    }
  }

  #forget(id: ProducerId): void {
    this.#states.delete(id);
    this.#heardMs.delete(id);
  }

  /** For a snapshot: in order of last use. */
  entries(): ProducerState[] {
    return [...this.#states.values()];
  }

  /**
   * What a copy of this log that begins at `offset` cannot learn from batches: the last few of those
   * who wrote nothing from there on. Why they must be known is said at `expire`.
   */
  idleSince(offset: Offset): ProducerState[] {
    return this.entries()
      .filter(({ batches }) => batches.every((batch) => batch.lastOffset < offset))
      .slice(-LIMITS.producersKeptCount);
  }

  /** The states without what was written from `offset` on, for a log that has nothing left to fold. */
  asOf(offset: Offset): ProducerState[] {
    return this.entries().flatMap((state) => {
      const batches = state.batches.filter((batch) => batch.lastOffset < offset);
      return batches.length === 0 ? [] : [{ ...state, batches }];
    });
  }

  /** From a snapshot that is not ahead of the log; batches after it are folded in by `update`. */
  restore(states: readonly ProducerState[]): void {
    this.#states.clear();
    this.#heardMs.clear();
    for (const state of states) this.#states.set(state.producerId, state);
  }

  #outOfOrder(header: BatchHeader, expected: number): OttlaError {
    return new OttlaError(
      "OUT_OF_ORDER_SEQUENCE_NUMBER",
      `producer ${header.producerId} sends sequence ${header.baseSequence}, expected is ${expected}`,
    );
  }
}
