/**
 * The transactional producers of one partition of `__consumer_offsets`. Their epochs follow the
 * proposals and so lead the log: a proposal is never rolled back, so it must be checked when it is made.
 */

import { assert } from "../base/assert.ts";
import type { ProposingProducer } from "../coordinator/proposal-queue.ts";
import {
  type LeaderEpoch,
  NONE,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from "../model/ids.ts";
import { OFFSETS_TOPIC } from "../model/internal-topics.ts";
import type { Marker } from "../record/markers.ts";
import type { GroupError, OffsetsMarker, OffsetsPermission } from "./calls.ts";
import type { OffsetTable } from "./offsets/offset-table.ts";

export interface WrittenOffset {
  readonly table: OffsetTable;
  readonly topic: string;
  readonly partition: PartitionIndex;
}

interface Producer {
  epoch: ProducerEpoch;
  coordinatorEpoch: LeaderEpoch;
  /** The proposal of its last marker. 0 if this coordinator has proposed none. */
  markerSequence: number;
  /** The offsets of its open transaction. Undefined if it has none. */
  written: WrittenOffset[] | undefined;
}

/** A marker cannot raise this epoch. */
const LAST_EPOCH = 0x7fff;

export class TransactionalProducers {
  readonly #producers = new Map<ProducerId, Producer>();

  get size(): number {
    return this.#producers.size;
  }

  /** Whether the producer has offsets here in this epoch, and no marker after them. */
  isOpen({ producerId, producerEpoch }: ProposingProducer): boolean {
    const producer = this.#producers.get(producerId);
    return producer?.written !== undefined && producer.epoch === producerEpoch;
  }

  /** The writer of the open transaction of this producer. */
  writerOf(producerId: ProducerId): ProposingProducer {
    const producer = this.#producers.get(producerId);
    assert(producer?.written !== undefined, `producer ${producerId} has no open transaction`);
    return { producerId, producerEpoch: producer.epoch };
  }

  /** Changes with each marker of the producer. See `OffsetsPermission`. */
  markerSequence(producerId: ProducerId): number {
    return this.#producers.get(producerId)?.markerSequence ?? 0;
  }

  epochRefusal({ producerId, producerEpoch }: ProposingProducer): GroupError | undefined {
    const epoch = this.#producers.get(producerId)?.epoch ?? NONE;
    if (producerEpoch >= epoch) return undefined;
    const message = `producer ${producerId} sent epoch ${producerEpoch}, but its current epoch is ${epoch}`;
    return { code: "INVALID_PRODUCER_EPOCH", message };
  }

  /** Offsets that were accepted after their transaction's marker would never get another. */
  commitRefusal(
    writer: ProposingProducer,
    permission: OffsetsPermission | undefined,
  ): GroupError | undefined {
    const error = this.epochRefusal(writer);
    if (error !== undefined || this.isOpen(writer)) return error;
    const { producerId } = writer;
    if (permission?.markerSequence !== this.markerSequence(producerId)) {
      const message = `a transaction of producer ${producerId} ended while its offsets were being verified`;
      return { code: "COORDINATOR_LOAD_IN_PROGRESS", message };
    }
    const coordinatorEpoch = this.#producers.get(producerId)?.coordinatorEpoch ?? NONE;
    if (permission.coordinatorEpoch >= coordinatorEpoch) return undefined;
    const message = `the transaction coordinator of epoch ${permission.coordinatorEpoch} was replaced in epoch ${coordinatorEpoch}`;
    return { code: "COORDINATOR_LOAD_IN_PROGRESS", message };
  }

  markerRefusal(marker: OffsetsMarker): GroupError | undefined {
    const { coordinatorEpoch, producerEpoch, producerId, transactionVersion } = marker;
    const producer = this.#producers.get(producerId);
    const error = this.epochRefusal(marker);
    if (producer === undefined || error !== undefined) return error;
    // In version 2 a marker raises the epoch, so this one repeats that of an earlier transaction.
    if (transactionVersion === 2 && this.isOpen(marker) && producerEpoch !== LAST_EPOCH) {
      const message = `the marker has epoch ${producerEpoch}, in which producer ${producerId} has begun another transaction in ${OFFSETS_TOPIC}`;
      return { code: "INVALID_PRODUCER_EPOCH", message };
    }
    if (coordinatorEpoch >= producer.coordinatorEpoch) return undefined;
    const message = `the marker has coordinator epoch ${coordinatorEpoch}, but producer ${producerId} has one of epoch ${producer.coordinatorEpoch}`;
    return { code: "TRANSACTION_COORDINATOR_FENCED", message };
  }

  /** Notes an offset that was proposed or replayed. */
  add(writer: ProposingProducer, offset: WrittenOffset): void {
    const producer = this.#advance(writer);
    producer.written ??= [];
    producer.written.push(offset);
  }

  /** Notes a marker that was proposed or replayed. Returns the offsets of the transaction it ends. */
  end(marker: Marker, sequence: number): readonly WrittenOffset[] {
    const producer = this.#advance(marker);
    const { written = [] } = producer;
    producer.written = undefined;
    producer.coordinatorEpoch = Math.max(producer.coordinatorEpoch, marker.coordinatorEpoch);
    producer.markerSequence = sequence;
    return written;
  }

  /** Forgets the producers that have no open transaction and for which `isExpired` is true. */
  expire(isExpired: (producerId: ProducerId, markerSequence: number) => boolean): void {
    for (const [id, { markerSequence, written }] of this.#producers) {
      if (written === undefined && isExpired(id, markerSequence)) this.#producers.delete(id);
    }
  }

  #advance({ producerId, producerEpoch }: ProposingProducer): Producer {
    let producer = this.#producers.get(producerId);
    if (producer === undefined) {
      producer = { epoch: NONE, coordinatorEpoch: NONE, markerSequence: 0, written: undefined };
      this.#producers.set(producerId, producer);
    }
    producer.epoch = Math.max(producer.epoch, producerEpoch);
    return producer;
  }
}
